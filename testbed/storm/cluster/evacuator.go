package cluster

import (
	"errors"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
)

// evacuator is the agent of a pve-ha-go worker in a scenario with partial failures or obstacles. All its guests have a
// disk on the shared storage.
type evacuator struct{ Agent }

var _ action.Evacuator = evacuator{}

var (
	errMountHangs = action.HangingVolumeError{Path: "/mnt/pve/nas"}
	errNoRoute    = errors.New("no route to host")
)

// agentOfWorker returns a plain agent in other scenarios, so that their sequence of calls does not change.
func agentOfWorker(p *Process) action.Agent {
	if p.Host.Cluster.Scenario.HasPartialFailures() || p.Host.Cluster.HasObstacles {
		return evacuator{Agent{p}}
	}
	return Agent{p}
}

// UsesStorage implements [action.Evacuator].
func (evacuator) UsesStorage(ha.SID, []string) (bool, error) { return true, nil }

// TestDisks implements [action.Evacuator].
func (e evacuator) TestDisks(ha.SID, []string) action.DiskResult {
	e.Pause(e.upTo(lookTime))
	if e.Host.Disks.hangs() {
		return action.DisksFail
	}
	return action.DisksWork
}

// CheckSSH implements [action.Evacuator].
func (e evacuator) CheckSSH(_ ha.SID, target string) error {
	e.Pause(e.upTo(lookTime))
	if to := e.Host.Cluster.ByName[target]; to != nil && !e.Host.reachesBySSH(to) {
		return errNoRoute
	}
	return nil
}

// CheckStop implements [action.Evacuator].
func (e evacuator) CheckStop(ha.SID) error {
	e.Pause(e.upTo(lookTime))
	if e.Host.Partial.Mount.Lasts(e.Host.Cluster.Loop.Now()) {
		return errMountHangs
	}
	return nil
}

// CheckHandOver implements [action.Evacuator].
func (e evacuator) CheckHandOver(sid ha.SID, _ string, _ []string) error {
	if e.Host.Cluster.UsesLocalVolume(sid) {
		return errors.New("one of its volumes is not on shared storage")
	}
	_, text, err := e.config(sid)
	if err == nil && (LockIn(text) != "" || e.Host.Tasks[sid]) {
		return errors.New("it is locked")
	}
	return err
}

// MigrateAndReport implements [action.MoveReporter].
func (e evacuator) MigrateAndReport(sid ha.SID, target string, online bool, options ha.MigrateOptions) (action.MoveReport, error) {
	live := online && sid.Type() == "vm"
	if to := e.Host.Cluster.ByName[target]; to != nil && !live && e.Host.Guests[sid] != nil {
		e.Host.Cluster.Observer.StopsToMigrate(e.Host, to, sid)
	}
	return e.Agent.MigrateAndReport(sid, target, online, options)
}

// StopToMove implements [action.Evacuator].
func (e evacuator) StopToMove(sid ha.SID) error {
	e.Host.Cluster.Observer.StopsToHandOver(e.Host, sid)
	return e.Shutdown(sid, "")
}

// KillToMove implements [action.Evacuator].
func (e evacuator) KillToMove(sid ha.SID) error {
	n := e.Host
	n.Cluster.Observer.KillsToMove(n, sid)
	n.KillGuest(sid, "is killed to be moved")
	if !n.Partial.Mount.Lasts(n.Cluster.Loop.Now()) {
		delete(n.Disks.Late, sid) // the unsent data is discarded
	}
	return nil
}

// HandOver implements [action.Evacuator]. The wait for late writes stands for the verification of the stop.
func (e evacuator) HandOver(sid ha.SID, target string) error {
	if e.Host.Disks.Late[sid] {
		e.Host.Disks.await(e.Process)
	}
	if err := e.CheckHandOver(sid, target, nil); err != nil {
		return err
	}
	if e.Host.HasProcess(sid) {
		return errors.New("it still runs")
	}
	from, _ := guest.ConfigName(sid, e.Host.Name) // it is a guest
	to, _ := guest.ConfigName(sid, target)
	e.Printf("info hands %s over to %s", sid, target)
	return mount(e.Agent).Rename(from, to)
}
