package decide

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/platform"
)

// A stale replica that wins a join can bring back the state fence of a node that has long returned and runs its guests
// again. Its LRM then stops updating the watchdog, and announces the reset. A master that has not begun this fencing
// itself withdraws it, and the LRM continues when it reads that.
//
// This is safe whether or not the state was stale: the services stay on their node, and nothing has been concluded
// from the fencing yet. If the withdrawal comes too late, the node is lost again in the usual way. A fencing that this
// master has begun is not withdrawn, because its fence device may still act.

// withdrawFencings takes nodes out of the state fence, and returns them. It must run before the placement is prepared.
func (r *round) withdrawFencings() (withdrawn map[string]bool) {
	r.updateInheritedFencings()
	for _, node := range slices.Sorted(maps.Keys(r.memory.InheritedFencings)) {
		if !r.announcesReset(node) {
			continue
		}
		text := platform.Sprintf("fencing: node '%s' is online with its {guests}, withdrawing the fencing that an earlier master began", node)
		r.emit(Log{Level: ha.LevelWarning, Node: node, Text: text})
		state := ha.NodeOnline
		if r.in.Nodes.Modes[node] == ha.ModeMaintenance {
			state = ha.NodeMaintenance
		}
		r.emit(Log(r.states.Move(node, state)))
		delete(r.memory.InheritedFencings, node)
		lazymap.Set(&withdrawn, node, true)
	}
	return withdrawn
}

// updateInheritedFencings keeps [Memory.InheritedFencings] up to date.
func (r *round) updateInheritedFencings() {
	inherited := maps.Clone(r.memory.InheritedFencings)
	for node, state := range r.states {
		if state == ha.NodeFence && !r.memory.Established {
			lazymap.Set(&inherited, node, true)
		}
	}
	maps.DeleteFunc(inherited, func(node string, _ bool) bool { return r.states[node] != ha.NodeFence })
	r.memory.InheritedFencings = inherited
}

// announcesReset reports whether a node is a member, and its LRM says that its open watchdog is about to expire.
func (r *round) announcesReset(node string) bool {
	lrm := r.in.Nodes.LRMs[node]
	return r.isMember(node) && lrm != nil && lrm.Answer.Fence.ResetIn > 0
}

// resumeServices takes the services of nodes whose fencing was withdrawn out of the state fence.
func (r *round) resumeServices(withdrawn map[string]bool) error {
	if len(withdrawn) == 0 {
		return nil
	}
	for _, sid := range r.sids() {
		if entry := r.services[sid]; entry.State != ha.Fence || !withdrawn[entry.Node] {
			continue
		}
		s := r.service(sid)
		if err := s.move(s.wanted()); err != nil {
			return err
		}
	}
	return nil
}
