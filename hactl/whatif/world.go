package whatif

import (
	"maps"
	"slices"

	"pveha/crm/decide"
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/crm/rationale"
	"pveha/internal/ha"
)

// world is the mutable state of a simulation that starts from a snapshot. Its LRMs execute commands
// instantly, and an action fails only if something that the guest requires is missing.
type world struct {
	*Model
	clock ha.Instant

	status   *ha.ManagerStatus
	services map[ha.SID]ha.ServiceConfig
	lrms     map[string]*ha.LRMStatus
	down     map[string]bool // failed nodes
	running  bool            // a simulation is running, as opposed to an explanation
	queued   string          // the commands that the master finds in its first round

	stolen    map[ha.SID]bool     // guests whose configuration the master has moved
	blocked   map[ha.SID]bool     // guests that their node cannot start, and that are not in state error
	obstacles map[ha.SID]obstacle // the first obstacle of each guest
	runs      map[ha.SID]string   // the node of each guest that was started, moved or stopped; "": it does not run
}

func newWorld(s *Model) *world {
	w := &world{
		Model:    s,
		clock:    ha.Instant(s.now),
		status:   s.status,
		services: maps.Clone(s.services),
		lrms:     map[string]*ha.LRMStatus{},
		down:     map[string]bool{},

		stolen:    map[ha.SID]bool{},
		blocked:   map[ha.SID]bool{},
		obstacles: map[ha.SID]obstacle{},
		runs:      map[ha.SID]string{},
	}
	for node, lrm := range s.lrms {
		w.lrms[node] = new(*lrm) // a shallow copy suffices, because fields are replaced and never modified in place
	}
	w.forgetFitness()
	return w
}

func (w *world) isUp(node string) bool { return w.members[node].Online && !w.down[node] }

// remaining returns the members without the failed nodes.
func (w *world) remaining() map[string]nodestate.Member {
	members := make(map[string]nodestate.Member, len(w.members))
	for node := range w.members {
		members[node] = nodestate.Member{Online: w.isUp(node)}
	}
	return members
}

// lrm returns the status of an LRM, or nil if it is unreadable. The timestamp of a remaining node
// advances with the simulated clock, unless its LRM was already silent in the snapshot.
func (w *world) lrm(node string) *ha.LRMStatus {
	lrm := w.lrms[node]
	if lrm == nil || !w.isUp(node) || w.now.Sub(lrm.Timestamp) > nodestate.SilentAfter {
		return lrm
	}
	written := *lrm
	written.Timestamp = written.Timestamp.Add(w.clock.Sub(w.began()))
	return &written
}

// inputs returns what a master with this tracker would gather now, with the node states as they are.
func (w *world) inputs(t *nodestate.Tracker) *decide.Inputs {
	readings := map[string]nodestate.Reading{}
	for _, node := range w.nodes() {
		readings[node] = nodestate.Reading{Status: w.lrm(node), At: w.clock, Wall: w.wall()}
	}
	return &decide.Inputs{
		Status: new(*w.status), Now: w.wall(), Nodes: t.View(w.status.NodeStatus, w.remaining(), readings, w.clock),
		Services: w.services, Rules: w.mastersRules(), Scheduling: w.scheduling, Load: w.load,
	}
}

// explainer returns an explainer for the current state of the world.
func (w *world) explainer() *rationale.Explainer {
	c := rationale.Cluster{
		Inputs: w.inputs(nodestate.NewTracker(nil)), Quorate: w.quorate, Fencing: &w.fenceConfig, Advisor: w.Advisor(), Policies: w.policies,
		Spread: w, Drain: w.steering,
	}
	for _, node := range slices.Sorted(maps.Keys(w.unread)) {
		c.Notes = append(c.Notes, gather.DamagedLRM(node, w.unread[node]).Text)
	}
	return rationale.New(c)
}

func (w *world) place(sid ha.SID, node string) {
	cfg := w.services[sid]
	cfg.Node = node
	w.services[sid] = cfg
}

// began returns the simulated monotonic time of the snapshot. Both simulated clocks start at its wall time.
func (w *world) began() ha.Instant { return ha.Instant(w.now) }

// wall returns the simulated wall clock, which is never set.
func (w *world) wall() ha.Epoch { return w.now.Add(w.clock.Sub(w.began())) }
