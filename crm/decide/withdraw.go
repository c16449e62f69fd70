package decide

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/platform"
)

// A node can be back with its guests while it is in state fence: its outage was longer than the fence delay and shorter than its
// watchdog timeout, or a stale replica has brought that state back. Its LRM then stops updating the watchdog, and announces the
// reset. The master withdraws the fencing, and the LRM continues when it reads that.
//
// This is safe because the services stay on their node, and nothing has been concluded from the fencing yet: a master that has
// got the node's lock has also left the state fence. The announcement names a command that the withdrawal replaces, so it does not
// count for a later fencing. If the withdrawal comes too late, the node is lost again in the usual way. crm/model checks this.

// withdrawFencings takes nodes out of the state fence, and returns them. It must run before the placement is prepared.
func (r *round) withdrawFencings() (withdrawn map[string]bool) {
	for _, node := range slices.Sorted(maps.Keys(r.in.Withdrawable)) {
		if r.states[node] != ha.NodeFence || !r.canBeSpared(node) {
			continue
		}
		text := platform.Sprintf("fencing: node '%s' is online with its {guests}, withdrawing its fencing", node)
		r.emit(Log{Level: ha.LevelWarning, Node: node, Text: text})
		r.emit(Announce{
			Type:    NoticeFencing,
			Subject: "WITHDRAWN: node '" + node + "' is back, and is not fenced",
			Text:    platform.Sprintf("Node '%s' has returned before its watchdog expired. Its {guests} stay there. Find out why it was away.", node),
		})
		state := ha.NodeOnline
		if r.in.Nodes.Modes[node] == ha.ModeMaintenance {
			state = ha.NodeMaintenance
		}
		r.emit(Log(r.states.Move(node, state)))
		lazymap.Set(&withdrawn, node, true)
	}
	return withdrawn
}

// canBeSpared reports whether a node is a member, and its LRM announces a reset that it can still prevent. Withdrawing any later
// would only make the guests wait for a second fencing.
func (r *round) canBeSpared(node string) bool {
	lrm := r.in.Nodes.LRMs[node]
	if !r.isMember(node) || lrm == nil {
		return false
	}
	ack := lrm.Answer.Fence
	return ack.ResetIn > 0 && !ack.TooLate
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
