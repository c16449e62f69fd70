// Package observer implements pve-ha-observer, which runs beside the Perl stack and changes nothing.
//
// [Watch] is the daemon. It records the history as an LRM does, and compares the decisions of the Perl
// master with those that pve-ha-go would have made. It reads the mount of pmxcfs and does not use the IPC,
// whose ring buffers would have to be opened for writing. Its systemd unit can therefore forbid all sockets.
//
// [Node.Run] executes the commands. "report" summarizes what the daemon has recorded. The others are the
// read-only commands of ha-manager, in an environment that has no editor, no watchdog and no means to write.
package observer
