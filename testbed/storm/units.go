package storm

import (
	"time"

	"pveha/internal/ha"
)

// units is systemd on a node: it starts the daemons, and shuts the machine down.
type units struct {
	n            *node
	installed    map[string]Stack         // by daemon: of the one that starts next
	stoppedUntil map[string]time.Duration // by the administrator
	shutdown     string                   // "reboot" or "shutdown" while the machine shuts down
	leftOpen     bool                     // the Perl stack's LRM has exited and left its watchdog open
}

// startServices starts the daemons when pmxcfs is running, like systemd.
func (u *units) startServices(random func(int64) int64) {
	latest := serviceDelay
	if u.n.c.history.Steady > 0 {
		latest = steadyServiceDelay
	}
	for _, start := range []func(){u.startCRM, u.startLRM} {
		u.n.ifAlive(time.Duration(random(int64(latest))), start)
	}
	if u.n.c.bystander != nil {
		u.n.ifAlive(time.Duration(random(int64(latest))), u.n.startBystander)
	}
}

// startDaemons starts the daemons that do not run.
func (u *units) startDaemons() {
	if u.n.mux != nil {
		u.startCRM()
		u.startLRM()
	}
}

func (u *units) startCRM() {
	if first := u.n.c.byName[u.n.c.history.Master]; first != nil && first != u.n && u.n.c.observer.Status() == nil && u.n.c.loop.Now() < quietStart {
		u.n.ifAlive(time.Second, u.startCRM)
		return
	}
	u.startDaemon(&u.n.crm, nameCRM, (*daemon).nativeCRM, (*daemon).perlCRM, u.crmEnded)
}

func (u *units) startLRM() {
	u.startDaemon(&u.n.lrm, nameLRM, (*daemon).nativeLRM, (*daemon).perlLRM, u.lrmEnded)
}

// startDaemon starts a daemon that is not running, like systemd.
func (u *units) startDaemon(slot **daemon, name string, native, perl func(*daemon) iterator, ended func(*daemon)) {
	if *slot != nil || u.shutdown != "" || u.n.c.loop.Now() < u.stoppedUntil[name] {
		return
	}
	if name == nameLRM && u.n.stacks[name] != u.installed[name] {
		u.n.orders = newOrders(u.n) // the results of the other stack are lost
	}
	u.n.stacks[name] = u.installed[name]
	if name == nameLRM {
		for sid := range u.n.c.othersHadPart {
			u.n.c.notePart(sid, false, u.n)
		}
	}
	d := &daemon{}
	*slot = d
	open := native
	if u.n.stacks[name] == Perl {
		open = perl
	}
	d.process = u.n.start(name, func(*process) { d.run(open) })
	d.closers = append(d.closers, d.endRecord, func() { ended(d) })
}

func (u *units) crmEnded(d *daemon) {
	u.n.crm = nil
	u.n.c.note(u.n.name+"/crm", "ended")
	switch {
	case u.shutdown != "" && u.n.lrm == nil:
		u.halt()
	case !d.stopping || u.shutdown == "":
		u.n.ifAlive(restartDelay, u.startCRM)
	}
}

func (u *units) lrmEnded(d *daemon) {
	u.n.lrm = nil
	u.leftOpen = u.shutdown != "" && u.n.stacks[nameLRM] == Perl && u.n.mux.watches(d.process)
	u.n.c.note(u.n.name+"/lrm", "ended")
	switch {
	case u.shutdown != "":
		u.stopCRM()
	case d.stopping || u.n.stacks[nameLRM] != Perl: // the unit of the Perl stack has no Restart=
		u.n.ifAlive(restartDelay, u.startLRM)
	}
}

// stopDaemon stops a daemon, and starts it again after d.
func (u *units) stopDaemon(name string, d time.Duration) {
	u.stoppedUntil[name] = u.n.c.loop.Now() + d
	u.n.withDaemon(name, (*daemon).terminate)
	u.n.ifAlive(d, u.startDaemons)
}

// stopDaemons is "systemctl stop" of both daemons, which stops the CRM when the LRM has ended. They start
// again after d.
func (u *units) stopDaemons(d time.Duration) {
	until := u.n.c.loop.Now() + d
	stopCRM := func() { u.stopDaemon(nameCRM, max(until-u.n.c.loop.Now(), 0)) }
	if lrm := u.n.lrm; lrm != nil {
		lrm.closers = append(lrm.closers, stopCRM)
	} else {
		stopCRM()
	}
	u.stopDaemon(nameLRM, d)
}

// switchStack restarts both daemons with a stack, as pve-ha-switch does. That refuses to work
// without quorum, while HA is disarmed, and on a node that is not online.
func (u *units) switchStack(to Stack) {
	status := u.n.view()
	if !u.n.power || !u.n.emu.Quorate() || status == nil || status.Disarm != nil || status.NodeStatus[u.n.name] != ha.NodeOnline {
		return
	}
	for _, name := range []string{nameLRM, nameCRM} {
		u.installed[name] = to
		u.n.withDaemon(name, (*daemon).terminate)
	}
}

// goDown shuts the node down or reboots it, like systemd: the LRM stops first, then the
// CRM, then the machine.
func (u *units) goDown(how string) {
	if !u.n.power || u.shutdown != "" {
		return
	}
	u.shutdown = how
	u.n.stopBackup()
	if u.n.lrm != nil {
		u.n.lrm.terminate()
		return
	}
	u.stopCRM()
}

// stopCRM is the second step of a shutdown.
func (u *units) stopCRM() {
	if u.n.crm == nil {
		u.halt()
		return
	}
	u.n.crm.terminate()
	u.n.ifAlive(crmStopTimeout, func() {
		if u.n.crm != nil {
			u.n.crm.kill()
		}
	})
}

// halt is the last step of a shutdown.
func (u *units) halt() {
	how := u.shutdown
	u.n.ifAlive(time.Duration(u.n.c.dice("halt", u.n.id, u.n.boots).Int64N(int64(powerOffDelay))), func() {
		u.n.switchOff(how)
		if how == reboot || u.n.c.isCalm {
			u.n.c.loop.After(time.Second, u.n.switchOn)
		}
	})
}
