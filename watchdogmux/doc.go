// Package watchdogmux shares one watchdog device among many clients. The machine is
// reset if a client is silent for 60 seconds or disconnects without signing off, and in
// no other case. If a client with a role dies, it only counts as silent, and a successor
// may take its place (package succession).
//
// Core makes the decisions, and has no clock, file descriptors or goroutines. Server
// passes it the events of the socket and carries out its actions. Daemon is the whole
// process, from start to end.
//
// Only the tick of the core feeds the device. If the core stops checking the clients
// for any reason, the device is no longer fed.
//
// # The socket
//
// The socket is a stream socket at /run/watchdog-mux.sock. Only root may connect to it.
// A client is active as soon as it connects, and every byte restarts its 60 seconds. To
// sign off, it sends a 'V' as the last byte before it closes the connection. The directory
// /run/watchdog-mux.active exists while a client is active. It stays after a client has
// expired, and the daemon does not start while it exists.
//
// A client that sends a '?' gets the timeouts of the node as one line of text (package
// wdconfig). From then on the client timeout of that line replaces its 60 seconds.
//
// # The unit
//
// The daemon relies on these settings of watchdog-mux.service: Type=simple, because it
// stays in the foreground, or Type=notify, because it sends READY=1 once clients can
// connect; EnvironmentFile=-/etc/default/pve-ha-manager, which sets WATCHDOG_MODULE;
// Restart=no, because a restart could feed a device that must reset the machine; and
// standard error connected to the journal. With a socket unit
// (ListenStream=/run/watchdog-mux.sock, SocketMode=0600, Accept=no) the daemon takes
// the socket from systemd (LISTEN_FDS=1) and does not remove its path. The daemon sets
// real-time priority and locks its memory itself, so the unit of the C daemon, which
// only has OOMScoreAdjust=-1000, is sufficient.
package watchdogmux
