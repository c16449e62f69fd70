package decide

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/crm/fence"
	"pveha/crm/guard"
	"pveha/crm/nodestate"
	"pveha/crm/prefer"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// fencing is what follows from the loss and the death of nodes. Package proof finds out about both.
type fencing struct {
	*round
	proofs   map[string]int  // how many answers of [Answers.Dead] were used up
	unproven map[ha.SID]bool // services for which there is no proof
}

// lost reports whether a node is to be fenced. To save calls, it also asks about the other offline nodes
// that this pass is sure to come to.
func (f *fencing) lost(node string) (bool, error) {
	open := func(node string) bool {
		_, known := f.in.Lost[node]
		return !known && !f.isMember(node)
	}
	if !open(node) {
		return f.in.Lost[node], nil
	}
	others := map[string]bool{}
	for _, s := range f.services {
		if s.State == ha.Started && s.Node != node && s.Node != "" && f.status.Disarm == nil && open(s.Node) {
			others[s.Node] = true
		}
	}
	questions := []Question{Lost{node}}
	for _, other := range slices.Sorted(maps.Keys(others)) {
		questions = append(questions, Lost{other})
	}
	return false, f.stop(questions...)
}

// fenceIfLost marks a service for fencing if its node is lost, and its death would be proof for the service.
func (f *fencing) fenceIfLost(s *service) (marked bool, err error) {
	if lost, err := f.lost(s.Node); !lost {
		return false, err
	}
	if provable, err := f.provable(s); !provable {
		return false, err
	}
	return true, s.move(ha.Fence)
}

// provable reports whether the lock of its node is proof for a service whose node is lost.
//
// A guest that is not guarded may run on although the lock is free. Its service keeps its state, and goes
// on as before if the node comes back. Only a fence device or a person can prove that it does not run,
// which makes it guarded.
func (f *fencing) provable(s *service) (bool, error) {
	switch {
	case guard.LockSuffices(s.ServiceStatus, f.in.SplitBrainRisk):
		return true, nil
	case s.config.Node != s.Node: // the guest has left, or a person has moved it
		s.fixLocation()
		return false, nil
	}
	outcome, known := f.in.Off[s.Node]
	switch {
	case !known:
		return false, f.stop(Off{s.Node})
	case outcome == fence.Confirmed:
		s.Guarded = true
	case outcome == fence.Failed:
		Set(&f.unproven, s.sid, true)
	}
	return outcome == fence.Confirmed, nil
}

// fenceNodes tries to fence every node that has to be fenced, and moves the services
// of fenced nodes to state recovery. Those in state fence are among sids.
func (f *fencing) fenceNodes(sids []ha.SID) (changed bool, err error) {
	fenced := map[string]bool{}
	for _, sid := range sids {
		s := f.services[sid]
		if s.State != ha.Fence {
			continue
		}
		done, tried := fenced[s.Node]
		if !tried {
			if done, err = f.fence(s.Node, fenced); err != nil {
				return changed, err
			}
			fenced[s.Node] = done
		}
		if !done {
			continue
		}
		if err := f.service(sid).move(ha.Recovery); err != nil {
			return changed, err
		}
		changed = true
	}
	for _, node := range f.states.Nodes() {
		if _, tried := fenced[node]; tried || f.states[node] != ha.NodeFence {
			continue
		}
		// An administrator has removed its services. The node must not stay in
		// this state for ever.
		f.emit(RepeatedLog{Level: ha.LevelNotice, Node: node, Text: "node '" + node + "' in fence state but no services to-fence! admin interference?!"})
		if fenced[node], err = f.fence(node, fenced); err != nil {
			return changed, err
		}
		changed = changed || fenced[node]
	}
	return changed, nil
}

// fence takes the next step to fence a node, and reports whether it is fenced now. The first step sets its
// state to fence. With the proof of its death the state becomes unknown, and its services may be recovered.
// tried has the nodes that this pass has come to.
func (f *fencing) fence(node string, tried map[string]bool) (bool, error) {
	if f.states[node] != ha.NodeFence {
		f.emit(Log(f.states.Move(node, ha.NodeFence)))
		f.emit(Notify{Prefix: nodestate.PrefixStart, FailedNode: node, Subject: fmt.Sprintf("Try to fence node '%s'", node)})
	}
	answers := f.in.Dead[node][f.proofs[node]:]
	if len(answers) == 0 {
		questions := []Question{Dead{node}}
		for _, other := range f.states.Nodes() { // this pass comes to them too, so one call does for all
			if _, past := tried[other]; !past && other != node && f.states[other] == ha.NodeFence && len(f.in.Dead[other]) == f.proofs[other] {
				questions = append(questions, Dead{other})
			}
		}
		return false, f.stop(questions...)
	}
	Set(&f.proofs, node, f.proofs[node]+1)
	if !answers[0] {
		return false, nil
	}
	text := fmt.Sprintf("fencing: acknowledged - got agent lock for node '%s'", node)
	f.emit(Log{Level: ha.LevelInfo, Node: node, Text: text})
	f.emit(Log(f.states.Move(node, ha.NodeUnknown)))
	f.emit(Notify{Prefix: nodestate.PrefixSuccess, FailedNode: node, Subject: text})
	f.count(node)
	return true, nil
}

// count notes that a node was fenced.
func (f *fencing) count(node string) {
	was := f.status.Fenced[node]
	if was.Away {
		return
	}
	Set(&f.status.Fenced, node, prefer.Count(was, f.in.Now))
	if left := f.placer.AvoidedFor(node); left > 0 {
		text := fmt.Sprintf("node '%s' was fenced %d times within an hour: for %v it gets only guests that no other node suits", node, prefer.Fences, left)
		f.remark("", history.Remark{Subject: history.SubjectPlacement, Text: text})
	}
}

// age drops what a person has said about nodes that have been seen again. A new master cannot rule that out
// for the time before it began to watch, unless the roll call can. It also notes which fenced nodes are back,
// and forgets old fences.
func (f *fencing) age() {
	maps.DeleteFunc(f.status.Proofs.Confirmed, func(node string, c ha.Confirmation) bool { return !f.holds(node, c) })
	for node, c := range f.in.Confirmed {
		if !f.status.Confirmed(node) && !f.isMember(node) {
			Set(&f.status.Proofs.Confirmed, node, c)
		}
	}
	for node, fences := range f.status.Fenced {
		fences.Away = fences.Away && !f.isMember(node)
		f.status.Fenced[node] = fences
		if !prefer.Matters(fences, f.in.Now) {
			delete(f.status.Fenced, node)
		}
	}
}

// confirmationSlack is how much older than the absence of its node a confirmation may seem, in
// seconds. The two are measured on different nodes.
const confirmationSlack = 5

// holds reports whether a node has been away all the time since a confirmation.
func (f *fencing) holds(node string, c ha.Confirmation) bool {
	_, stands := f.in.Confirmed[node]
	return !f.isMember(node) && (stands || f.in.Now-c.Time <= f.in.Nodes.Away[node]+confirmationSlack)
}

// confirm carries out the command with which a person states that a node is off.
func (f *fencing) confirm(node string, c ha.Confirmation, line string) {
	switch {
	case f.isMember(node):
		f.recordRefusal(Log{Level: ha.LevelErr, Node: node, Text: "crm command error - node is a member of the cluster: " + line})
	case !f.holds(node, c):
		f.recordRefusal(Log{Level: ha.LevelErr, Node: node, Text: "crm command error - node may have been back since, or the clocks differ: " + line})
	default:
		Set(&f.status.Proofs.Confirmed, node, c)
		f.emit(Log{Level: ha.LevelWarning, Node: node, Text: fmt.Sprintf("fencing: %s confirms that node '%s' is off (given at %s)",
			c.By, node, time.Unix(int64(c.Time), 0).UTC().Format(time.RFC3339))})
	}
}

// reportWaiting puts the services that wait for proof into the status. When some of a node
// begin to wait, it says so in the log and in a notification.
func (f *fencing) reportWaiting() {
	over := func(sid ha.SID) bool {
		s := f.services[sid]
		return s == nil || guard.LockSuffices(s, f.in.SplitBrainRisk) || f.isMember(s.Node)
	}
	waiting, news := slices.DeleteFunc(f.status.Proofs.Waiting, over), map[string][]ha.SID{}
	for _, sid := range slices.DeleteFunc(slices.Sorted(maps.Keys(f.unproven)), over) {
		if _, known := slices.BinarySearch(waiting, sid); !known {
			news[f.services[sid].Node] = append(news[f.services[sid].Node], sid)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(news)) {
		waiting = append(waiting, news[node]...)
		text := fmt.Sprintf("node '%s' is lost, and guests may still run there without a watchdog. "+
			"Switch it off, then recover them with '%s'", node, ha.ConfirmCommand(node))
		f.emit(Log{Level: ha.LevelWarning, Node: node, Text: text})
		f.emit(Notify{Prefix: nodestate.PrefixWaiting, FailedNode: node, Subject: text, Waiting: news[node]})
	}
	slices.Sort(waiting)
	f.status.Proofs.Waiting = slices.Compact(waiting)
}
