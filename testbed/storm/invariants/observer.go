package invariants

import (
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/testbed/storm/cluster"
)

var _ cluster.Observer = (*Audit)(nil)

// Status implements [cluster.Observer].
func (a *Audit) Status() *ha.ManagerStatus { return a.status }

// SwitchedOn implements [cluster.NodeObserver].
func (a *Audit) SwitchedOn(n *cluster.Node) {
	a.of(n).selfFenceTimeout = 0
	a.of(n).stop = stop{}
	a.Meter.NoteSwitch()
}

// SwitchedOff implements [cluster.NodeObserver].
func (a *Audit) SwitchedOff(n *cluster.Node) {
	a.of(n).stop = stop{}
	a.Meter.NoteSwitch()
}

// Suffers implements [cluster.NodeObserver].
func (a *Audit) Suffers(n *cluster.Node, lasts time.Duration) { a.of(n).noteFault(lasts) }

// RestartsCluster implements [cluster.NodeObserver]. A second restart within settleTime is a fault of the node.
func (a *Audit) RestartsCluster(n *cluster.Node) {
	v, now := a.of(n), a.c.Loop.Now()
	if now-v.health.restarted < settleTime {
		v.noteFault(0)
	}
	v.health.restarted = now
}

// UpdatesWatchdog implements [cluster.NodeObserver].
func (a *Audit) UpdatesWatchdog(p *cluster.Process) {
	if p.Name == cluster.NameLRM {
		a.of(p.Host).stop.unconfirmed = false
	}
}

// WatchdogExpired implements [cluster.NodeObserver].
func (a *Audit) WatchdogExpired(n *cluster.Node, p *cluster.Process) { a.stops.expired(n, p) }

// StopBegins implements [cluster.NodeObserver].
func (a *Audit) StopBegins(n *cluster.Node) { a.stops.stopBegins(n) }

// StopConfirmed implements [cluster.NodeObserver].
func (a *Audit) StopConfirmed(n *cluster.Node) { a.of(n).stop.unconfirmed = false }

// StatusChanged implements [cluster.FileObserver].
func (a *Audit) StatusChanged(p *cluster.Process, status *ha.ManagerStatus) {
	a.moves.written(p, status)
}

// StatusRead implements [cluster.FileObserver].
func (a *Audit) StatusRead(n *cluster.Node, status *ha.ManagerStatus) { a.moves.read(n, status) }

// Resumes implements [cluster.GuestObserver].
func (a *Audit) Resumes(n *cluster.Node, m *cluster.Instance, qemu *cluster.IdleQEMU) {
	m.Culprit = qemu.Migration.Source.Culprit
	if qemu.Stale {
		a.blame(m.Culprit, NotTwice, "%s is resumed on %s with a memory that is older than its disks", m.SID, n.Name)
	}
}

// WorkerResumed implements [cluster.GuestObserver].
func (a *Audit) WorkerResumed(n *cluster.Node, sid ha.SID) {
	if a.c.Paused[sid] && !a.c.ForeignMigration[sid] {
		a.violated(PolicyLimits, "%s is resumed on %s, and the administrator had paused it", sid, n.Name)
	}
}

// Restarted implements [cluster.GuestObserver].
func (a *Audit) Restarted(m *cluster.Instance) { a.policies.restarted(m) }

// Logged implements [cluster.DaemonObserver].
func (a *Audit) Logged(d *cluster.Daemon, e ha.Entry) {
	if strings.HasSuffix(e.Text, "=> master") {
		a.moves.tookOver(d.Host.StatusView())
	} else if d.Name == cluster.NameCRM {
		a.moves.logged(e)
		a.evacuations.logged(d.Host, e)
	}
	if strings.HasPrefix(e.Text, "got crm command: disarm-ha") {
		a.acks.disarmedBy = d.Host.Name
	}
}

// Recorded implements [cluster.DaemonObserver].
func (a *Audit) Recorded(e history.Event) { a.policies.noteEvent(e) }

// TookOver implements [cluster.DaemonObserver].
func (a *Audit) TookOver(status *ha.ManagerStatus) { a.moves.tookOver(status) }

// StatusAcknowledged implements [cluster.DaemonObserver].
func (a *Audit) StatusAcknowledged(master *cluster.Daemon, status *ha.ManagerStatus) {
	a.moves.acknowledged(master, status)
}
