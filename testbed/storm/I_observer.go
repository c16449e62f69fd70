package storm

import (
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
)

var _ Observer = (*audit)(nil)

// Status implements [cluster.Observer].
func (a *audit) Status() *ha.ManagerStatus { return a.status }

// SwitchedOn implements [cluster.NodeObserver].
func (a *audit) SwitchedOn(n *node) {
	a.of(n).promise = 0
	a.of(n).stop = stop{}
	a.meter.noteSwitch()
}

// SwitchedOff implements [cluster.NodeObserver].
func (a *audit) SwitchedOff(n *node) {
	a.of(n).stop = stop{}
	a.meter.noteSwitch()
}

// Suffers implements [cluster.NodeObserver].
func (a *audit) Suffers(n *node, lasts time.Duration) { a.of(n).strike(lasts) }

// RestartsCluster implements [cluster.NodeObserver]. A second restart within settleTime is a fault of the node.
func (a *audit) RestartsCluster(n *node) {
	v, now := a.of(n), a.c.loop.Now()
	if now-v.health.restarted < settleTime {
		v.strike(0)
	}
	v.health.restarted = now
}

// UpdatesWatchdog implements [cluster.NodeObserver].
func (a *audit) UpdatesWatchdog(p *process) {
	if p.name == nameLRM {
		a.of(p.node).stop.unproven = false
	}
}

// WatchdogExpired implements [cluster.NodeObserver].
func (a *audit) WatchdogExpired(n *node, p *process) { a.stops.expired(n, p) }

// StopBegins implements [cluster.NodeObserver].
func (a *audit) StopBegins(n *node) { a.stops.stopBegins(n) }

// StopConfirmed implements [cluster.NodeObserver].
func (a *audit) StopConfirmed(n *node) { a.of(n).stop.unproven = false }

// StatusChanged implements [cluster.FileObserver].
func (a *audit) StatusChanged(p *process, status *ha.ManagerStatus) { a.truth.written(p, status) }

// StatusRead implements [cluster.FileObserver].
func (a *audit) StatusRead(n *node, status *ha.ManagerStatus) { a.truth.read(n, status) }

// Resumes implements [cluster.GuestObserver].
func (a *audit) Resumes(n *node, m *machine, qemu *husk) {
	m.culprit = qemu.migration.source.culprit
	if qemu.stale {
		a.blame(m.culprit, NotTwice, "%s is resumed on %s with a memory that is older than its disks", m.sid, n.name)
	}
}

// WorkerResumed implements [cluster.GuestObserver].
func (a *audit) WorkerResumed(n *node, sid ha.SID) {
	if a.c.paused[sid] && !a.c.othersHadPart[sid] {
		a.violated(Restrained, "%s is resumed on %s, and a person had paused it", sid, n.name)
	}
}

// Restarted implements [cluster.GuestObserver].
func (a *audit) Restarted(m *machine) { a.policies.restarted(m) }

// Logged implements [cluster.DaemonObserver].
func (a *audit) Logged(d *daemon, e ha.Entry) {
	if strings.HasSuffix(e.Text, "=> master") {
		a.truth.tookOver(d.node.view())
	} else if d.name == nameCRM {
		a.truth.logged(e)
		a.evacuations.logged(d.node, e)
	}
	if strings.HasPrefix(e.Text, "got crm command: disarm-ha") {
		a.vouchers.disarmedBy = d.node.name
	}
}

// Recorded implements [cluster.DaemonObserver].
func (a *audit) Recorded(e history.Event) { a.policies.noteEvent(e) }

// TookOver implements [cluster.DaemonObserver].
func (a *audit) TookOver(status *ha.ManagerStatus) { a.truth.tookOver(status) }

// StatusAcknowledged implements [cluster.DaemonObserver].
func (a *audit) StatusAcknowledged(master *daemon, status *ha.ManagerStatus) {
	a.truth.acknowledged(master, status)
}
