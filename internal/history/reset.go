package history

// Reset is what a node knows of why it went down while a watchdog was active. Each daemon that had
// one reports for itself. A time of zero means that this was not seen.
type Reset struct {
	// Expired is when the multiplexer stopped updating the watchdog device. Nothing else shows that
	// it was the watchdog that reset the node.
	Expired Time `json:"expired,omitempty"`
	// Client is the program for which it stopped, and Died says that its process had ended.
	Client string `json:"client,omitempty"`
	Died   bool   `json:"died,omitempty"`
	// Drill is when a drill of the watchdog began.
	Drill Time `json:"drill,omitempty"`

	// What was wrong as the daemon saw it, and since when. None of it need be the cause.

	LinksDown  map[string]Time `json:"links_down,omitempty"` // 0: since before the daemon started
	QuorumLost Time            `json:"quorum_lost,omitempty"`
	FilesLost  Time            `json:"files_lost,omitempty"`
	LockLost   Time            `json:"lock_lost,omitempty"`
	Hung       Time            `json:"hung,omitempty"`  // a call of the cluster file system
	Fence      Time            `json:"fence,omitempty"` // the master asked for the node to be fenced
}
