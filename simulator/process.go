package simulator

import (
	"pveha/crm"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// process is a daemon or a worker on a node, with its clock and its log. The clock stands still while it
// works; the time that the work would take is only added up.
type process struct {
	hw     *hardware
	dc     *datacenter
	node   *node
	daemon string // daemonCRM or daemonLRM
	now    ha.Epoch
	spent  int64 // seconds that the current round would have taken

	woken bool     // see [FileDaemons]
	ran   ha.Epoch // when its last round began
}

// sync sets the clock of the daemon to that of the cluster.
func (p *process) sync() {
	p.spent = 0
	p.now = max(p.now, p.hw.now)
}

// Now returns the start time of the round. If there are workers, time advances during a
// round of the LRM, because the workers continue.
func (p *process) Now() ha.Epoch {
	if p.dc.maxWorkers > 0 && p.daemon == daemonLRM {
		return p.now.Add(ha.Seconds(p.spent))
	}
	return p.now
}

// Monotonic is the same as Now, because the clock of the simulation is never set.
func (p *process) Monotonic() ha.Instant { return ha.Instant(p.Now()) }

// Sleep makes the round longer.
func (p *process) Sleep(seconds int64) { p.spent += seconds }

// SleepUntil makes the round last at least until t. There are no events meanwhile. Where
// events wake the daemons, the LRM does not wait: the end of a worker begins its next round.
func (p *process) SleepUntil(t ha.Instant) (woken bool) {
	if p.hw.byEvents && p.daemon == daemonLRM {
		return true
	}
	if now := int64(p.now) + p.spent; now < int64(t) {
		p.spent += int64(t) - now
	}
	return false
}

// Log writes to the log of the simulation.
func (p *process) Log(entry ha.Entry) {
	p.logAs(string(entry.Level), entry.Text)
}

func (p *process) info(text string) { p.Log(ha.Entry{Level: ha.LevelInfo, Text: text}) }

// Notify logs the subject of the message.
func (p *process) Notify(n nodestate.FenceNotification) {
	p.logAs("email", n.Prefix+": "+n.Subject)
}

// Announce logs the subject of the notice.
func (p *process) Announce(n crm.Notice) { p.logAs("email", n.Subject) }

// Alert logs the subject of the notification.
func (p *process) Alert(subject, _ string) { p.logAs("email", subject) }

// AlertFencing is the same.
func (p *process) AlertFencing(subject, text string) { p.Alert(subject, text) }

// NodeName returns the name of the node.
func (p *process) NodeName() string { return p.node.name }

// NodeShutdown reports whether a command is shutting the node down.
func (p *process) NodeShutdown() (shutdown, reboot bool, err error) {
	shutdown = p.node.shutdown == string(VerbShutdown)
	reboot = p.node.shutdown == string(VerbReboot)
	return shutdown || reboot, reboot, nil
}

// Conditions implements [lrm.HealthProber]. The links and storages of a simulated node are not monitored.
func (*process) Conditions() ha.Conditions { return ha.Conditions{} }

// Bridges implements [lrm.HealthProber]. Those of a simulated node are not known.
func (*process) Bridges() []string { return nil }
