package invariants

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// commandAudit checks [StatusIsTrue] and [StopsOnDemand]: what a master orders, and what it makes of the results.
type commandAudit struct {
	a        *Audit
	contents map[string]string            // of each command, by its UID
	moves    map[ha.SID]orderedMove       // the last move of each service
	stopping map[ha.SID]*cluster.Instance // the instance that a pending command is to stop
	left     map[location]time.Duration   // when the configuration of a guest was last moved away from a node
	handed   map[location]time.Duration   // when it was last moved to a node, in any replica
	ran      map[location]time.Duration   // when a guest last ran on the target of its move
}

// orderedMove is a command to migrate or relocate a service.
type orderedMove struct {
	uid, source, target string
	since               time.Duration
	migration           bool // and no relocation
}

func newCommandAudit(a *Audit) commandAudit {
	return commandAudit{
		a: a, contents: map[string]string{}, moves: map[ha.SID]orderedMove{},
		stopping: map[ha.SID]*cluster.Instance{}, left: map[location]time.Duration{}, handed: map[location]time.Duration{},
		ran: map[location]time.Duration{},
	}
}

// noteStatus is called with a new manager status, while the audit still has the previous one.
func (w *commandAudit) noteStatus(master *cluster.Process, status *ha.ManagerStatus) {
	if master.Host.Stacks[cluster.NameCRM] == scenario.Perl {
		clear(w.moves)
		clear(w.stopping)
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		w.lookForChangedCommand(sid, s)
		w.followStop(sid, s)
		move, wasMoving := w.moves[sid]
		if wasMoving && move.uid == s.UID {
			continue
		}
		if wasMoving && s.Node == move.target && !w.hasArrived(master.Host, sid, move) {
			w.a.violated(StatusIsTrue, "%s is %s on %s, where its configuration has not arrived", sid, s.State, s.Node)
		}
		delete(w.moves, sid)
		if s.State.Moves() && s.Target != s.Node {
			w.moves[sid] = orderedMove{s.UID, s.Node, s.Target, w.a.c.Loop.Now(), s.State == ha.Migrate}
		}
	}
	maps.DeleteFunc(w.moves, func(sid ha.SID, _ orderedMove) bool { return status.ServiceStatus[sid] == nil })
}

// hasArrived reports whether the configuration of a guest is on the target of a move, or was there since it was ordered.
func (w *commandAudit) hasArrived(master *cluster.Node, sid ha.SID, move orderedMove) bool {
	name, err := guest.ConfigName(sid, move.target)
	w.a.c.Must(err)
	target := location{sid, move.target}
	movedOn := w.left[target] > move.since
	handedOver := move.migration && w.handed[target] > move.since
	return master.Emu.Disk().File(name) != nil || movedOn || handedOver && w.mayRunOnTarget(master, sid, move)
}

// mayRunOnTarget reports whether a guest has run on the target of a migration, or a master cannot rule that out. Its
// service then belongs there, even if a join has put the configuration back.
func (w *commandAudit) mayRunOnTarget(master *cluster.Node, sid ha.SID, move orderedMove) bool {
	source, target := w.a.c.ByName[move.source], w.a.c.ByName[move.target]
	hasRun := target.Guests[sid] != nil || w.ran[location{sid, move.target}] > move.since
	hasPerlLRM := source.Stacks[cluster.NameLRM] == scenario.Perl || target.Stacks[cluster.NameLRM] == scenario.Perl
	return hasRun || hasPerlLRM || !slices.Contains(master.Emu.Online(), move.target)
}

// lookAtTargets notes which guests run on the target of their move.
func (w *commandAudit) lookAtTargets() {
	for sid, move := range w.moves {
		if target := w.a.c.ByName[move.target]; target != nil && target.Guests[sid] != nil {
			w.ran[location{sid, move.target}] = w.a.c.Loop.Now()
		}
	}
}

// lookForChangedCommand checks that a UID always stands for the same command, because an LRM's result names
// nothing else.
func (w *commandAudit) lookForChangedCommand(sid ha.SID, s *ha.ServiceStatus) {
	hasResult := s.State == ha.Started || s.State == ha.RequestStop || s.State.Moves()
	if !hasResult {
		return
	}
	content := fmt.Sprintf("%s %s %s %s %s", sid, s.State, s.Node, s.Target, s.Timeout)
	if earlier, known := w.contents[s.UID]; known && earlier != content {
		w.a.violated(StatusIsTrue, "command %s was %q, and is %q", s.UID, earlier, content)
	}
	w.contents[s.UID] = content
}

// followStop checks that a service goes from request_stop to stopped only after its guest has ended.
func (w *commandAudit) followStop(sid ha.SID, s *ha.ServiceStatus) {
	host := w.a.c.ByName[s.Node]
	if host == nil {
		return
	}
	asked := w.stopping[sid]
	switch {
	case s.State == ha.RequestStop && asked == nil:
		w.stopping[sid] = host.Guests[sid]
	case s.State == ha.RequestStop:
	case s.State == ha.Stopped && asked != nil && asked == host.Guests[sid]:
		w.a.violated(StopsOnDemand, "%s is stopped according to the status, and still runs on %s", sid, host.Name)
	default:
		delete(w.stopping, sid)
	}
}

// lookForIgnoredStop checks a service of a settled cluster that is requested to be stopped.
func (w *commandAudit) lookForIgnoredStop(sid ha.SID) {
	requested := w.a.RequestedState(w.a.c.Quorate(), sid)
	s := w.a.status.ServiceStatus[sid]
	if requested != ha.RequestStopped || s == nil || s.State == ha.Error {
		return
	}
	host := w.a.c.ByName[s.Node]
	if host == nil || !host.Emu.Member() || host.Stacks[cluster.NameLRM] == scenario.Perl || !w.a.status.TracksProtection() {
		return
	}
	if host.Guests[sid] != nil {
		w.a.violated(StopsOnDemand, "%s is to be stopped, and runs on %s in state %s", sid, host.Name, s.State)
	}
}
