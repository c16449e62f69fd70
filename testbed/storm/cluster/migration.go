package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/testbed/storm/internal/vtime"
	"pveha/testbed/storm/scenario"
)

// Migrations behave as observed with qemu-server 9.2.6 on three real nodes, and their failure paths
// follow its QemuMigrate.pm: a task on the source does everything, and nothing else cleans up.
// Proxmox builds QEMU without image locks (pve-qemu, patch 0001), so one QEMU does not prevent
// another from starting.

// IdleQEMU is a QEMU process that is not running its guest: the target of a migration before it
// resumes, or the source after the transfer.
type IdleQEMU struct {
	State     string     // as QEMU names it
	Stale     bool       // the guest has run elsewhere since this copy of its memory was made
	Refused   bool       // it cannot be resumed
	Migration *Migration // the migration to which the process belongs
}

// The times of a migration after its transfer.
const (
	configDelay = time.Second
	resumeDelay = 150 * time.Millisecond
	cleanupTime = 15 * time.Second // at most
)

// Migration is a migration task on the source node.
type Migration struct {
	Agent
	SID   ha.SID
	To    *Node
	boots int // of the target
	// ownNetwork means that it does not use the links of corosync.
	ownNetwork  bool
	Paused      bool      // the administrator had paused the VM
	over        bool      // the task has ended, or has given up
	Source      *Instance // nil if the guest does not run
	Receiver    *IdleQEMU // nil if the guest does not run
	task        *Task
	hasProblems bool // a step has failed after the configuration was moved
}

// Migrate implements [action.Agent].
func (a Agent) Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (moved bool, err error) {
	report, err := a.MigrateAndReport(sid, target, online, options)
	return report.Moved, err
}

// MigrateAndReport implements [action.MoveReporter]. The task outlives the worker.
func (a Agent) MigrateAndReport(sid ha.SID, target string, online bool, _ ha.MigrateOptions) (report action.MoveReport, err error) {
	n, to := a.Host, a.Host.Cluster.ByName[target]
	if err := a.unlocked(sid); err != nil {
		return report, err
	}
	online = online && n.HasProcess(sid) && sid.Type() == "vm"
	if n.HasProcess(sid) && !online {
		if err := a.Shutdown(sid, ""); err != nil || n.HasProcess(sid) {
			return report, err
		}
	}
	a.Printf("info moves %s to %s", sid, target)
	if to == nil || to == n {
		return report, nil
	}
	n.Cluster.noteParticipants(sid, a.Name == NameAdmin, n, to)
	n.Tasks[sid] = true
	n.Start("task", func(p *Process) {
		p.peer, p.moves = to, sid
		m := &Migration{Agent: Agent{p}, SID: sid, To: to, boots: to.Boots, ownNetwork: p.rand.IntN(2) == 0}
		m.task = p.BeginTask(n, TaskMigrate, sid)
		report.Moved = m.awaitReplication() && m.run(online)
		switch {
		case !report.Moved:
			report.TaskError = cmp.Or(m.task.Error, "migration aborted")
		case m.hasProblems:
			report.TaskError = "migration problems"
		}
		m.task.End(report.Moved && !m.hasProblems)
		m.over = true
		delete(n.Tasks, sid)
	})
	a.awaitTask(sid)
	return report, nil
}

func (a Agent) awaitTask(sid ha.SID) { a.Wait(vtime.Never, func() bool { return !a.Host.Tasks[sid] }) }

// step is a moment at which either node may be lost.
func (m *Migration) step(text string) {
	m.Printf("%s: %s", m.SID, text)
	m.enter()
}

// connected reports whether the source can run a command on the target.
func (m *Migration) connected() bool {
	return m.To.Mux != nil && m.To.Boots == m.boots && m.Host.reachesBySSH(m.To) && (m.ownNetwork || m.Host.Cluster.Reaches(m.Host, m.To))
}

func (m *Migration) run(online bool) (moved bool) {
	if !m.connected() || m.WriteLock(m.SID, ha.LockMigrate) != nil {
		if lock := m.Host.lockOfGuest(m.SID); lock != "" {
			m.task.Error = fmt.Sprintf("VM is locked (%s)", lock)
		}
		m.Printf("err migration of %s aborted", m.SID)
		return false
	}
	m.step("is locked")
	if m.task.Error = m.obstacle(online); m.task.Error != "" {
		m.Printf("%s: %s", m.SID, m.task.Error)
		m.abort()
		return false
	}
	if !m.transfer(online) {
		m.abort()
		return false
	}
	from, _ := guest.ConfigName(m.SID, m.Host.Name) // the guest has been locked by that name
	dest, _ := guest.ConfigName(m.SID, m.To.Name)
	if err := mount(m.Agent).Rename(from, dest); err != nil { // the task dies, with no clean-up
		m.Printf("err could not move the configuration of %s: %v", m.SID, err)
		return false
	}
	// From here on it continues whatever the target does.
	m.takeDiskAlong()
	m.step("its configuration has moved")
	if online {
		m.Pause(resumeDelay)
		m.crashAt(CrashAtResume, m.To)
		m.resumeOnTarget()
		m.hasProblems = m.To.Guests[m.SID] == nil
		m.step("the target was told to resume")
		m.Pause(m.upTo(cleanupTime))
		m.Host.EndGuest(m.SID, "ends on its source")
		m.step("its source has ended")
		m.crashAt(CrashAfterResume, m.To)
	}
	if m.connected() {
		done := false
		ssh := m.To.Start("ssh", func(p *Process) { _, done = Agent{p}.WriteLock(m.SID, ""), true }) // it may fail
		m.Wait(vtime.Never, func() bool { return done || ssh.Dead() })
	}
	return true
}

// transfer copies the guest, and reports whether that has succeeded.
func (m *Migration) transfer(online bool) bool {
	if !online {
		m.take(copyTime)
		return !m.fails() && m.connected()
	}
	// A target without quorum refuses the tunnel (mtunnel in qm.pm), and one with a QEMU says "already running".
	source := m.Host.Guests[m.SID]
	if source == nil || !m.connected() || !m.To.Emu.Quorate() || m.To.HasProcess(m.SID) {
		return false
	}
	if m.To.refusesAfterUpdate(m.SID) {
		start := m.BeginTask(m.To, TaskStart, m.SID)
		start.Error, m.task.Error = noKVM, noKVM
		start.End(false)
		return false
	}
	m.Source = source
	m.Receiver = &IdleQEMU{State: ha.RunStateEmpty, Migration: m}
	m.To.IdleQEMUs[m.SID] = m.Receiver
	m.BeginTask(m.To, TaskStart, m.SID).End(true)
	m.task.Live = true
	m.To.beginsToReceive()
	m.step("its target waits")
	m.take(copyTime)
	m.Host.Disks.await(m.Process)
	m.crashAt(CrashOnSource, m.Host)
	if m.fails() || !m.connected() || m.To.IdleQEMUs[m.SID] != m.Receiver || m.Host.Guests[m.SID] != source {
		return false
	}
	m.Host.EndGuest(m.SID, "pauses to go on at "+m.To.Name)
	m.Host.IdleQEMUs[m.SID] = &IdleQEMU{State: ha.RunStateHanded, Migration: m}
	m.Receiver.State = ha.RunStatePaused
	m.Paused = source.Paused
	m.step("is transferred")
	if lasts, planned := m.Host.Cluster.SwitchoverFaults[m.SID]; planned {
		delete(m.Host.Cluster.SwitchoverFaults, m.SID)
		m.Host.Cluster.Observer.Suffers(m.Host, lasts)
		m.Host.ClusterUnits.EndFiles(lasts, true)
	}
	m.Pause(m.upTo(configDelay))
	if m.fails() && !source.Paused && m.Host.IdleQEMUs[m.SID] != nil { // as when the copy of a disk cannot be completed
		delete(m.Host.IdleQEMUs, m.SID)
		m.Host.runAs(source)
		return false
	}
	return true
}

// MigrationCrash is the moment at which a live migration crashes its guest.
type MigrationCrash string

// The moments. The first was seen with QEMU 10.0.2 on Ceph, and the second is from a public report. After the third, the
// task reports a success.
const (
	CrashOnSource    MigrationCrash = "on-source"
	CrashAtResume    MigrationCrash = "at-resume"
	CrashAfterResume MigrationCrash = "after-resume"
)

// crashAt ends the QEMU on a node, if that is planned for this moment.
func (m *Migration) crashAt(moment MigrationCrash, n *Node) {
	if c := n.Cluster; c.MigrationCrashes[m.SID] == moment && n.HasProcess(m.SID) {
		delete(c.MigrationCrashes, m.SID)
		n.KillGuest(m.SID, "crashes in its migration")
		c.Observer.MigrationCrashed(m.SID)
	}
}

// abort cleans up after a failed transfer, like phase2_cleanup in QemuMigrate.pm.
func (m *Migration) abort() {
	m.over = true
	m.Printf("err migration of %s aborted", m.SID)
	_ = m.WriteLock(m.SID, "") // it fails without quorum
	m.enter()
	if m.connected() && m.To.IdleQEMUs[m.SID] != nil {
		m.BeginTask(m.To, TaskStop, m.SID).End(true)
		m.To.EndGuest(m.SID, "is stopped by its source")
	}
}

// resumeOnTarget resumes the guest on the target. A paused VM needs no resume command, so it arrives even if
// the connection is lost.
func (m *Migration) resumeOnTarget() {
	if m.To.IdleQEMUs[m.SID] != m.Receiver || !m.connected() && !m.Paused {
		return
	}
	unchecked := m.Host.Stacks[NameLRM] == scenario.Perl
	m.To.resume(&Instance{
		SID: m.SID, Paused: m.Paused, UnreportedPause: m.Paused && unchecked, Unchecked: unchecked, Unmanaged: m.Host.Cluster.HeldByAdmin[m.SID],
		Unwatched: unchecked && !m.To.Mux.Armed(NameLRM),
	})
}

// resume turns the paused QEMU of a migration into a running guest.
func (n *Node) resume(m *Instance) {
	h := n.IdleQEMUs[m.SID]
	n.Cluster.Observer.Resumes(n, m, h)
	delete(n.IdleQEMUs, m.SID)
	n.runAs(m)
}

// ResumeByHand is "qm resume" for a QEMU that a migration has left.
func (n *Node) ResumeByHand(sid ha.SID) {
	n.logf(NameAdmin, "resumes %s", sid)
	n.resume(&Instance{SID: sid})
}

var _ action.Repairer = Agent{}

// RunState implements [action.Repairer].
func (a Agent) RunState(sid ha.SID) (string, error) {
	a.Pause(a.upTo(lookTime))
	if !a.Host.HasProcess(sid) {
		return "", errors.New("unable to open monitor socket")
	}
	return a.Host.runState(sid), nil
}

// Resume implements [action.Repairer].
func (a Agent) Resume(sid ha.SID) error {
	a.take(lookTime)
	n := a.Host
	switch h, m := n.IdleQEMUs[sid], n.Guests[sid]; {
	case h != nil && h.State == ha.RunStateHanded && a.fails(): // as when the configuration names the disks of the target
		h.Refused = true
		return errors.New("the configuration does not match the disks")
	case h != nil && h.State != ha.RunStateEmpty:
		n.resume(&Instance{SID: sid})
	case m == nil:
		return fmt.Errorf("VM %s not running", sid.Name())
	default:
		m.Paused, m.UnreportedPause = false, false
	}
	n.Cluster.Observer.WorkerResumed(n, sid)
	return nil
}

// Kill implements [action.Repairer].
func (a Agent) Kill(sid ha.SID) error { return guestWatcher{a.Host}.Kill(sid) }

// Unlock implements [action.Repairer].
func (a Agent) Unlock(sid ha.SID) error { return a.WriteLock(sid, "") }

// noteParticipants notes whether the administrator or an LRM of the Perl stack has a part in a migration.
func (c *Cluster) noteParticipants(sid ha.SID, byHand bool, ends ...*Node) {
	perl := slices.ContainsFunc(ends, func(n *Node) bool { return n.Stacks[NameLRM] == scenario.Perl })
	c.ForeignMigration[sid] = c.ForeignMigration[sid] || byHand || perl
}

// HasLocked reports whether a member has the configuration of a guest with the lock of a migration.
func (n *Node) HasLocked(sid ha.SID) bool {
	return n.Emu.Member() && n.lockOfGuest(sid) == ha.LockMigrate
}

// Migrates reports whether a task moves a guest.
func (c *Cluster) Migrates(sid ha.SID) bool {
	return slices.ContainsFunc(c.Nodes, func(n *Node) bool { return n.Tasks[sid] })
}

// CanSucceed reports whether the task is at work on a member of the cluster, and has not given up.
func (m *Migration) CanSucceed() bool {
	return !m.over && !m.Dead() && m.Host.Emu.Member() && m.Host.HasLocked(m.SID)
}
