package storm

import (
	"errors"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
)

// evacuator is the agent of a pve-ha-go worker in a history with partial failures. All its guests have their only disk
// on the shared storage.
type evacuator struct{ agent }

var _ action.Evacuator = evacuator{}

var (
	errMountHangs = errors.New("its mount hangs")
	errNoRoute    = errors.New("no route to host")
)

// agentOfWorker returns a plain agent in other histories, so that their sequence of calls does not change.
func agentOfWorker(p *process) action.Agent {
	if p.node.c.history.hasPartialFailures() {
		return evacuator{agent{p}}
	}
	return agent{p}
}

// UsesStorage implements [action.Evacuator].
func (evacuator) UsesStorage(ha.SID, []string) (bool, error) { return true, nil }

// CompletesRequests implements [action.Evacuator].
func (e evacuator) CompletesRequests(ha.SID, []string) bool {
	e.Pause(e.upTo(lookTime))
	return !e.node.disks.hangs()
}

// CheckSSH implements [action.Evacuator].
func (e evacuator) CheckSSH(_ ha.SID, target string) error {
	e.Pause(e.upTo(lookTime))
	if to := e.node.c.byName[target]; to != nil && !e.node.reachesBySSH(to) {
		return errNoRoute
	}
	return nil
}

// CheckStop implements [action.Evacuator].
func (e evacuator) CheckStop(ha.SID) error {
	e.Pause(e.upTo(lookTime))
	if e.node.partial.mount.lasts(e.node.c.loop.Now()) {
		return errMountHangs
	}
	return nil
}

// CheckHandOver implements [action.Evacuator].
func (e evacuator) CheckHandOver(sid ha.SID, _ string, _ []string) error {
	_, text, err := e.config(sid)
	if err == nil && (lockIn(text) != "" || e.node.tasks[sid]) {
		return errors.New("it is locked")
	}
	return err
}

// Migrate implements [action.Agent].
func (e evacuator) Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (bool, error) {
	live := online && sid.Type() == "vm"
	if to := e.node.c.byName[target]; to != nil && !live && e.node.guests[sid] != nil {
		e.node.c.observer.StopsToMigrate(e.node, to, sid)
	}
	return e.agent.Migrate(sid, target, online, options)
}

// StopToMove implements [action.Evacuator].
func (e evacuator) StopToMove(sid ha.SID) error {
	e.node.c.observer.StopsToHandOver(e.node, sid)
	return e.Shutdown(sid, "")
}

// KillToMove implements [action.Evacuator].
func (e evacuator) KillToMove(sid ha.SID) error {
	n := e.node
	n.c.observer.KillsToMove(n, sid)
	n.kill(sid, "is killed to be moved")
	if !n.partial.mount.lasts(n.c.loop.Now()) {
		delete(n.disks.late, sid) // the unsent data is discarded
	}
	return nil
}

// HandOver implements [action.Evacuator]. The wait for late writes stands for the verification of the stop.
func (e evacuator) HandOver(sid ha.SID, target string) error {
	if e.node.disks.late[sid] {
		e.node.disks.await(e.process)
	}
	if err := e.CheckHandOver(sid, target, nil); err != nil {
		return err
	}
	if e.node.hasProcess(sid) {
		return errors.New("it still runs")
	}
	from, _ := guest.ConfigName(sid, e.node.name) // it is a guest
	to, _ := guest.ConfigName(sid, target)
	e.log("info hands %s over to %s", sid, target)
	return mount(e.agent).Rename(from, to)
}
