// Package shutdown applies the shutdown policy. It distinguishes a restart of the daemon from a shutdown of the
// node, and chooses the mode that the LRM publishes. During a node shutdown it queues and retries the stops of the
// guests, and logs what it is waiting for. The state machine in package lrm decides when the daemon exits.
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
	Monotonic() ha.Instant
	Online() (map[string]bool, error)
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	NodeShutdown() (shutdown, reboot bool, err error)
	ShutdownPolicy() (ha.ShutdownPolicy, error)
}

// Plans provides the start order of the guests, see package startorder.
type Plans interface {
	ReadPlan()
	Plan() *order.Plan
}

// Shutdown tracks a request for the LRM to exit.
type Shutdown struct {
	env    Env
	round  *view.Round
	queue  *queue.Queue
	plans  Plans
	record history.Sink

	requested   bool
	mode        ha.LRMMode    // valid once requested is set
	failedStops int           // the LRM's own stops that have failed permanently
	node        *nodeShutdown // nil unless the node goes down
}

// New returns the state of an LRM that has not been asked to exit.
func New(env Env, round *view.Round, queue *queue.Queue, plans Plans, record history.Sink) *Shutdown {
	return &Shutdown{env: env, round: round, queue: queue, plans: plans, record: record}
}

// Requested reports whether the LRM has been asked to exit.
func (s *Shutdown) Requested() bool { return s.requested }

// OfNode reports whether the LRM is exiting because the node is going down.
func (s *Shutdown) OfNode() bool { return s.node != nil }

// Failed reports whether a stop has failed for good, so that its guest may still run.
func (s *Shutdown) Failed() bool { return s.failedStops > 0 }

// Mode returns the mode of the LRM. Until an exit is requested, that is the mode that the master asks for.
// Afterwards it shows the master what to do with the services.
func (s *Shutdown) Mode() ha.LRMMode {
	if s.requested {
		return s.mode
	}
	return s.round.Mode
}

// Begin chooses the mode in which the LRM exits, and reports whether the status must be published. It is called
// again if HA is armed, a maintenance ends, or the node begins to go down, before the LRM has exited.
func (s *Shutdown) Begin() (publish bool) {
	if !s.requested {
		s.requested, s.failedStops = true, 0
	}
	mayBeFrozen := s.mode == ha.ModeRestart
	s.mode = s.round.Mode
	if s.mode == ha.ModeDisarm {
		s.beginDisarmed()
		return false
	}
	s.beginArmed()
	if mayBeFrozen && s.OfNode() && !s.StopsGuests() { // no master moves a frozen service
		s.round.Logf(ha.LevelInfo, "", "the LRM was already restarting, stopping all services here")
		s.stopAll()
	}
	return true
}

// WithdrawRestart returns to the mode that the master asks for, until Begin is called again. It keeps the chosen mode,
// from which Begin learns that the services may still be frozen.
func (s *Shutdown) WithdrawRestart() { s.requested = false }

// NodeBeganShutdown reports whether the node has begun to go down since only the daemon was asked to exit. systemd then
// replaces the pending restart job with a stop job, and sends no second signal to a unit that is already stopping.
func (s *Shutdown) NodeBeganShutdown() bool {
	if !s.requested || s.OfNode() {
		return false
	}
	shutdown, _, err := s.env.NodeShutdown()
	return err == nil && shutdown
}

// MaintenanceHasEnded reports whether a restart of the daemon still waits for the services to leave, although they may now stay.
func (s *Shutdown) MaintenanceHasEnded() bool {
	waitsForMoves := s.requested && !s.OfNode() && s.mode == ha.ModeMaintenance
	return waitsForMoves && s.round.Mode == ha.ModeActive
}

// beginDisarmed prepares an exit while HA is disarmed. The LRM has no lock and no watchdog, or is about to release
// them. It does not announce a restart, which would only make the next LRM wait for the master to freeze services
// that are already frozen.
func (s *Shutdown) beginDisarmed() {
	s.round.Logf(ha.LevelInfo, "", "got shutdown request while HA stack is disarmed - safely exiting")
	shutdown, reboot := s.nodeShutdown()
	if !shutdown {
		return
	}
	s.beginNodeShutdown(reboot)
	if s.round.HasFrozen() {
		s.round.Logf(ha.LevelInfo, "", "the node goes down, stopping frozen services first")
		s.node.releasesFrozen = s.shutdownMode(s.shutdownPolicy(), reboot) != ha.ModeRestart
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
	for sid, entry := range s.round.LocalServices {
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
		if !slices.Contains(suspects, sid) {
			return false
		}
		return s.round.IsRunning(sid) || !s.HasStopped(sid)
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
