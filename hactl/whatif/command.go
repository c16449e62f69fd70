package whatif

import (
	"cmp"
	"fmt"
	"slices"

	"pveha/internal/ha"
)

// Command computes what would happen if the master got a request to move a service, or to end a maintenance. What is
// about to happen anyway is left out.
func (s *Model) Command(command ha.Command) (*Report, error) {
	r, err := s.report(Edit)
	if err != nil || !r.CanWrite() {
		return r, err
	}
	w := newWorld(s)
	if _, err := w.run(0); err != nil {
		return nil, err
	}
	old := w.snapshot()
	w = newWorld(old)
	w.queued = command.String() + "\n"
	if command.Kind == ha.CommandDisableMaintenance {
		w.leaveMaintenance(command.Node)
	}
	if _, err := w.run(0); err != nil {
		return nil, err
	}
	w.judge(r)
	r.Problems = slices.DeleteFunc(r.Problems, func(p Problem) bool { return p.Kind == Down })
	r.Services = differences(old.status, w.status, r.Services)
	w.noteMissedTarget(r, command)
	return r, nil
}

// leaveMaintenance lets an LRM do what it does when the request for its maintenance has ended.
func (w *world) leaveMaintenance(node string) {
	if lrm := w.lrms[node]; lrm != nil && lrm.Mode == ha.ModeMaintenance && w.isUp(node) {
		lrm.Mode = ha.ModeActive
	}
}

// noteMissedTarget reports a service that does not end on the node of its command, unless a problem explains that.
func (w *world) noteMissedTarget(r *Report, command ha.Command) {
	explains := func(p Problem) bool { return p.SID == command.SID && p.Kind.Fatal() }
	node := w.services[command.SID].Node
	if command.SID == "" || node == command.Node || slices.ContainsFunc(r.Problems, explains) {
		return
	}
	text := fmt.Sprintf("would end on %s, and not on %s", node, command.Node)
	if state := w.status.NodeStatus[command.Node]; state != ha.NodeOnline {
		text += fmt.Sprintf(", which is in the state '%s'", cmp.Or(state, ha.NodeUnknown))
	} else if w.status.Disarm != nil {
		text += ", because HA is disarmed"
	}
	r.note(CannotMove, command.SID, command.Node, text)
}
