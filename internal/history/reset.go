package history

import "cmp"

// Reset is what a node knows about why it went down while a watchdog was active. Each daemon that
// had a watchdog open writes its own report. A zero time means that the event was not observed.
type Reset struct {
	// Boot is the ID of the boot that ended. Reports with the same ID describe the same reset.
	Boot string `json:"boot,omitempty"`
	// Armed is when the daemon opened its watchdog.
	Armed Time `json:"armed,omitempty"`
	// Expired is when the multiplexer stopped updating the watchdog device. Nothing else shows that
	// it was the watchdog that reset the node.
	Expired Time `json:"expired,omitempty"`
	// Due is the latest time at which the device reset the node, unless the node went down earlier
	// for another reason.
	Due Time `json:"due,omitempty"`
	// Client is the program whose watchdog expired, if known. Died means that its process had
	// exited. Terminated means that the multiplexer itself was asked to stop.
	Client     string `json:"client,omitempty"`
	Died       bool   `json:"died,omitempty"`
	Terminated bool   `json:"terminated,omitempty"`
	// If Died is set, at most one of these says how. Exited means that the daemon left its watchdog open on purpose.
	// Panic is the first line of its stack trace, and Killed means that it would have left one after a panic.
	Exited bool   `json:"exited,omitempty"`
	Panic  string `json:"panic,omitempty"`
	Killed bool   `json:"killed,omitempty"`
	// Booted is when the node was back. It is set if the report could not be stored at that time.
	Booted Time `json:"booted,omitempty"`
	// Drill is when a drill of the watchdog began.
	Drill Time `json:"drill,omitempty"`

	// The problems that the daemon observed, and when each began. They did not necessarily cause
	// the reset.

	LinksDown  map[string]Time `json:"links_down,omitempty"` // 0: since before the daemon started
	QuorumLost Time            `json:"quorum_lost,omitempty"`
	FilesLost  Time            `json:"files_lost,omitempty"`
	LockLost   Time            `json:"lock_lost,omitempty"`
	Hung       Time            `json:"hung,omitempty"`  // a call of the cluster file system
	Fence      Time            `json:"fence,omitempty"` // the master asked for the node to be fenced
	// MuxLost means that the multiplexer was unreachable. A multiplexer that is killed leaves no
	// record of its own.
	MuxLost bool `json:"mux_lost,omitempty"`
}

// Culprit says why the multiplexer stopped, as in "pve-ha-lrm had died".
func (r *Reset) Culprit() string {
	client := cmp.Or(r.Client, "a client of watchdog-mux")
	switch {
	case r.Terminated:
		return "watchdog-mux was stopped while it had clients"
	case r.Exited:
		return client + " had exited without closing it"
	case r.Panic != "":
		return client + " had died of a defect (" + r.Panic + ")"
	case r.Killed:
		return client + " had died without a stack trace, so it was probably killed"
	case r.Died:
		return client + " had died"
	}
	return client + " had stopped updating it"
}

// Explained reports whether [Reset.Culprit] fully explains the reset, regardless of other problems.
func (r *Reset) Explained() bool { return r.Died && !r.Exited || r.Terminated }
