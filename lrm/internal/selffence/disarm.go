package selffence

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// disarmCheck decides whether the watchdog may be closed.
//
// A master that obtains the agent lock concludes that all watchdog-protected guests of this node have stopped, and
// starts them elsewhere. The watchdog must therefore stay open while a guest runs here that any present or future
// master may consider protected.
//
// It is not enough that the local manager status releases the guest, for example by freezing it. That write may
// have reached only a minority of the nodes, and the others could elect a master that has never seen it. So the
// check also requires the sync barrier to confirm that every possible quorum has this status.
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
	// running holds the guests that the last call of run found.
	running []ha.SID
	// acknowledged holds the UIDs of protected commands that the master may have read: those of the last successful
	// status write, and of all failed writes since then.
	acknowledged   []string
	barrierStarted bool // a barrier was started after reading a status that allows the close

	refusedSince, lastRun ha.Instant // the start of the current series of refusals, and the last call of run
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
	if slices.ContainsFunc(d.running, func(sid ha.SID) bool { return needsWatchdog(status, sid, d.round.Node) }) {
		d.barrierStarted = false // it does not cover a later status that releases them again
	}
}

// run performs the check and reports whether the watchdog may be closed now. That is the case if no managed guest
// has a process here, or if a replicated manager status releases all that have one. It may start a sync barrier, in
// which case a later call can succeed.
//
// A guest that a worker is starting or that a migration is bringing counts as having a process. A guest that was
// stopped for a node shutdown or was quiesced does not.
func (d *disarmCheck) run() bool {
	status := d.round.Manager
	if d.round.ReadFailed {
		status = nil
	}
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
	guests = append(guests, d.incoming(status)...)
	d.running = guests
	why := d.evaluate(status, guests)
	switch now := d.env.Monotonic(); {
	case why == "" || now.Sub(d.lastRun) > refusalLogDelay:
		d.refusedSince, d.loggedReason = now, ""
	case now.Sub(d.refusedSince) >= refusalLogDelay && why != d.loggedReason:
		d.loggedReason = why
		d.round.Logf(ha.LevelWarning, "", "the watchdog stays open while %s runs here: %s", guests[0], why)
	}
	d.lastRun = d.env.Monotonic()
	return why == ""
}

// incoming returns the guests whose migration to this node the LRM has acknowledged. They may arrive at any moment,
// and the master then relies on the watchdog.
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

// evaluate returns why the watchdog must stay open while the given guests run, or "" if it need not.
//
// Once the status releases all of them, it starts a sync barrier and polls it. Any other refusal discards that
// barrier, because a barrier only covers what was read before it started.
func (d *disarmCheck) evaluate(status *ha.ManagerStatus, guests []ha.SID) string {
	started := d.barrierStarted
	d.barrierStarted = false
	switch {
	case len(guests) == 0:
		return ""
	case status == nil || status.MasterNode == "":
		return "the manager status is missing or cannot be read"
	case slices.ContainsFunc(guests, func(sid ha.SID) bool { return needsWatchdog(status, sid, d.round.Node) }):
		return "the master relies on the watchdog"
	case d.hasStray(status, guests):
		return platform.Text("a {guest} may run without its configuration")
	case !started:
		d.env.RestartBarrier()
	}
	d.barrierStarted = true
	if !d.env.EnsureReplicated() {
		return "too few other nodes are known to have the manager status"
	}
	return ""
}

// hasStray reports whether one of the guests may be running here although the cluster files place it elsewhere.
// Such a guest needs the watchdog: other nodes start it once this node has been silent for the self-fencing
// timeout.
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

// needsWatchdog reports whether a manager status relies on the watchdog of node for a guest that runs there.
func needsWatchdog(status *ha.ManagerStatus, sid ha.SID, node string) bool {
	switch s := status.ServiceStatus[sid]; {
	case s == nil:
		return false
	case s.Node == node && status.IsProtected(sid):
		return true
	case status.Disarm != nil:
		return false
	default: // a master that keeps no flags relies on it for every active service
		concernsNode := s.Node == node || s.Target == node
		return concernsNode && s.State.Active()
	}
}
