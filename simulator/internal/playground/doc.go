// Package playground runs a simulated cluster that is controlled from a browser. It contains the
// session and the web server. A session runs a [simulator.Cluster] in real time or faster, executes
// commands, sends all changes to the open pages, and saves everything in a directory, so nothing is
// lost when it is closed.
//
// A session consists of an initial scenario, called its start, and the timed actions since then.
// Together they form a new scenario, the recording, which pve-ha-tester replays byte for byte.
// Opening a saved session also replays it, using the logic of the current release.
//
// The page can also show a [Record] of a real cluster, and a session can begin at any moment of
// that record.
package playground
