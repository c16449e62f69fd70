package ha

// Clock gives the time in whole seconds, from two clocks. Now is for files and for
// comparison with other nodes, Monotonic for the delays within a daemon.
type Clock interface {
	// Now is the wall clock. The administrator or a time server may change it, even by hours.
	Now() Epoch
	// Monotonic is the time since a fixed moment. It never jumps, and it includes the
	// time the machine was suspended.
	Monotonic() Instant
	// Sleep waits for the whole time.
	Sleep(seconds int64)
	// SleepUntil waits until Monotonic is t. It returns early, with true, when an event
	// needs a round. An event since the last Refresh counts, so events during a round
	// are not lost.
	//
	// The environment decides what an event is. It may miss some, because rounds also
	// come by time, and it may wake the daemon without need. It must limit the rate of
	// rounds, so that many events do not keep the machine busy.
	SleepUntil(t Instant) (woken bool)
}

// Journal takes the log lines.
type Journal interface {
	Log(e Entry)
}

// Membership describes the local node and its view of the cluster.
type Membership interface {
	// NodeName is the name of the local node.
	NodeName() string
	// Quorate reports whether the local node is in the quorate partition. The answer
	// may be up to a second old, but is never older than the round.
	Quorate() bool
	// EnsureCurrent reports whether the node has quorum and its replica of the files is known to be
	// up to date. After a start or a loss of quorum, it writes a request of the sync barrier and
	// returns false until enough nodes have answered. The daemon is woken to call it again.
	EnsureCurrent() bool
	// Refresh begins a round and updates the view of the cluster file system. If it
	// returns false, the view may be inconsistent in this round. Events before the call
	// no longer wake the daemon.
	Refresh() bool
}
