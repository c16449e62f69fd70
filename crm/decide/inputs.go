package decide

import (
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
)

// Inputs are the snapshot on which a round decides.
type Inputs struct {
	// Status is the result of the previous round, with the node states updated from Nodes.
	Status *ha.ManagerStatus
	Memory Memory
	Now    ha.Epoch // by the wall clock
	// Extra marks a round that an event has triggered between two full rounds. It makes the same
	// decisions, but advances no counters and does not renew completed commands.
	Extra bool

	Nodes          *nodestate.View
	SplitBrainRisk string // why offline nodes may have quorum too; a free lock then confirms nothing
	// Revived has the services in state recovery whose guest may run on its node again.
	Revived map[ha.SID]bool
	// Withdrawable has the nodes in state fence that no fence device of this master has been ordered to switch off.
	Withdrawable map[string]bool
	// Unprotected has the services whose node has reported that it runs them without a watchdog, while the
	// files have been rolled back to a time before that.
	Unprotected map[ha.SID]bool
	// Confirmed has the offline nodes that an administrator has confirmed off, and that no node has seen since.
	Confirmed map[string]ha.Confirmation
	// Stalled has the members that have booted, and whose LRM has neither written nor taken its lock since.
	Stalled map[string]bool
	// Dormant has the members whose LRM had no guest, and has neither written nor taken its lock since.
	Dormant map[string]bool
	// Impaired has the services that are to leave a node which has lost their link or storage.
	Impaired map[ha.SID]Impairment

	Services map[ha.SID]ha.ServiceConfig // with the failback of their groups
	Rules    *placement.Rules
	// Compiled means that Rules were compiled for this round, and NewRules that rules or groups have changed.
	Compiled, NewRules bool
	Scheduling         placement.Scheduling
	Load               placement.Load
	Commands           string // one in each line
	// SpreadDue means that this round may begin a move that evens out a spread policy.
	SpreadDue bool

	Limits

	// Results are those of the earlier plans of this round. A replay may also know them in advance.
	Results  Results
	followUp *followUp // nil in a regular round
}

// Limits differ between the programs that decide, and not between rounds.
type Limits struct {
	// MigrateOptions are the options of a migration that each type of service knows. Nil:
	// [ha.GuestOptions].
	MigrateOptions map[string][]string
	// StatusSize is how many bytes the manager status may have. Zero: [ha.MaxStatusSize].
	StatusSize int
}

// Memory is what a master takes from one round to the next beside the status. A new one has the zero value.
type Memory struct {
	Established      bool              // this master has written the status
	ImbalancedRounds int               // full rounds in a row with too high an imbalance
	Recovered        map[ha.SID]bool   // during a disarm, since the last full round began
	Disarmed         bool              // every LRM has released its lock, so that the master needs no watchdog
	Full             bool              // services wait for space in the status
	HoldReasons      map[ha.SID]string // the last logged reason for leaving a service unchanged

	sids []ha.SID // cache of the sorted service IDs
}

// Config returns the configuration of a managed service, and whether it has one. If not, it counts as disabled.
func (in *Inputs) Config(sid ha.SID, s *ha.ServiceStatus) (ha.ServiceConfig, bool) {
	config, configured := in.Services[sid]
	if !configured {
		config.State = ha.RequestDisabled
		if s != nil && s.State != ha.Stopped { // a stopped one has no node without its configuration
			config.Node = s.Node
		}
	}
	return config, configured
}

// firstStatus returns the status with which the round began, also in a follow-up.
func (in *Inputs) firstStatus() *ha.ManagerStatus {
	if in.followUp != nil {
		return in.followUp.first
	}
	return in.Status
}
