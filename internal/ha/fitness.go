package ha

import "cmp"

// Fitness is what an LRM says about the ability of its node to run guests, and to become master. A missing check is
// unknown. No safety rule depends on it, and no node is reset for it. The fields are sorted by their JSON keys.
type Fitness struct {
	// CRM is whether the CRM of the node could become master.
	CRM *Condition `json:"crm,omitempty"`
	// Report is nil while the LRM has no current one.
	Report *NodeReport `json:"report,omitempty"`
	// Rounds is whether the LRM completes its rounds.
	Rounds *Condition `json:"rounds,omitempty"`
	// Starts counts the LRM processes in a row, including the present one, that have not yet proved to complete their rounds.
	Starts int `json:"starts,omitempty"`
	// Watchdog is whether the LRM has an open watchdog, or could open one.
	Watchdog *Condition `json:"watchdog,omitempty"`
}

// ReportsFitness reports whether there is a status, and its LRM checks its node. A pve-ha-go LRM on Proxmox VE does so since
// release 0.22. Such an LRM also knows [Unstarted].
func (l *LRMStatus) ReportsFitness() bool { return l != nil && l.Fitness.Watchdog != nil }

// Unfit returns why the node cannot run guests. It has no fault if the node can, or if that is not known.
func (f Fitness) Unfit() Condition { return cmp.Or(faultOf(f.Watchdog), faultOf(f.Rounds)) }

// CannotLead returns why the CRM of the node could not become master. It has no fault if it could, or if that is not known.
func (f Fitness) CannotLead() Condition { return faultOf(f.CRM) }

// WhyUnfit returns the fault of [Fitness.Unfit] for a status that may be nil.
func (l *LRMStatus) WhyUnfit() string {
	if l == nil {
		return ""
	}
	return l.Fitness.Unfit().Fault
}

func faultOf(c *Condition) Condition {
	if c == nil || c.Fault == "" {
		return Condition{}
	}
	return *c
}
