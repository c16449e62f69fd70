// Package switchover switches a node between the daemons of pve-ha-go and those of the Perl package
// pve-ha-manager, in both directions. The command pve-ha-switch uses it.
//
// The files of the Perl package are diverted (dpkg-divert) and replaced by links to pve-ha-go; no
// file is ever missing. The daemons are replaced during a normal restart of the LRM: the LRM
// notifies the master, the master freezes the services of the node, and only then does the LRM
// exit. Guests keep running, and neither stack starts, stops or moves them in the meantime.
//
// Every step can be repeated. The next run completes an interrupted one, in either direction. The
// stack works even after an interrupted run, because every combination of files from both packages
// works:
//   - Each file is replaced by an atomic rename, so it always belongs to one of the two packages.
//   - The drop-in that makes systemd wait for a daemon's readiness exists only while the daemon's
//     file belongs to pve-ha-go, because the Perl daemons never report readiness.
//   - The units to start again are recorded before the first one is stopped.
//
// The running watchdog multiplexer is not replaced. It protects guests while it has clients,
// closing its device may reset the machine, and both stacks work with either multiplexer. The next
// boot of the node starts the one that is then installed.
package switchover
