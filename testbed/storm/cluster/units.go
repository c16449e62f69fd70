package cluster

import (
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/scenario"
)

// units is systemd on a node: it starts the daemons, and shuts the machine down.
type units struct {
	n             *Node
	installed     map[string]scenario.Stack // by daemon: of the one that starts next
	stoppedUntil  map[string]time.Duration  // by the administrator
	disabledUntil time.Duration             // a boot before then starts no daemons
	Shutdown      string                    // "reboot" or "shutdown" while the machine shuts down
	shutdownAt    time.Duration             // when that began
	LeftOpen      bool                      // the Perl stack's LRM has exited and left its watchdog open
}

// Unit is a further service of the nodes.
type Unit interface {
	// Boots is called when a node starts its services, and ShutsDown when it begins to stop them.
	Boots(n *Node)
	ShutsDown(n *Node)
}

// startServices starts the daemons when pmxcfs is running, like systemd.
func (u *units) startServices(random func(int64) int64) {
	latest := serviceDelay
	if u.n.Cluster.Scenario.Steady > 0 {
		latest = steadyServiceDelay
	}
	for _, start := range []func(){u.startCRM, u.startLRM} {
		u.n.ifAlive(time.Duration(random(int64(latest))), start)
	}
	if u.n.Cluster.Bystander != nil {
		u.n.ifAlive(time.Duration(random(int64(latest))), u.n.startBystander)
	}
	if unit := u.n.Cluster.DrainUnit; unit != nil {
		unit.Boots(u.n)
	}
}

// startDaemons starts the daemons that do not run.
func (u *units) startDaemons() {
	if u.n.Mux != nil {
		u.startCRM()
		u.startLRM()
	}
}

func (u *units) startCRM() {
	if first := u.n.Cluster.ByName[u.n.Cluster.Scenario.Master]; first != nil && first != u.n && u.n.Cluster.Observer.Status() == nil && u.n.Cluster.Loop.Now() < scenario.QuietStart {
		u.n.ifAlive(time.Second, u.startCRM)
		return
	}
	u.startDaemon(&u.n.CRM, NameCRM, (*Daemon).nativeCRM, (*Daemon).perlCRM, u.crmEnded)
}

func (u *units) startLRM() {
	u.startDaemon(&u.n.LRM, NameLRM, (*Daemon).nativeLRM, (*Daemon).perlLRM, u.lrmEnded)
}

// startDaemon starts a daemon that is not running, like systemd.
func (u *units) startDaemon(slot **Daemon, name string, native, perl func(*Daemon) iterator, ended func(*Daemon)) {
	if *slot != nil || u.Shutdown != "" || u.n.Cluster.Loop.Now() < u.stoppedUntil[name] || u.n.isDisabled(name) {
		return
	}
	if name == NameLRM && u.n.Stacks[name] != u.installed[name] {
		u.n.Workers = newWorkers(u.n) // the results of the other stack are lost
	}
	u.n.Stacks[name] = u.installed[name]
	if name == NameLRM {
		for sid := range u.n.Cluster.ForeignMigration {
			u.n.Cluster.noteParticipants(sid, false, u.n)
		}
	}
	d := &Daemon{roundBegan: u.n.Cluster.Loop.Now()}
	*slot = d
	open := native
	if u.n.Stacks[name] == scenario.Perl {
		open = perl
	}
	d.Process = u.n.Start(name, func(*Process) { d.run(open) })
	d.Closers = append(d.Closers, d.endRecord, d.noteEnd, func() { ended(d) })
}

func (u *units) crmEnded(d *Daemon) {
	u.n.CRM = nil
	u.n.Cluster.Logf(u.n.Name+"/crm", "ended")
	switch {
	case u.Shutdown != "" && u.n.LRM == nil:
		u.halt()
	case !d.Stopping || u.Shutdown == "":
		u.n.ifAlive(restartDelay, u.startCRM)
	}
}

func (u *units) lrmEnded(d *Daemon) {
	u.n.LRM = nil
	u.LeftOpen = u.Shutdown != "" && u.n.Stacks[NameLRM] == scenario.Perl && u.n.Mux.watches(d.Process)
	u.n.Cluster.Logf(u.n.Name+"/lrm", "ended")
	switch {
	case u.Shutdown != "":
		u.stopCRM()
	case d.Stopping || u.n.Stacks[NameLRM] != scenario.Perl: // the unit of the Perl stack has no Restart=
		u.n.ifAlive(restartDelay, u.startLRM)
	}
}

// StopDaemon stops a daemon, and starts it again after d.
func (u *units) StopDaemon(name string, d time.Duration) {
	u.stoppedUntil[name] = u.n.Cluster.Loop.Now() + d
	u.n.WithDaemon(name, (*Daemon).Terminate)
	u.n.ifAlive(d, u.startDaemons)
}

// StopDaemons is "systemctl stop" of both daemons, which stops the CRM when the LRM has ended. They start
// again after d.
func (u *units) StopDaemons(d time.Duration) {
	until := u.n.Cluster.Loop.Now() + d
	stopCRM := func() { u.StopDaemon(NameCRM, max(until-u.n.Cluster.Loop.Now(), 0)) }
	if lrm := u.n.LRM; lrm != nil {
		lrm.Closers = append(lrm.Closers, stopCRM)
	} else {
		stopCRM()
	}
	u.StopDaemon(NameLRM, d)
}

// DisableDaemons is "systemctl disable" of both daemons, and "systemctl enable --now" after d.
func (u *units) DisableDaemons(d time.Duration) {
	u.disabledUntil = u.n.Cluster.Loop.Now() + d
	u.n.Cluster.Loop.After(d, u.startDaemons)
}

// forgetStops is called at a boot, after which only disabled daemons stay stopped.
func (u *units) forgetStops() {
	u.stoppedUntil[NameCRM] = u.disabledUntil
	u.stoppedUntil[NameLRM] = u.disabledUntil
}

// SwitchStack restarts both daemons with a stack, as pve-ha-switch does. That refuses to work
// without quorum, while HA is disarmed, and on a node that is not online.
func (u *units) SwitchStack(to scenario.Stack) {
	status := u.n.StatusView()
	if !u.n.Power || !u.n.Emu.Quorate() || status == nil || status.Disarm != nil || status.NodeStatus[u.n.Name] != ha.NodeOnline {
		return
	}
	for _, name := range []string{NameLRM, NameCRM} {
		u.installed[name] = to
		u.n.WithDaemon(name, (*Daemon).Terminate)
	}
}

// GoDown shuts the node down or reboots it, like systemd: the LRM stops first, then the
// CRM, then the machine.
func (u *units) GoDown(how string) {
	if !u.n.Power || u.Shutdown != "" {
		return
	}
	u.Shutdown = how
	u.shutdownAt = u.n.Cluster.Loop.Now()
	u.n.stopBackup()
	if unit := u.n.Cluster.DrainUnit; unit != nil {
		unit.ShutsDown(u.n)
	}
	if u.n.LRM != nil {
		u.n.LRM.Terminate()
		return
	}
	u.stopCRM()
}

// stopCRM is the second step of a shutdown.
func (u *units) stopCRM() {
	if u.n.CRM == nil {
		u.halt()
		return
	}
	u.n.CRM.Terminate()
	u.n.ifAlive(crmStopTimeout, func() {
		if u.n.CRM != nil {
			u.n.CRM.kill()
		}
	})
}

// halt is the last step of a shutdown.
func (u *units) halt() {
	how := u.Shutdown
	u.n.ifAlive(time.Duration(u.n.Cluster.random("halt", u.n.ID, u.n.Boots).Int64N(int64(powerOffDelay))), func() {
		u.n.closeSeal()
		u.n.SwitchOff(how)
		if how == Reboot || u.n.Cluster.FaultFree {
			u.n.Cluster.Loop.After(time.Second, u.n.restart)
		}
	})
}
