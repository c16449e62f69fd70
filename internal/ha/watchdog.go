package ha

// Watchdog is a connection to the watchdog multiplexer. If it is neither updated in
// time nor closed, the machine is reset.
type Watchdog interface {
	// Update restarts the timeout.
	Update() error
	// Fed returns when the timeout last began, by the monotonic clock. Not every update is sent.
	Fed() Instant
	// Negotiate asks the multiplexer to apply the timeouts of the node to this client,
	// and returns them. A later call may lengthen them, if the cluster has grown. It returns
	// false as long as there is no answer. The multiplexers of the Perl stack and of releases
	// before 0.17 never answer, and have [DefaultTimeouts].
	Negotiate() (Timeouts, bool)
	// Close disables the watchdog. The connection is closed even if Close returns an
	// error.
	Close() error
}
