package storm

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/testbed/storm/internal/vtime"
)

// Migrations behave as observed with qemu-server 9.2.6 on three real nodes, and their failure paths
// follow its QemuMigrate.pm: a task on the source does everything, and nothing else cleans up.
// Proxmox builds QEMU without image locks (pve-qemu, patch 0001), so one QEMU does not prevent
// another from starting.

// husk is a QEMU process that is not running its guest: the target of a migration before it
// resumes, or the source after the transfer.
type husk struct {
	state     string     // as QEMU names it
	stale     bool       // the guest has run elsewhere since this copy of its memory was made
	refused   bool       // it cannot be resumed
	migration *migration // the migration to which the process belongs
}

// The times of a migration after its transfer.
const (
	configDelay = time.Second
	resumeDelay = 150 * time.Millisecond
	cleanupTime = 15 * time.Second // at most
)

// migration is a migration task on the source node.
type migration struct {
	agent
	sid   ha.SID
	to    *node
	boots int // of the target
	// ownNetwork means that it does not use the links of corosync.
	ownNetwork bool
	paused     bool     // the administrator had paused the VM
	over       bool     // the task has ended, or has given up
	source     *machine // nil if the guest does not run
	receiver   *husk    // nil if the guest does not run
}

// Migrate implements [action.Agent]. The task outlives the worker.
func (a agent) Migrate(sid ha.SID, target string, online bool, _ ha.MigrateOptions) (moved bool, err error) {
	n, to := a.node, a.node.c.byName[target]
	if err := a.unlocked(sid); err != nil {
		return false, err
	}
	online = online && n.hasProcess(sid) && sid.Type() == "vm"
	if n.hasProcess(sid) && !online {
		if err := a.Shutdown(sid, ""); err != nil || n.hasProcess(sid) {
			return false, err
		}
	}
	a.log("info moves %s to %s", sid, target)
	if to == nil || to == n {
		return false, nil
	}
	n.c.notePart(sid, a.name == namePerson, n, to)
	n.tasks[sid] = true
	n.start("task", func(p *process) {
		p.peer, p.moves = to, sid
		m := &migration{agent: agent{p}, sid: sid, to: to, boots: to.boots, ownNetwork: p.rand.IntN(2) == 0}
		moved = m.run(online)
		m.over = true
		delete(n.tasks, sid)
	})
	a.awaitTask(sid)
	return moved, nil
}

func (a agent) awaitTask(sid ha.SID) { a.Wait(vtime.Never, func() bool { return !a.node.tasks[sid] }) }

// step is a moment at which either node may be lost.
func (m *migration) step(text string) {
	m.log("%s: %s", m.sid, text)
	m.enter()
}

// connected reports whether the source can run a command on the target.
func (m *migration) connected() bool {
	return m.to.mux != nil && m.to.boots == m.boots && m.node.reachesBySSH(m.to) && (m.ownNetwork || m.node.c.reaches(m.node, m.to))
}

func (m *migration) run(online bool) (moved bool) {
	if !m.connected() || m.writeLock(m.sid, ha.LockMigrate) != nil {
		m.log("err migration of %s aborted", m.sid)
		return false
	}
	m.step("is locked")
	if !m.transfer(online) {
		m.abort()
		return false
	}
	from, _ := guest.ConfigName(m.sid, m.node.name) // the guest has been locked by that name
	dest, _ := guest.ConfigName(m.sid, m.to.name)
	if err := mount(m.agent).Rename(from, dest); err != nil { // the task dies, with no clean-up
		m.log("err could not move the configuration of %s: %v", m.sid, err)
		return false
	}
	// From here on it continues whatever the target does.
	m.step("its configuration has moved")
	if online {
		m.Pause(resumeDelay)
		m.goOn()
		m.step("the target was told to resume")
		m.Pause(m.upTo(cleanupTime))
		m.node.end(m.sid, "ends on its source")
		m.step("its source has ended")
	}
	if m.connected() {
		done := false
		ssh := m.to.start("ssh", func(p *process) { _, done = agent{p}.writeLock(m.sid, ""), true }) // it may fail
		m.Wait(vtime.Never, func() bool { return done || ssh.Dead() })
	}
	return true
}

// transfer copies the guest, and reports whether that has succeeded.
func (m *migration) transfer(online bool) bool {
	if !online {
		m.take(copyTime)
		return !m.fails() && m.connected()
	}
	// A target without quorum refuses the tunnel (mtunnel in qm.pm), and one with a QEMU says "already running".
	source := m.node.guests[m.sid]
	if source == nil || !m.connected() || !m.to.emu.Quorate() || m.to.hasProcess(m.sid) {
		return false
	}
	m.source = source
	m.receiver = &husk{state: ha.RunStateEmpty, migration: m}
	m.to.husks[m.sid] = m.receiver
	m.to.beginsToReceive()
	m.step("its target waits")
	m.take(copyTime)
	m.node.disks.await(m.process)
	if m.fails() || !m.connected() || m.to.husks[m.sid] != m.receiver || m.node.guests[m.sid] != source {
		return false
	}
	m.node.end(m.sid, "pauses to go on at "+m.to.name)
	m.node.husks[m.sid], m.receiver.state, m.paused = &husk{state: ha.RunStateHanded, migration: m}, ha.RunStatePaused, source.paused
	m.step("is transferred")
	if lasts, planned := m.node.c.switchoverFaults[m.sid]; planned {
		delete(m.node.c.switchoverFaults, m.sid)
		m.node.c.observer.Suffers(m.node, lasts)
		m.node.cluster.endFiles(lasts, true)
	}
	m.Pause(m.upTo(configDelay))
	if m.fails() && !source.paused && m.node.husks[m.sid] != nil { // as when the copy of a disk cannot be completed
		delete(m.node.husks, m.sid)
		m.node.runAs(source)
		return false
	}
	return true
}

// abort cleans up after a failed transfer, like phase2_cleanup in QemuMigrate.pm.
func (m *migration) abort() {
	m.over = true
	m.log("err migration of %s aborted", m.sid)
	_ = m.writeLock(m.sid, "") // it fails without quorum
	m.enter()
	if m.connected() && m.to.husks[m.sid] != nil {
		m.to.end(m.sid, "is stopped by its source")
	}
}

// goOn resumes the guest on the target. A paused VM needs no resume command, so it arrives even if
// the connection is lost.
func (m *migration) goOn() {
	if m.to.husks[m.sid] != m.receiver || !m.connected() && !m.paused {
		return
	}
	unchecked := m.node.stacks[nameLRM] == Perl
	m.to.resume(&machine{sid: m.sid, paused: m.paused, unchecked: unchecked, unmanaged: m.node.c.inHand[m.sid]})
}

// resume turns the paused QEMU of a migration into a running guest.
func (n *node) resume(m *machine) {
	h := n.husks[m.sid]
	n.c.observer.Resumes(n, m, h)
	delete(n.husks, m.sid)
	n.runAs(m)
}

var _ action.Repairer = agent{}

// RunState implements [action.Repairer].
func (a agent) RunState(sid ha.SID) (string, error) {
	a.Pause(a.upTo(lookTime))
	if !a.node.hasProcess(sid) {
		return "", errors.New("unable to open monitor socket")
	}
	return a.node.runState(sid), nil
}

// Resume implements [action.Repairer].
func (a agent) Resume(sid ha.SID) error {
	a.take(lookTime)
	n := a.node
	switch h, m := n.husks[sid], n.guests[sid]; {
	case h != nil && h.state == ha.RunStateHanded && a.fails(): // as when the configuration names the disks of the target
		h.refused = true
		return errors.New("the configuration does not match the disks")
	case h != nil && h.state != ha.RunStateEmpty:
		n.resume(&machine{sid: sid})
	case m == nil:
		return fmt.Errorf("VM %s not running", sid.Name())
	default:
		m.paused = false
	}
	n.c.observer.WorkerResumed(n, sid)
	return nil
}

// Kill implements [action.Repairer].
func (a agent) Kill(sid ha.SID) error { return watcher{a.node}.Kill(sid) }

// Unlock implements [action.Repairer].
func (a agent) Unlock(sid ha.SID) error { return a.writeLock(sid, "") }

// notePart notes whether the administrator or an LRM of the Perl stack has a part in a migration.
func (c *Cluster) notePart(sid ha.SID, byHand bool, ends ...*node) {
	perl := slices.ContainsFunc(ends, func(n *node) bool { return n.stacks[nameLRM] == Perl })
	c.othersHadPart[sid] = c.othersHadPart[sid] || byHand || perl
}

// hasLocked reports whether a member has the configuration of a guest with the lock of a migration.
func (n *node) hasLocked(sid ha.SID) bool {
	return n.emu.Member() && n.lockOfGuest(sid) == ha.LockMigrate
}

// migrates reports whether a task moves a guest.
func (c *Cluster) migrates(sid ha.SID) bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.tasks[sid] })
}

// canSucceed reports whether the task is at work on a member of the cluster, and has not given up.
func (m *migration) canSucceed() bool {
	return !m.over && !m.Dead() && m.node.emu.Member() && m.node.hasLocked(m.sid)
}
