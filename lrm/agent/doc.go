// Package agent is the resource agent for virtual machines and containers. It reports whether a guest runs, where
// its configuration is and what locks it, and it starts, stops and migrates guests.
//
// It reads all information directly. To change a guest it uses the same API methods as the web interface. They are
// written in Perl, so the small Perl program action/guest-action calls them. action/README.md describes the
// protocol between that program and this package.
package agent
