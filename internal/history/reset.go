package history

import "cmp"

// Reset is what a node knows of why it went down while a watchdog was active. Each daemon that had
// one reports for itself. A time of zero means that this was not seen.
type Reset struct {
	// Boot is the ID of the boot that has ended. Reports with the same one are about the same end.
	Boot string `json:"boot,omitempty"`
	// Armed is since when the daemon had a watchdog.
	Armed Time `json:"armed,omitempty"`
	// Expired is when the multiplexer stopped updating the watchdog device. Nothing else shows that
	// it was the watchdog that reset the node.
	Expired Time `json:"expired,omitempty"`
	// Due is when the device then reset the node at the latest, unless something else ended it before.
	Due Time `json:"due,omitempty"`
	// Client is the program for which it stopped, if that is known, and Died says that its process had
	// ended. Terminated says that the multiplexer itself was told to stop.
	Client     string `json:"client,omitempty"`
	Died       bool   `json:"died,omitempty"`
	Terminated bool   `json:"terminated,omitempty"`
	// Drill is when a drill of the watchdog began.
	Drill Time `json:"drill,omitempty"`

	// What was wrong as the daemon saw it, and since when. None of it need be the cause.

	LinksDown  map[string]Time `json:"links_down,omitempty"` // 0: since before the daemon started
	QuorumLost Time            `json:"quorum_lost,omitempty"`
	FilesLost  Time            `json:"files_lost,omitempty"`
	LockLost   Time            `json:"lock_lost,omitempty"`
	Hung       Time            `json:"hung,omitempty"`  // a call of the cluster file system
	Fence      Time            `json:"fence,omitempty"` // the master asked for the node to be fenced
	// MuxLost says that the multiplexer could not be reached. One that is killed leaves no record.
	MuxLost bool `json:"mux_lost,omitempty"`
}

// Culprit says why the multiplexer stopped, as in "pve-ha-lrm had died".
func (r *Reset) Culprit() string {
	client := cmp.Or(r.Client, "a client of watchdog-mux")
	switch {
	case r.Terminated:
		return "watchdog-mux was stopped while it had clients"
	case r.Died:
		return client + " had died"
	}
	return client + " had stopped updating it"
}

// Explained reports whether the culprit is the whole reason, whatever else was wrong.
func (r *Reset) Explained() bool { return r.Died || r.Terminated }
