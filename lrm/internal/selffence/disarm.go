package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// disarmCheck decides whether the watchdog may be closed. Every way to close it leads through opens.
//
// The master takes a free lock for the death of a guarded guest. So the watchdog stays open over a guest
// until every master that can follow has a status in which that guest is not guarded.
type disarmCheck struct {
	env     Env
	round   *view.Round
	queue   *queue.Queue
	stopped func(ha.SID) bool

	// managed has the services that a status has had since the watchdog was last closed. One that is gone
	// from the status of this node may still be in that of the others.
	managed map[ha.SID]bool
	leaving []ha.SID // those of them that were gone when the roll was called for them
	// quiesced has the guests that were ended with all that works on them, and write no more, sorted.
	quiesced []ha.SID
	// running has the guests that the last call of opens has found.
	running []ha.SID
	// acknowledged has the guards that the master may have: those written last, and since then in vain.
	acknowledged   []string
	barrierStarted bool // the roll was called after a status that allows it was read

	refusedSince, lastRun ha.Epoch // since when it has refused, and when last
	loggedReason          string   // the reason that the log has
}

// refusalLogDelay is after how many seconds the log tells why the door does not open.
const refusalLogDelay = 30

// observe is called with each status that is read.
func (d *disarmCheck) observe(status *ha.ManagerStatus) {
	for sid := range status.ServiceStatus {
		d.managed[sid] = true
	}
	d.leaving = slices.DeleteFunc(d.leaving, func(sid ha.SID) bool { return status.ServiceStatus[sid] != nil })
}

// run reports whether the watchdog may be closed now: no managed guest has a process here, or other nodes
// are known to have the status that allows it. A guest counts as
// having a process while a worker starts it, and as having none if stopped says so or it is quiet.
func (d *disarmCheck) run() bool {
	status := d.round.Manager
	if d.round.ReadFailed {
		status = nil
	}
	managed := func(sid ha.SID) bool { return d.managed[sid] }
	all := maps.Keys(d.managed)
	if len(d.managed) == 0 { // there has never been a status to tell
		configured, _, err := d.env.Services()
		all = maps.Keys(configured)
		managed = func(sid ha.SID) bool {
			cfg, is := configured[sid]
			return err != nil || is && cfg.State != ha.RequestIgnored
		}
	}
	guests := slices.DeleteFunc(d.round.Processes(managed, all), d.stopped)
	for sid, j := range d.queue.All() {
		if j.Running && j.Command.State == ha.Started {
			guests = append(guests, sid)
		}
	}
	guests = slices.DeleteFunc(guests, func(sid ha.SID) bool {
		_, quiet := slices.BinarySearch(d.quiesced, sid)
		return quiet
	})
	guests = append(guests, d.incoming(status)...)
	d.running = guests
	why := d.evaluate(status, guests)
	switch now := d.env.Monotonic(); {
	case why == "" || now-d.lastRun > refusalLogDelay:
		d.refusedSince, d.loggedReason = now, ""
	case now-d.refusedSince >= refusalLogDelay && why != d.loggedReason:
		d.loggedReason = why
		d.round.Logf(ha.LevelWarning, "", "the watchdog stays open while %s runs here: %s", guests[0], why)
	}
	d.lastRun = d.env.Monotonic()
	return why == ""
}

// incoming returns the guests whose migration to this node has an answer. They may come at any moment, and
// the master then counts on the watchdog.
func (d *disarmCheck) incoming(status *ha.ManagerStatus) (guests []ha.SID) {
	if status == nil || len(d.acknowledged) == 0 {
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

// evaluate returns why the watchdog must stay open over some guests, or "".
func (d *disarmCheck) evaluate(status *ha.ManagerStatus, guests []ha.SID) string {
	asked := d.barrierStarted
	d.barrierStarted = false
	switch {
	case len(guests) == 0:
		return ""
	case status == nil || status.MasterNode == "":
		return "the manager status is missing or cannot be read"
	case slices.ContainsFunc(guests, func(sid ha.SID) bool { return needsWatchdog(status, sid, d.round.Node) }):
		return "the master counts on it"
	case d.hasStray(status, guests):
		return platform.Text("a {guest} may run without its configuration")
	case !asked:
		d.env.RestartBarrier()
	}
	d.barrierStarted = true
	if !d.env.EnsureReplicated() {
		return "too few other nodes are known to have the manager status"
	}
	return ""
}

// hasStray reports whether one of the guests may run where the files do not have it. Other nodes start it
// when this one has been silent for the time to die.
func (d *disarmCheck) hasStray(status *ha.ManagerStatus, guests []ha.SID) bool {
	configured, _, err := d.env.Services()
	return err != nil || slices.ContainsFunc(guests, func(sid ha.SID) bool {
		cfg, is := configured[sid]
		s, here := status.ServiceStatus[sid], d.round.Node
		elsewhere := is && cfg.Node != here || s != nil && s.Node != here
		return elsewhere && !d.round.ManuallyControlled(cfg) && !ha.Presence{State: d.env.RunState(sid)}.Hollow()
	})
}

// reset is called when the watchdog has been closed.
func (d *disarmCheck) reset() {
	d.barrierStarted = false
	if d.round.Manager.MasterNode != "" {
		clear(d.managed)
		d.observe(d.round.Manager)
	}
}

// needsWatchdog reports whether a status counts on the watchdog of a node for a guest that runs there.
func needsWatchdog(status *ha.ManagerStatus, sid ha.SID, node string) bool {
	switch s := status.ServiceStatus[sid]; {
	case s == nil:
		return false
	case s.Node == node && status.Guarded(sid):
		return true
	default:
		return status.Disarm == nil && (s.Node == node || s.Target == node) && s.State.Active()
	}
}
