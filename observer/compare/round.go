package compare

import (
	"cmp"
	"maps"
	"slices"

	"pveha/crm/decide"
	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/replay"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
	"pveha/internal/safety"
)

// round is one round of the Perl master, which pve-ha-go decides again.
type round struct {
	*Comparer
	now           *clusterSample
	before, after *ha.ManagerStatus
	fencing       fence.Config
	load          placement.Load
	advisor       feasible.Advisor
	spread        placement.SpreadGroups
}

// inputs are everything that one of the pve-ha-go rounds depends on. The Perl master has already fenced, so the results
// of fencing are known in advance.
type inputs struct {
	decide.Inputs
	facts   decide.Facts
	advisor feasible.Advisor // nil: every guest fits on every node
	memory  feasible.Advisor // nil: the free memory of the nodes is not known
}

// advisedReader is a [decide.Reader] that also reads the configuration of guests.
type advisedReader struct {
	*decide.Facts
	in *inputs
}

func (r advisedReader) GuestFit(q feasible.Question) placement.Fit {
	if r.in.advisor == nil {
		return placement.Fit{}
	}
	return gather.Fit(r.in.advisor, q)
}

func (r advisedReader) FreeMemory() map[string]int64 {
	if r.in.memory == nil {
		return nil
	}
	return gather.Memory{Inputs: &r.in.Inputs, Advisor: r.in.memory}.FreeMemory()
}

// MemoryNeed is called only if FreeMemory has figures.
func (r advisedReader) MemoryNeed(sid ha.SID) int64 {
	return gather.Memory{Inputs: &r.in.Inputs, Advisor: r.in.memory}.MemoryNeed(sid)
}

// outcome is the pve-ha-go master's decision for a round.
type outcome struct {
	inputs  func() *inputs // returns a fresh copy
	trace   *decide.Trace
	status  *ha.ManagerStatus
	words   map[string]string
	effects []decide.Effect
}

// inputs reconstructs the inputs of the round from a sample, as they were before the Perl master
// acted on them.
func (r *round) inputs(l *clusterSample, balance bool) *inputs {
	in := inputs{Inputs: l.in}
	in.facts = decide.Facts{Releases: &decide.Releases{}, LRMs: in.Nodes.LRMs, Spread: r.spread}
	in.advisor, in.memory = r.advisor, r.advisor
	in.Status, in.Commands, in.Load = r.before.Clone(), r.queue.taken, r.load
	in.Status.MasterNode, in.Memory.Established = r.after.MasterNode, true
	safety.AdoptProtection(in.Status, in.Nodes)
	for _, s := range in.Status.ServiceStatus { // missing protection was already reported when the fencing began
		s.Guarded = s.Guarded || s.State.BeingFenced()
	}
	in.SplitBrainRisk, in.Services = r.fencing.SplitBrainRisk(in.Nodes.Members), maps.Clone(in.Services)
	// Only the master knows how long the load has been uneven.
	in.Scheduling.AutoRebalance.Enabled = in.Scheduling.AutoRebalance.Enabled && balance
	in.Memory.ImbalancedRounds = in.Scheduling.AutoRebalance.Hold
	for sid, cfg := range in.Services {
		if r.takenAway(sid) {
			cfg.Node = r.home(sid)
		}
		s := r.before.ServiceStatus[sid]
		if was, known := r.samples[0].in.Services[sid]; known && s != nil && (r.queue.stops(sid) || slices.Contains(s.Cmd, string(ha.CommandStop))) {
			cfg.State = was.State
		}
		in.Services[sid] = cfg
	}
	for _, node := range slices.AppendSeq(slices.Collect(maps.Keys(r.after.NodeStatus)), maps.Keys(in.Nodes.Members)) {
		if !in.Nodes.Members[node].Online {
			lazymap.Set(&in.facts.Lost, node, r.nodes.lost(node, r.now, r.fenced(node)))
		}
		lazymap.Set(&in.Results.Off, node, fence.Failed)
	}
	for _, node := range slices.AppendSeq(slices.Collect(maps.Keys(r.before.NodeStatus)), maps.Keys(in.Results.Off)) {
		if r.completedFencing(node) {
			lazymap.Set(&in.Results.Fenced, node, decide.AlwaysFenced)
		}
	}
	return &in
}

// arrival returns the target of a move that has succeeded, or "".
func (r *round) arrival(sid ha.SID) string {
	if was := r.before.ServiceStatus[sid]; was != nil {
		if result, answered := r.now.in.Nodes.Results[was.UID]; answered && result.ExitCode == ha.ExitSuccess {
			return was.Target
		}
	}
	return ""
}

// home returns the node that had the configuration of a guest before the round.
func (r *round) home(sid ha.SID) string {
	return cmp.Or(r.arrival(sid), r.last.in.Services[sid].Node, r.samples[0].in.Services[sid].Node)
}

// source returns the node of a service at the start of the round, even if the service was not yet
// in the status.
func (r *round) source(sid ha.SID) string {
	return cmp.Or(r.arrival(sid), history.EntryOf(r.before.ServiceStatus[sid]).Node, r.home(sid))
}

// takenAway reports whether the Perl master recovered a service from a lost node in this round.
func (r *round) takenAway(sid ha.SID) bool {
	was, is, from := history.EntryOf(r.before.ServiceStatus[sid]), r.after.ServiceStatus[sid], r.source(sid)
	return is != nil && from != "" && is.Node != from && (was.State == ha.Fence || was.State == ha.Recovery || !r.now.in.Nodes.Members[from].Online)
}

// fenced reports whether the status shows that the master has counted a node as lost in this round.
func (r *round) fenced(node string) bool {
	for sid, is := range r.after.ServiceStatus {
		marked := is.State != history.EntryOf(r.before.ServiceStatus[sid]).State && (is.State == ha.Fence || is.State == ha.Recovery)
		if marked && is.Node == node || r.source(sid) == node && r.takenAway(sid) {
			return true
		}
	}
	return false
}

// completedFencing reports whether the Perl master has taken the lock of a node in this round.
func (r *round) completedFencing(node string) bool {
	if r.after.NodeStatus[node] == ha.NodeFence {
		return false
	}
	return r.before.NodeStatus[node] == ha.NodeFence || r.after.NodeStatus[node] != ha.NodeOnline && r.fenced(node)
}

// words describes a status for comparison. It first clears the targets of services in fence or
// recovery, which only the pve-ha-go master keeps.
func words(status *ha.ManagerStatus) map[string]string {
	for _, s := range status.ServiceStatus {
		if s.State.BeingFenced() {
			s.Target = ""
		}
	}
	return replay.Describe(status)
}

func (r *round) decide(in *inputs) outcome {
	in.Status.NodeStatus, _, _ = nodestate.States(r.before.NodeStatus).Next(in.Nodes) // an invalid state stays
	reader := advisedReader{Facts: &in.facts, in: in}
	d, trace, err := decide.Run(&in.Inputs, reader, func(*decide.Plan) decide.Results { return decide.Results{} })
	if err != nil { // a bug in pve-ha-go, which must be reported
		d.Status.NodeStatus["of our master"] = ha.NodeState("fails: " + err.Error())
	}
	return outcome{trace: trace, status: d.Status, effects: d.Effects}
}

// isQuiet reports whether neither master has decided anything, as in most rounds. It reads no file.
func (r *round) isQuiet() bool {
	same := func(status *ha.ManagerStatus) bool {
		return len(history.Changes(r.before, status)) == 0 &&
			maps.EqualFunc(r.before.NodeRequest, status.NodeRequest, func(a, b ha.NodeRequest) bool { return a.Maintenance == b.Maintenance })
	}
	return same(r.after) && same(r.decide(r.inputs(r.now, false)).status)
}

// readGuests reads what the choice of a node depends on.
func (r *round) readGuests() {
	var err error
	if r.load, err = gather.Load(r.src, r.now.in.Scheduling.Mode); err != nil {
		r.load.Err = err
	}
	r.spread = r.src.SpreadGroups()
	r.advisor = r.src.Advisor()
	if files, ok := r.advisor.(*feasible.Cluster); ok {
		for sid := range r.before.ServiceStatus {
			if r.takenAway(sid) {
				files.Load(sid, r.now.in.Services[sid].Node) // preload from the new node, because the round asks about the old one
			}
		}
	}
}
