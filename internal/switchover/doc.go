// Package switchover switches a node between the daemons of this project and those of the
// Perl package pve-ha-manager, in both directions. The command pve-ha-switch uses it.
//
// The files of the Perl package are diverted (dpkg-divert) and replaced by links to
// pve-ha-go; no file is ever missing. The daemons are replaced only after a normal restart
// of the LRM: the LRM tells the master, the master freezes the services of the node,
// and only then does the LRM exit. Guests keep running, and neither stack starts, stops
// or moves them in the meantime.
//
// Every step can be repeated. The next run completes an interrupted one, in either
// direction. The stack works even after an interrupted run, because every combination
// of files from both packages works:
//
//   - a file is always one of both, replaced by one rename;
//   - a drop-in that makes systemd wait for the readiness of a daemon is there
//     only while the daemon's file belongs to pve-ha-go, as the Perl daemons would never
//     tell it;
//   - the units to start again are written down before the first is stopped.
//
// The running watchdog multiplexer is not replaced. It protects guests while it has
// clients, closing its device may reset the machine, and both stacks work with either
// one. The next boot of the node starts the multiplexer that is then installed.
package switchover
