package cluster

import (
	"cmp"
	"slices"
	"time"

	"pveha/testbed/storm/scenario"
)

// defects has the periods in which the HA stack of a node is broken. They outlast a reboot, and the event "calm".
type defects struct {
	mux         Outage               // watchdog-mux cannot start
	crmDisabled Outage               // the unit of the CRM is stopped and disabled
	loops       map[string]crashLoop // by daemon
	// crashes has the times at which each daemon has died since the boot or its last orderly exit, see package crashlog.
	crashes map[string][]time.Duration
}

// crashLoop kills each pve-ha-go process of a daemon, a number of calls after a moment.
type crashLoop struct {
	Outage
	moment CrashMoment
	calls  int
}

// CrashMoment is a step in the life of a daemon.
type CrashMoment string

// The moments. A daemon that does not reach its moment, such as an idle LRM, seems healthy.
const (
	AfterStart  CrashMoment = "start"
	AfterStatus CrashMoment = "status" // it has written its status
	AfterLock   CrashMoment = "lock"   // it has taken or refreshed its lock
)

// LoseMux keeps watchdog-mux from starting for a while. If it runs without a client, it ends now. Otherwise the defect
// shows at the next boot. The daemons run without it, because their units only want it.
func (n *Node) LoseMux(lasts time.Duration) {
	n.defects.mux.extend(n.Cluster.Loop.Now(), lasts)
	if n.Mux != nil && !n.Mux.Armed(NameLRM) && !n.Mux.Armed(NameCRM) {
		n.Mux.endIfDefective()
	}
	n.Cluster.Loop.After(lasts, func() {
		if n.LacksMux() && !n.defects.mux.Lasts(n.Cluster.Loop.Now()) {
			n.Mux.absent = false
			n.logf("watchdog-mux", "is started by the administrator")
		}
	})
}

func (m *mux) endIfDefective() {
	if !m.absent && m.node.defects.mux.Lasts(m.node.Cluster.Loop.Now()) {
		m.absent = true
		m.node.logf("watchdog-mux", "does not run")
	}
}

// LacksMux reports whether the node has booted, and has no multiplexer.
func (n *Node) LacksMux() bool { return n.Mux != nil && n.Mux.absent }

// DisableCRM stops the CRM, and keeps it from starting for a while.
func (n *Node) DisableCRM(lasts time.Duration) {
	n.defects.crmDisabled.extend(n.Cluster.Loop.Now(), lasts)
	n.WithDaemon(NameCRM, (*Daemon).Terminate)
	n.Cluster.Loop.After(lasts, n.Units.startDaemons)
}

func (n *Node) isDisabled(daemon string) bool {
	return daemon == NameCRM && n.defects.crmDisabled.Lasts(n.Cluster.Loop.Now())
}

// BeginCrashLoop makes a daemon die again and again for a while.
func (n *Node) BeginCrashLoop(daemon string, moment CrashMoment, calls int, lasts time.Duration) {
	loop := n.defects.loops[daemon]
	loop.extend(n.Cluster.Loop.Now(), lasts)
	loop.moment, loop.calls = moment, calls
	n.defects.loops[daemon] = loop
	n.WithDaemon(daemon, func(d *Daemon) { d.reach(AfterStart) })
}

// InCrashLoop reports whether a daemon of the node has that defect now.
func (n *Node) InCrashLoop(daemon string) bool {
	loop := n.defects.loops[daemon]
	return loop.Lasts(n.Cluster.Loop.Now()) && n.Stacks[daemon] == scenario.Native
}

// reach is called when a process has reached a moment.
func (p *Process) reach(moment CrashMoment) {
	if loop := p.Host.defects.loops[p.Name]; loop.moment == moment && p.Host.InCrashLoop(p.Name) {
		p.doomedAt = cmp.Or(p.doomedAt, p.calls+loop.calls)
	}
}

// dieIfDoomed is called at every call of a process.
func (p *Process) dieIfDoomed() {
	if p.doomedAt == 0 || p.calls < p.doomedAt {
		return
	}
	p.doomedAt = 0
	if p.Host.InCrashLoop(p.Name) {
		p.Crash()
	}
}

// noteEnd is called when the process of a daemon has ended.
func (d *Daemon) noteEnd() {
	crashes := d.Host.defects.crashes
	if d.hasExited {
		delete(crashes, d.Name)
		return
	}
	crashes[d.Name] = append(crashes[d.Name], d.Host.Cluster.Loop.Now())
}

// repeatedCrashes is the number from which the crash record of a real node counts as repeated.
const repeatedCrashes = 3

// crashesSince stands for that record, which package launch keeps. The simulation does not run that package.
func (n *Node) crashesSince(daemon string, age time.Duration) int {
	crashes := n.defects.crashes[daemon]
	older, _ := slices.BinarySearch(crashes, n.Cluster.Loop.Now()-age)
	return len(crashes) - older
}

// crashesRepeatedly is false in scenarios without obstacles, so that their course does not change.
func (d *Daemon) crashesRepeatedly() bool {
	return d.Host.Cluster.HasObstacles && d.Host.crashesSince(d.Name, time.Hour) >= repeatedCrashes
}

// CanRunGuests reports whether the node's LRM can work and open a watchdog.
func (n *Node) CanRunGuests() bool { return !n.LacksMux() && !n.InCrashLoop(NameLRM) }

// CanBeMaster reports the same of its CRM.
func (n *Node) CanBeMaster() bool {
	return !n.LacksMux() && !n.InCrashLoop(NameCRM) && !n.isDisabled(NameCRM)
}

// IsUnfit reports whether the node has any of the defects now.
func (n *Node) IsUnfit() bool { return !n.CanRunGuests() || !n.CanBeMaster() }
