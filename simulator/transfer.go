package simulator

import (
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// With workers, a live migration takes the steps of qemu-server. A task on the source does them all, and
// nothing else cleans up. Without workers it is one step, as in the Perl stack's simulator.

// transfer is that task.
type transfer struct {
	sid      ha.SID
	from, to *node
	receiver *idleQEMU // the QEMU that it has started on the target
	next     int       // in transferSteps
	problem  string    // the error of a step after which the task continues
}

// idleQEMU is a QEMU that does not run its guest.
type idleQEMU struct{ state string }

// transferSteps has each step with the seconds before it. One that returns false ends the task as failed.
var transferSteps = []struct {
	after ha.Seconds
	do    func(t *transfer, source agent) bool
}{
	{0, (*transfer).prepare},
	{5, (*transfer).handOver},
	{1, (*transfer).moveConfig},
	{1, (*transfer).resume},
	{3, (*transfer).cleanUp},
}

// stepMigrations takes the steps of the node's tasks that are due. The end of a task is that of its worker.
func (e *env) stepMigrations() {
	for i := range e.node.workers {
		for w := &e.node.workers[i]; w.task != nil && w.until <= e.Now(); {
			t := w.task
			e.hw.wake(daemonLRM)
			ok := transferSteps[t.next].do(t, agent{e})
			t.next++
			if ok && t.next < len(transferSteps) {
				w.until = w.until.Add(transferSteps[t.next].after)
				continue
			}
			w.task, w.Result = nil, (action.Outcome{Code: ha.ExitSuccess, Acted: true, TaskError: t.problem})
			if !ok {
				w.Result.Code = ha.ExitError
				agent{e}.logf(ha.LevelErr, "service %s not moved (migration error)", t.sid)
			}
		}
	}
}

// stepMigrations does so on all nodes: a task needs no LRM.
func (s *supervisor) stepMigrations() {
	for _, name := range s.hw.names {
		if n := s.hw.nodes[name]; len(n.workers) > 0 {
			s.newEnv(n, daemonLRM, s.hw.now).stepMigrations()
		}
	}
}

// migrates reports whether a task of the node works on a guest.
func (n *node) migrates(sid ha.SID) bool {
	return slices.ContainsFunc(n.workers, func(w worker) bool { return w.task != nil && w.SID == sid })
}

// hasProcess is true for an idle QEMU too, which the API takes for the guest.
func (n *node) hasProcess(sid ha.SID) bool { return n.running[sid] || n.idleQEMUs[sid] != nil }

// connected reports whether the source can run a command on the target.
func (t *transfer) connected() bool { return t.from.network && t.to.network && t.to.power }

// received reports whether it can reach its QEMU there.
func (t *transfer) received() bool { return t.connected() && t.to.idleQEMUs[t.sid] == t.receiver }

func (t *transfer) say(source agent, text string) {
	source.logf(ha.LevelInfo, "service %s migration - %s", t.sid, text)
}

// prepare locks the configuration, and starts a QEMU on the target unless there is one.
func (t *transfer) prepare(source agent) bool {
	g := source.cfs.guests[t.sid]
	if g == nil || !t.connected() || source.writable() != nil || t.to.hasProcess(t.sid) {
		return false
	}
	g.lock, t.receiver = ha.LockMigrate, &idleQEMU{ha.RunStateEmpty}
	t.to.idleQEMUs[t.sid] = t.receiver
	t.say(source, "locked, and its target waits")
	return true
}

// handOver ends the copy. From here until resume the guest runs nowhere.
func (t *transfer) handOver(source agent) bool {
	if !t.received() || !t.from.running[t.sid] || source.cfs.guests[t.sid] == nil {
		_ = source.Unlock(t.sid) // it fails without quorum
		if t.received() {
			delete(t.to.idleQEMUs, t.sid)
		}
		return false
	}
	delete(t.from.running, t.sid)
	t.from.idleQEMUs[t.sid], t.receiver.state = &idleQEMU{ha.RunStateHanded}, ha.RunStatePaused
	t.say(source, "transferred")
	return true
}

// moveConfig moves the configuration with its lock, also to a dead target. If that fails, the task dies
// with no clean-up.
func (t *transfer) moveConfig(source agent) bool {
	if source.writable() != nil || source.cfs.place(t.sid, t.from.name, t.to.name) != nil {
		return false
	}
	t.say(source, "configuration moved")
	return true
}

func (t *transfer) resume(source agent) bool {
	if !t.received() {
		t.problem = "migration problems"
		return true
	}
	t.to.resume(t.sid)
	t.say(source, "resumed")
	return true
}

// cleanUp ends the QEMU of the source whatever has become of the target, and unlocks the guest there.
func (t *transfer) cleanUp(source agent) bool {
	delete(t.from.idleQEMUs, t.sid)
	if t.connected() {
		_ = agent{t.to.lrmEnv}.Unlock(t.sid) // then the lock stays
	}
	source.logf(ha.LevelInfo, "service %s - end migrate to node '%s'", t.sid, t.to.name)
	return true
}

// resume lets an idle QEMU run. Its guest does not boot.
func (n *node) resume(sid ha.SID) {
	delete(n.idleQEMUs, sid)
	delete(n.started, sid)
	n.running[sid] = true
}

var _ action.Repairer = requirementsAgent{}

// RunState implements [action.Repairer].
func (a agent) RunState(sid ha.SID) (string, error) { return a.env.RunState(sid), nil }

// Resume implements [action.Repairer].
func (a agent) Resume(sid ha.SID) error {
	if a.env.RunState(sid) != ha.RunStatePaused {
		return fmt.Errorf("service '%s' is not paused", sid)
	}
	a.node.resume(sid)
	return nil
}

// Unlock implements [action.Repairer].
func (a agent) Unlock(sid ha.SID) error {
	if g := a.cfs.guests[sid]; g == nil || g.Node != a.node.name {
		return fmt.Errorf("service '%s' is not on node '%s'", sid, a.node.name)
	}
	_, err := a.RemoveLocks(sid, []string{ha.LockMigrate}, a.node.name)
	return err
}
