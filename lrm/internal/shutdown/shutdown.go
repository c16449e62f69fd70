// Package shutdown decides how the LRM ends: by a restart of the daemon, or with its node, by the shutdown
// policy. For a node that goes down it orders the stops of the guests, tries them again, and says what it waits for.
package shutdown

import (
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/order"
	"pveha/lrm/action"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/view"
)

// Env is the part of lrm.Env that a shutdown needs.
type Env interface {
	Monotonic() ha.Epoch
	NodeShutdown() (shutdown, reboot bool, err error)
	ShutdownPolicy() (ha.ShutdownPolicy, error)
}

// Plans has the start order of the guests, see package startorder.
type Plans interface {
	ReadPlan()
	Plan() *order.Plan
}

// Shutdown is how the LRM ends.
type Shutdown struct {
	env    Env
	round  *view.Round
	queue  *queue.Queue
	plans  Plans
	record history.Sink

	requested   bool
	mode        ha.LRMMode    // since the request
	failedStops int           // stops that the LRM ordered itself and that failed
	node        *nodeShutdown // nil unless the node goes down
}

// New returns a shutdown that nobody has requested.
func New(env Env, round *view.Round, queue *queue.Queue, plans Plans, record history.Sink) *Shutdown {
	return &Shutdown{env: env, round: round, queue: queue, plans: plans, record: record}
}

// Requested reports whether the LRM is to end.
func (s *Shutdown) Requested() bool { return s.requested }

// OfNode reports whether it ends because the node goes down.
func (s *Shutdown) OfNode() bool { return s.node != nil }

// Failed reports whether a stop has failed for good, so that its guest may still run.
func (s *Shutdown) Failed() bool { return s.failedStops > 0 }

// Mode returns the mode of the LRM. That is the one that the master asks for until the LRM is to end. From
// then on it tells the master how.
func (s *Shutdown) Mode() ha.LRMMode {
	if s.requested {
		return s.mode
	}
	return s.round.Mode
}

// Begin decides how the LRM ends, and reports whether the master has to be told. It is called again if the
// stack was disarmed then, and is armed before the LRM has ended.
func (s *Shutdown) Begin() (tell bool) {
	if !s.requested {
		s.requested, s.failedStops = true, 0
	}
	s.mode = s.round.Mode
	if s.mode == ha.ModeDisarm {
		s.beginDisarmed()
		return false
	}
	s.beginArmed()
	return true
}

// beginDisarmed makes the LRM end while the stack is disarmed. It has no lock and no
// watchdog, or is about to release them. It does not announce a restart. That would only
// make the next LRM wait for the master to freeze services that are frozen already.
func (s *Shutdown) beginDisarmed() {
	s.round.Logf(ha.LevelInfo, "", "got shutdown request while HA stack is disarmed - safely exiting")
	if !s.round.HasFrozen() {
		return
	}
	if shutdown, reboot := s.nodeShutdown(); shutdown {
		s.beginNodeShutdown(reboot)
		s.round.Logf(ha.LevelInfo, "", "the node goes down, stopping frozen services first")
		s.queueStops()
	}
}

func (s *Shutdown) beginArmed() {
	shutdown, reboot := s.nodeShutdown()
	policy := s.shutdownPolicy()
	if shutdown {
		s.round.Logf(ha.LevelInfo, "", "got shutdown request with shutdown policy '%s'", policy)
		s.record.Record(history.Event{Kind: history.KindShutdown, Shutdown: &history.Shutdown{Reboot: reboot, Policy: policy}})
	}
	plan := s.shutdownMode(policy, reboot)
	if shutdown {
		s.beginNodeShutdown(reboot)
	}
	if shutdown && plan != ha.ModeMaintenance {
		// The services must stop before the node does, whatever the master does with them.
		s.queueStops()
	}
	switch {
	case shutdown:
		s.announceShutdown(policy, plan)
	case s.mode == ha.ModeMaintenance:
		s.round.Logf(ha.LevelInfo, "", "Restarting LRM in maintenance mode may be delayed until all services are moved")
	default:
		s.round.Logf(ha.LevelInfo, "", "restart LRM, freeze all services")
		s.mode = ha.ModeRestart
	}
}

func (s *Shutdown) nodeShutdown() (shutdown, reboot bool) {
	shutdown, reboot, err := s.env.NodeShutdown()
	if err != nil {
		// A restart freezes the services, which is safe in both cases.
		s.round.Logf(ha.LevelErr, "", "unable to find out whether the node shuts down, assuming a restart of the daemon: %v", err)
		return false, false
	}
	return shutdown, reboot
}

func (s *Shutdown) shutdownPolicy() ha.ShutdownPolicy {
	policy, err := s.env.ShutdownPolicy()
	if err != nil {
		s.round.Logf(ha.LevelErr, "", "unable to get HA settings from datacenter.cfg - %v", err)
		return ha.PolicyConditional
	}
	return policy
}

// shutdownMode returns the mode of the LRM while the node goes down.
func (s *Shutdown) shutdownMode(policy ha.ShutdownPolicy, reboot bool) ha.LRMMode {
	switch policy {
	case ha.PolicyFreeze:
		return ha.ModeRestart
	case ha.PolicyFailover:
		return ha.ModeShutdown
	case ha.PolicyMigrate:
		return ha.ModeMaintenance
	case ha.PolicyConditional:
	default:
		s.round.Logf(ha.LevelErr, "", "unknown shutdown policy '%s', fall back to conditional", policy)
	}
	if reboot {
		return ha.ModeRestart
	}
	return ha.ModeShutdown
}

// queueStops queues a stop of every service of this node.
func (s *Shutdown) queueStops() {
	for sid, entry := range s.round.Services {
		if entry.Node == s.round.Node {
			s.queue.Stop(sid)
		}
	}
}

// StopArrived queues a stop of every guest that has been moved here since the node began to
// go down. It reports whether there are any.
func (s *Shutdown) StopArrived() bool {
	suspects := s.round.Guests(true)
	guests := s.round.Processes(func(sid ha.SID) bool {
		return slices.Contains(suspects, sid) && (s.round.IsRunning(sid) || !s.HasStopped(sid))
	}, slices.Values(suspects))
	for _, sid := range guests {
		s.queue.Add(action.OwnStop(sid))
	}
	return len(guests) > 0
}

func (s *Shutdown) announceShutdown(policy ha.ShutdownPolicy, plan ha.LRMMode) {
	what, manual := s.node.name(), s.mode == ha.ModeMaintenance
	var text string
	switch {
	case manual && plan == ha.ModeMaintenance:
		text = what + " LRM, ignore maintenance policy, already in maintenance mode"
	case manual:
		text = fmt.Sprintf("%s LRM, ignore %s policy as manual maintenance mode is enabled", what, policy)
	case plan == ha.ModeMaintenance:
		text = what + " LRM, doing maintenance, removing this node from active list"
	case plan == ha.ModeRestart:
		text = what + " LRM, stop and freeze all services"
	default:
		text = "shutdown LRM, stop all services"
	}
	s.round.Logf(ha.LevelInfo, "", "%s", text)
	if !manual {
		s.mode = plan
	}
}
