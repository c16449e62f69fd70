// Package playground runs a simulated cluster that is controlled in the browser. It has
// the session and the web server with the page. A session runs a [sim.Cluster] in real
// time or faster, executes commands, sends all changes to the open pages, and saves
// everything in a directory, so nothing is lost when it is closed.
//
// A session consists of a start, which is the files of a scenario, and of the actions
// since then with their times. Together they are a scenario again: the recording, which
// pve-ha-tester replays byte for byte. Opening a session replays it as well, with the
// decisions of today's release.
//
// The page can also show a [Record] of a real cluster, and a session can begin at any moment of it.
package playground
