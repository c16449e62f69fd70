package ha

// NodeReport has what the checks of "ha-manager doctor" have found on one machine. Its LRM publishes it, so that all nodes
// can give the same answer. No decision of a daemon depends on it. A published report is never modified.
type NodeReport struct {
	Findings []NodeFinding   `json:"findings,omitempty"`
	Watchdog *WatchdogReport `json:"watchdog,omitempty"`
}

// WatchdogReport has the facts about a machine from which "ha-manager watchdog profile" predicts. The fields are sorted by their JSON keys.
type WatchdogReport struct {
	// CopyFailure is why the LRM cannot update Inherited.
	CopyFailure string `json:"copy_failure,omitempty"`
	// Inherited is the node's copy of the cluster's profile.
	Inherited string `json:"inherited,omitempty"`
	// MaxStall and MinStall are the bounds of the longest stall in the time for which the daemons were Observed.
	MaxStall Seconds `json:"max_stall,omitempty"`
	MinStall Seconds `json:"min_stall,omitempty"`
	Observed Seconds `json:"observed,omitempty"`
	// Overrides has the lines of the node's own settings that take precedence over that profile.
	Overrides string `json:"overrides,omitempty"`
	// Reset is the time that the device takes to reset the node, with its present Timeout.
	Reset Seconds `json:"reset,omitempty"`
	// Running has the timeouts with which the multiplexer was started. It is "" for one of the Perl stack or of an earlier release.
	Running string  `json:"running,omitempty"`
	Timeout Seconds `json:"timeout,omitempty"`
	// Unreliable means that the node publishes no self-fencing timeout because of its device.
	Unreliable bool `json:"unreliable,omitempty"`
}

// NodeFinding is one finding of a [NodeReport]. Its texts call the machine "this node". The fields are sorted by their JSON keys.
type NodeFinding struct {
	Advice   string `json:"advice,omitempty"`
	Check    string `json:"check"`
	File     string `json:"file,omitempty"`
	Line     int    `json:"line,omitempty"`
	Severity string `json:"severity"`
	Text     string `json:"text"`
}

// Outline returns the report with only the names of its checks, and without the measurements of the watchdog. Those change although
// nothing has happened, as do the ages and sizes in the texts. The outline of nil is nil.
func (r *NodeReport) Outline() *NodeReport {
	if r == nil {
		return nil
	}
	outline := &NodeReport{}
	for _, found := range r.Findings {
		outline.Findings = append(outline.Findings, NodeFinding{Check: found.Check})
	}
	if r.Watchdog != nil {
		settings := *r.Watchdog
		settings.MaxStall, settings.MinStall, settings.Observed = 0, 0, 0
		outline.Watchdog = &settings
	}
	return outline
}
