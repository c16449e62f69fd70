package whatif

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"pveha/crm/feasible"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// obstacle is why a guest did not start on a node, or did not get there.
type obstacle struct {
	node   string
	answer feasible.Answer
}

// work makes every remaining LRM execute its commands. It reports whether a move was attempted or
// an action failed.
func (w *world) work() (busy bool) {
	for node, lrm := range w.lrms {
		if w.isUp(node) {
			lrm.Results, lrm.Guards = map[string]ha.Result{}, nil
			lrm.Hindered, lrm.Yielded = nil, nil
		}
	}
	clear(w.blocked)
	for _, sid := range slices.Sorted(maps.Keys(w.status.ServiceStatus)) { // sorted, because the first guest gets a contested device
		s := w.status.ServiceStatus[sid]
		lrm := w.lrms[s.Node]
		if lrm == nil || !w.isUp(s.Node) || s.UID == "" || w.now.Sub(lrm.Timestamp) > nodestate.SilentAfter {
			continue
		}
		if !s.Guarded {
			lrm.Guards = append(lrm.Guards, s.UID)
		}
		if w.withholds(sid, s, lrm) {
			busy = busy || s.Unstarted.Reassign || w.blocked[sid] && w.leavesSoon(sid)
			continue
		}
		done := true
		switch s.State {
		case ha.Started:
			if s.Running {
				continue
			}
			done = w.start(sid, s.Node)
			if !done && w.hinders(sid, s, lrm) {
				busy = busy || w.leavesSoon(sid)
				continue
			}
		case ha.RequestStop:
			w.runs[sid] = ""
		case ha.Migrate, ha.Relocate, ha.RequestStartBalance:
			done, busy = w.move(sid, s), true
		case ha.Stopped, ha.RequestStart, ha.Fence, ha.Recovery, ha.Freeze, ha.Error:
			continue
		}
		result := ha.Result{SID: sid, State: s.State, ExitCode: ha.ExitSuccess}
		if !done {
			result.ExitCode, busy = ha.ExitError, true
		}
		lrm.Results[s.UID] = result
	}
	return busy
}

// ask reports whether a guest would start on a node after being moved in the given way. A recovered
// guest is always checked as a recovery, because its local disks have stayed behind.
func (w *world) ask(sid ha.SID, node string, way feasible.Way) feasible.Answer {
	home := w.Model.services[sid].Node
	if before := w.Model.status.ServiceStatus[sid]; w.needs == nil || node == home && before != nil && before.Running {
		return feasible.Answer{Verdict: feasible.Yes}
	}
	if w.stolen[sid] {
		way = feasible.Recovery
	}
	q := feasible.Question{SID: sid, From: home, To: node, Way: way, Origin: w.Model.status.UnstartedOf(sid).Origin}
	answer := w.answer(q)
	if answer.Verdict != feasible.No {
		if free := w.needs.Free(q, w.runningOn(node)); free.Verdict == feasible.No {
			return free
		}
	}
	return answer
}

// runningOn returns the VMs that run on a node in the simulation, each with the node that holds its
// configuration in the real cluster.
func (w *world) runningOn(node string) iter.Seq2[ha.SID, string] {
	return func(yield func(ha.SID, string) bool) {
		for sid, guest := range w.load.Guests {
			at, changed := w.runs[sid]
			if !changed && guest.Running {
				at = guest.Node
			}
			if at == node && sid.Type() == "vm" && !yield(sid, guest.Node) {
				return
			}
		}
	}
}

func (w *world) start(sid ha.SID, node string) bool {
	answer := w.ask(sid, node, feasible.Relocation)
	if w.needs != nil && answer.Verdict != feasible.No {
		answer = w.needs.Startable(sid, cmp.Or(w.homes[sid].Node, w.Model.services[sid].Node))
	}
	if answer.Verdict == feasible.No {
		return w.fail(sid, node, answer)
	}
	w.runs[sid] = node
	return true
}

// move simulates the move of a guest, and reports whether it succeeded. Like the Proxmox VE API, it
// refuses if a storage is missing on either node or a device mapping on the target. A live
// migration also requires that the VM can start on the target.
func (w *world) move(sid ha.SID, s *ha.ServiceStatus) bool {
	if s.Target == "" { // rebalancing on start found no allowed node
		return false
	}
	if !w.isUp(s.Target) && w.services[sid].Node != s.Target { // the move is aborted, and the guest stays
		return false
	}
	way := feasible.Relocation
	if s.State == ha.Migrate && sid.Type() == "vm" {
		way = feasible.Migration
	}
	if here := w.ask(sid, s.Node, way); here.Lacks(feasible.Storage) {
		return w.fail(sid, s.Node, here)
	}
	there := w.ask(sid, s.Target, way)
	if there.Lacks(feasible.Storage) || there.Lacks(feasible.Device) || way == feasible.Migration && there.Verdict == feasible.No {
		return w.fail(sid, s.Target, there)
	}
	w.place(sid, s.Target)
	w.runs[sid] = ""
	if way == feasible.Migration {
		w.runs[sid] = s.Target
	}
	return true
}

// fail records the first obstacle of a guest, and returns false.
func (w *world) fail(sid ha.SID, node string, answer feasible.Answer) bool {
	if _, met := w.obstacles[sid]; !met {
		w.obstacles[sid] = obstacle{node, answer}
	}
	return false
}
