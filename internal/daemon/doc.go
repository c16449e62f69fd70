// Package daemon runs the daemons as processes: their command line (start, stop,
// restart, status), the background process, the pid file and its lock, signals as
// messages to the goroutine that owns the daemon, and the messages to systemd.
//
// For people, scripts and units it behaves like the Perl stack: same files, output,
// exit codes and log lines.
package daemon
