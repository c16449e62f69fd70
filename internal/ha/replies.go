package ha

// Replies is how the other nodes have answered the latest sync barrier of a daemon.
type Replies struct {
	// Current contains the online nodes whose LRM status is recent and was written after the
	// barrier request.
	Current map[string]bool
	// Complete means that no further answer has to be waited for: each other node has answered, is
	// confirmed off, or has been silent for long enough for an open watchdog to reset it.
	Complete bool
}

// Claim says that a guest may run on a node, although the cluster files do not show that. It comes
// from the guest reports of package node/barrier, which a join cannot roll back.
type Claim struct {
	SID  SID
	Node string
	// Unprotected means that the node's watchdog is closed, so waiting does not end the claim.
	Unprotected bool
}
