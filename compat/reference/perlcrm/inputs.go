package perlcrm

import (
	"pveha/cfgparse/hacfg"
	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/outage"
	"pveha/crm/prefer"
	"pveha/crm/retry"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/release"
)

// Observer follows the work of a master. It must not change what it gets, nor keep a status.
type Observer interface {
	// TookOver is called with the status from which a new master goes on.
	TookOver(status *ha.ManagerStatus)
	// Wrote is called after a status was written that differs from the last one.
	Wrote(status *ha.ManagerStatus)
	// RoundEnded is called with what a round went by. After an error the master may know more
	// than the status has.
	RoundEnded(in *Inputs, err error)
}

// Inputs are all that a round goes by beside the status before it. [Replay] gets from them to the same
// decisions.
type Inputs struct {
	Master string
	Now    ha.Epoch
	Extra  bool // see [Manager.ExtraRound]

	// What it has read.

	Members    map[string]nodestate.Member
	LRMs       map[string]*ha.LRMStatus // those that could be read
	Services   map[ha.SID]ha.ServiceConfig
	Rules      *hacfg.Rules
	Groups     *hacfg.Groups
	Scheduling Scheduling
	Commands   string
	Guests     map[ha.SID]usage.Service
	Nodes      map[string]usage.NodeStats // nil if guests were only counted
	Releases   release.Cluster            // nil if it did not ask
	Outage     *outage.Plan               // while the cluster goes down or up
	Awaits     []string                   // what the start of the cluster waits for

	// What it has asked about single guests.

	Flaws  map[feasible.Question]prefer.Flaw // the answers that speak against a node
	Retry  map[ha.SID]retry.Policy
	AtRest map[ha.SID]bool // guests that were known to be stopped

	// What the master remembered.

	Inherited bool                  // the record of a shutdown of the cluster is that of the last master
	Away      map[string]ha.Epoch   // for how long it had not seen a node online
	Modes     map[string]ha.LRMMode // of the LRMs, also of those whose status could not be read
	Silent    map[string]bool       // nodes whose LRM was silent
	Uneven    int                   // full rounds in a row with too high an imbalance
	Recovered map[ha.SID]bool       // during a disarm, since the last full round began

	// What it has found out by clocks, locks, devices and writes.

	Lost    map[string]bool          // nodes that were away for long enough to be fenced
	Booting map[string]bool          // nodes whose LRM a command waited for
	Dead    map[string]bool          // nodes for whose death it got proof
	Off     map[string]fence.Outcome // whether nodes with unguarded services were off
	Doubt   string                   // why lost nodes might have had quorum
	Failed  map[ha.SID]bool          // services whose configuration could not be moved or changed
}

// note sets a value in a map that may be nil.
func note[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// finding returns what ask finds out about a node, and notes it in found. A replay goes by the note.
func (r *round) finding(found *map[string]bool, node string, ask func(node string) bool) bool {
	if r.replayed {
		return (*found)[node]
	}
	yes := ask(node)
	if yes {
		note(found, node, true)
	}
	return yes
}

// observe runs the round, and tells the observer what it went by.
func (r *round) observe() error {
	if r.Observer == nil {
		return r.run()
	}
	in := &r.inputs
	in.Master, in.Now, in.Extra, in.Uneven = r.env.NodeName(), r.env.Now(), r.extra, r.unevenRounds
	for sid := range r.recovered {
		note(&in.Recovered, sid, true)
	}
	for _, node := range r.nodes.Nodes() {
		note(&in.Away, node, r.nodes.Away(node))
	}
	err := r.run()
	in.Members, in.Scheduling, in.Modes, in.Off, in.Doubt = r.members, r.scheduling, r.modes, r.off, r.prover.doubt
	if r.ruleBook != nil {
		in.Rules, in.Groups = &r.ruleBook.Rules, r.ruleBook.Groups
	}
	for node := range in.LRMs {
		if r.silent(node) {
			note(&in.Silent, node, true)
		}
	}
	r.Observer.RoundEnded(in, err)
	return err
}
