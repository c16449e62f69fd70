package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/safety"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// disarmCheck is what the LRM remembers in order to answer the questions of [safety.PermitLRMClose].
type disarmCheck struct {
	env     Env
	round   *view.Round
	queue   *queue.Queue
	stopped func(ha.SID) bool

	// managed holds every service that has appeared in a manager status since the watchdog was last closed. A
	// service that is gone from the local replica may still be in the replicas of other nodes.
	managed  map[ha.SID]bool
	observed *ha.ManagerStatus // the last status whose services were added to managed
	leaving  []ha.SID          // managed services that had left the status when ForgetUnmanaged started its barrier
	// quiesced holds the guests that are confirmed to have stopped, with all their tasks and writes. It is sorted.
	quiesced    []ha.SID
	isQuiescing bool // the close is that after such a stop
	// running holds the guests that the last check found.
	running []ha.SID
	// acknowledged holds the UIDs of protected commands that the master may have read: those of the last successful
	// status write, and of all failed writes since then.
	acknowledged   []string
	barrierStarted bool // a barrier was started after reading a status that allows the close

	refusedSince, lastRun ha.Instant // the start of the current series of refusals, and the last check
	loggedReason          string     // the last reason for a refusal that was logged
}

// refusalLogDelay is how many seconds the check must keep refusing before the reason is logged.
const refusalLogDelay = 30

// observe records the services of a manager status. It must see every status that the LRM reads.
func (d *disarmCheck) observe(status *ha.ManagerStatus) {
	if status == d.observed {
		return
	}
	d.observed = status
	for sid := range status.ServiceStatus {
		d.managed[sid] = true
	}
	d.leaving = slices.DeleteFunc(d.leaving, func(sid ha.SID) bool { return status.ServiceStatus[sid] != nil })
	if slices.ContainsFunc(d.running, func(sid ha.SID) bool { return safety.ReliesOnWatchdog(status, sid, d.round.Node) }) {
		d.barrierStarted = false // it does not cover a later status that releases them again
	}
}

// permitClose asks whether the watchdog may be closed now. It may start a sync barrier, in which case a later call can
// succeed. A watchdog that is closed already needs no permit.
func (p *Lock) permitClose() (permit safety.ClosePermit, mayClose bool) {
	if !p.lease.Armed() {
		return permit, true
	}
	facts := &closeFacts{lock: p}
	permit, refusal := safety.PermitLRMClose(p.round.Node, facts)
	if refusal != safety.GuestsUnknown {
		p.disarm.barrierStarted = facts.usesBarrier // a barrier only covers what was read before it started
		p.disarm.logRefusal(refusalText(refusal))
	}
	if refusal == safety.PeerRelies {
		p.logHold()
	}
	return permit, refusal == safety.MayClose
}

// closeFacts implements [safety.CloseFacts] for one check.
type closeFacts struct {
	lock        *Lock
	usesBarrier bool // the manager status releases all guests, so the check has got as far as the barrier
}

func (f *closeFacts) Guests() (guests []ha.SID, known bool) {
	if !f.lock.inheritanceAllowsClose() {
		return nil, false
	}
	f.lock.disarm.running = f.lock.disarm.findGuests()
	return f.lock.disarm.running, true
}

func (f *closeFacts) Status() *ha.ManagerStatus { return f.lock.disarm.status() }

func (f *closeFacts) HasStray(guests []ha.SID) bool {
	return f.lock.disarm.hasStray(f.Status(), guests)
}

func (f *closeFacts) IsReplicated() bool {
	d := &f.lock.disarm
	if !d.barrierStarted {
		d.env.RestartBarrier()
	}
	f.usesBarrier = true
	return d.env.EnsureReplicated()
}

func (f *closeFacts) IsHeld() bool { return f.lock.IsHeld() }

// status returns the manager status, or nil if the last read has failed.
func (d *disarmCheck) status() *ha.ManagerStatus {
	if d.round.ReadFailed {
		return nil
	}
	return d.round.Manager
}

// findGuests returns the managed guests that have a process here.
//
// A guest that a worker is starting or that a migration is bringing counts as having a process. A guest that was
// stopped for a node shutdown or was quiesced does not.
func (d *disarmCheck) findGuests() []ha.SID {
	managed := func(sid ha.SID) bool { return d.managed[sid] }
	all := maps.Keys(d.managed)
	if len(d.managed) == 0 { // no status has listed a service, so fall back on the configuration
		configured, _, err := d.env.Services()
		all = maps.Keys(configured)
		managed = func(sid ha.SID) bool {
			cfg, is := configured[sid]
			underHA := is && cfg.State != ha.RequestIgnored
			return err != nil || underHA
		}
	}
	guests := slices.DeleteFunc(d.round.Processes(managed, all), d.stopped)
	for sid, j := range d.queue.All() {
		if j.Running && j.Command.State == ha.Started {
			guests = append(guests, sid)
		}
	}
	guests = slices.DeleteFunc(guests, func(sid ha.SID) bool {
		_, quiesced := slices.BinarySearch(d.quiesced, sid)
		return quiesced
	})
	return append(guests, d.incoming(d.round.Manager)...) // a failed read withdraws no acknowledgement
}

// refusalText returns why a running guest keeps the watchdog open, or "" if the refusal is not about a guest.
func refusalText(refusal safety.CloseRefusal) string {
	switch refusal {
	case safety.StatusUnknown:
		return "the manager status is missing or cannot be read"
	case safety.MasterRelies:
		return "the master relies on the watchdog"
	case safety.StrayMayRun:
		return platform.Text("a {guest} may run without its configuration")
	case safety.NotReplicated:
		return "too few other nodes are known to have the manager status"
	case safety.MayClose, safety.GuestsUnknown, safety.PeerRelies:
	}
	return ""
}

// logRefusal is called after each check, and logs a reason that has lasted for refusalLogDelay.
func (d *disarmCheck) logRefusal(why string) {
	switch now := d.env.Monotonic(); {
	case why == "" || now.Sub(d.lastRun) > refusalLogDelay:
		d.refusedSince, d.loggedReason = now, ""
	case now.Sub(d.refusedSince) >= refusalLogDelay && why != d.loggedReason:
		d.loggedReason = why
		d.round.Logf(ha.LevelWarning, "", "the watchdog stays open while %s runs here: %s", d.running[0], why)
	}
	d.lastRun = d.env.Monotonic()
}

// incoming returns the guests whose migration to this node the LRM has acknowledged. They may arrive at any moment,
// and the master then relies on the watchdog.
func (d *disarmCheck) incoming(status *ha.ManagerStatus) (guests []ha.SID) {
	if len(d.acknowledged) == 0 {
		return nil
	}
	for sid, s := range status.ServiceStatus {
		if s.ArrivesAt(d.round.Node) && slices.Contains(d.acknowledged, s.UID) {
			guests = append(guests, sid)
		}
	}
	slices.Sort(guests)
	return guests
}

// hasStray reports whether one of the guests may be running here although the cluster files place it elsewhere.
func (d *disarmCheck) hasStray(status *ha.ManagerStatus, guests []ha.SID) bool {
	configured, _, err := d.env.Services()
	return err != nil || slices.ContainsFunc(guests, func(sid ha.SID) bool {
		cfg, is := configured[sid]
		s, here := status.ServiceStatus[sid], d.round.Node
		configuredElsewhere := is && cfg.Node != here
		assignedElsewhere := s != nil && s.Node != here
		elsewhere := configuredElsewhere || assignedElsewhere
		return elsewhere && !d.round.ManuallyControlled(cfg) && !ha.Presence{State: d.env.RunState(sid)}.HoldsNoGuest()
	})
}

// reset is called when the watchdog is closed. From then on only the services of the current status count as
// managed, unless an absent peer may still have an older one.
func (d *disarmCheck) reset(peerIsBehind bool) {
	d.barrierStarted = false
	if d.round.Manager.MasterNode != "" && !peerIsBehind {
		clear(d.managed)
		d.observed = nil
		d.observe(d.round.Manager)
	}
}
