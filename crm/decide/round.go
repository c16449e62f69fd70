package decide

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pveha/crm/internal/capacity"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/safety"
)

// round is the status while a round works on it.
type round struct {
	in     *Inputs
	reader Reader
	output

	status   *ha.ManagerStatus
	services map[ha.SID]*ha.ServiceStatus // of status
	states   nodestate.States             // of status
	memory   Memory
	progress progress

	unconfirmed map[ha.SID]bool // services whose fencing only the administrator can confirm
	unknown     bool            // see [Plan.Unknown]
	budget      *capacity.Budget
	placer      *placement.Placer
	outage      clusterOutage
	setbacks    []string // sentences for the notification about evacuations that have not taken place
}

// Round decides. An error is a bug, after which the plan has what was decided until then, and fences no node.
func Round(in *Inputs, reader Reader) (*Plan, error) {
	r := newRound(in, reader)
	err := r.run()
	r.announceSetbacks()
	if err != nil {
		r.requests = nil
	}
	if r.placer != nil {
		r.status.Imbalance = new(r.placer.Usage.Imbalance())
	}
	return &Plan{
		Status:    r.status,
		Memory:    r.memory,
		Effects:   r.effects,
		Fencing:   r.requests,
		Waits:     r.waits,
		Unknown:   r.unknown,
		commands:  r.commands,
		fallbacks: r.fallbacks,
		progress:  r.progress,
	}, err
}

func newRound(in *Inputs, reader Reader) *round {
	r := &round{in: in, reader: reader, status: in.Status.Clone(), memory: in.Memory}
	if r.status.ServiceStatus == nil {
		r.status.ServiceStatus = map[ha.SID]*ha.ServiceStatus{}
	}
	if r.status.NodeStatus == nil {
		r.status.NodeStatus = map[string]ha.NodeState{}
	}
	r.services, r.states = r.status.ServiceStatus, r.status.NodeStatus
	r.memory.HoldReasons, r.memory.Recovered = maps.Clone(in.Memory.HoldReasons), nil
	if in.Extra || in.followUp != nil {
		r.memory.Recovered = maps.Clone(in.Memory.Recovered)
	}
	if len(r.memory.sids) != len(r.services) {
		r.sort()
	}
	r.budget = capacity.NewBudget(r.status, cmp.Or(in.StatusSize, ha.MaxStatusSize))
	r.outage.round = r
	return r
}

// run has the phases of a round.
func (r *round) run() error {
	if r.in.followUp != nil {
		return r.runFollowUp(r.in.followUp)
	}
	safety.AdoptProtection(r.status, r.in.Nodes)
	r.adoptUnstarted()
	r.renewInheritedReassignments()
	r.expireFenceRecords()
	r.endMaintenanceOfGoneNodes()
	if r.status.Disarm == nil {
		if err := r.syncServices(); err != nil {
			return err
		}
	}
	withdrawn := r.withdrawFencings()
	r.preparePlacement()
	if err := r.resumeServices(withdrawn); err != nil {
		return err
	}
	r.takeCommands()
	if err := r.outage.step(); err != nil {
		return err
	}
	safety.UpdateProtection(r.status, r.in.Nodes)
	safety.RevokeProtection(r.status, r.in.Unprotected)

	switch disarm := r.status.Disarm; {
	case disarm == nil:
		if err := r.evacuate(); err != nil {
			return err
		}
		r.balance()
		r.progress.open = r.sids()
	case disarm.Mode == ha.DisarmFreeze || disarm.Mode == ha.DisarmIgnore:
		busy, err := r.disarm()
		if err != nil {
			return err
		}
		r.progress.open = busy
	default:
		r.logRepeated(ha.LevelErr, "", "unknown disarm-mode '%s', ignoring", disarm.Mode)
		r.unknown = true
		return nil
	}
	if r.status.Disarm == nil || r.progress.open != nil {
		r.memory.Disarmed = false
		if err := r.settle(everyService); err != nil {
			return err
		}
	}
	if err := r.evenOut(); err != nil {
		return err
	}
	r.reportWaiting()
	return nil
}

// maxPasses is far more than any service needs to go through its lifecycle.
const maxPasses = 100

func everyService(*service) bool { return true }

// settle steps the open services until nothing changes any more, because a service may go through several states
// in one round. The first pass steps only the selected ones. The limit ends a round in which a bug makes a service
// change for ever.
func (r *round) settle(selected func(*service) bool) error {
	for r.progress.passes < maxPasses {
		stepped, err := r.stepServices(selected)
		if err != nil {
			return err
		}
		fenced, err := r.fenceNodes()
		if err != nil {
			return err
		}
		if !stepped && !fenced {
			return nil
		}
		r.progress.passes++
		selected = everyService
	}
	r.log(ha.LevelErr, "", "services do not come to rest, going on in the next round")
	return nil
}

// stepServices is one pass over the open services. It reports whether one has changed its state.
func (r *round) stepServices(selected func(*service) bool) (changed bool, err error) {
	var open []ha.SID
	var s service // reused, to save allocations
	for _, sid := range r.progress.open {
		s = r.serviceOf(sid)
		before := s.State
		if selected(&s) {
			if err := s.advance(); err != nil {
				return changed, err
			}
		}
		if s.State != before {
			changed = true
		}
		if !s.settled {
			open = append(open, sid)
		}
	}
	r.progress.open = open
	return changed, nil
}

// sids returns the IDs of all managed services, sorted. Callers must not change the list.
func (r *round) sids() []ha.SID { return r.memory.sids }

func (r *round) sort() { r.memory.sids = slices.Sorted(maps.Keys(r.services)) }

// config returns the configuration of a managed service, and whether it has one.
func (r *round) config(sid ha.SID) (ha.ServiceConfig, bool) {
	config, configured := r.in.Services[sid]
	if !configured {
		return r.in.Config(sid, r.services[sid])
	}
	config.Node = cmp.Or(r.progress.stolen[sid], config.Node)
	return config, true
}

func (r *round) wantedStarted(sid ha.SID) bool { return r.in.Services[sid].State == ha.RequestStarted }

// isMember reports whether a node is in the quorate partition, whatever its state is.
func (r *round) isMember(node string) bool { return r.in.Nodes.Members[node].Online }

func (r *round) preparePlacement() {
	r.placer = placement.New(placement.Cluster{
		Status: r.status, Config: r.config, Nodes: r.in.Nodes, Rules: r.in.Rules, Now: r.in.Now, Budget: r.budget, Warn: r.logRepeated,
		Fit: r.reader.GuestFit, SpreadGroups: r.reader.SpreadGroups, Memory: r.reader, Before: r.in.firstStatus(),
	}, r.sids(), r.in.Scheduling.Mode, r.in.Load)
	if r.in.Compiled {
		for _, text := range r.in.Rules.Conflicts {
			r.logRepeated(ha.LevelInfo, "", "%s", text)
		}
	}
}

// recordDecision records that a service is sent to a node, or was found there. It comes before the change.
func (r *round) recordDecision(sid ha.SID, node string, why history.Reason) {
	why.From = r.services[sid].Node
	r.emit(Record{Kind: history.KindDecision, SID: sid, Node: node, Reason: &why})
}

// syncServices adds services that are newly configured and removes those that are
// not configured any more.
func (r *round) syncServices() error {
	var added, stale []ha.SID
	managed := 0
	for sid, cfg := range r.in.Services {
		switch {
		case cfg.State == ha.RequestIgnored:
		case r.services[sid] == nil:
			added = append(added, sid)
		default:
			managed++
		}
	}
	if managed < len(r.services) {
		stale = slices.DeleteFunc(slices.Clone(r.sids()), func(sid ha.SID) bool {
			cfg, configured := r.in.Services[sid]
			return configured && cfg.State != ha.RequestIgnored
		})
	}
	slices.Sort(added)
	admitted, queued, count := r.budget.Admit(added, stale, r.in.Services)
	r.reportQueued(queued, count)
	for _, sid := range admitted {
		cfg := r.in.Services[sid]
		r.log(ha.LevelInfo, sid, "adding new service '%s' on node '%s'", sid, cfg.Node)
		// It may be running already. A command to stop or start finds out, and
		// does not move it.
		state := ha.RequestStop
		if cfg.State == ha.RequestStarted {
			state = ha.RequestStart
		}
		r.services[sid] = &ha.ServiceStatus{}
		if err := r.service(sid).enter(ha.ServiceStatus{State: state, Node: cfg.Node}); err != nil {
			return err
		}
	}
	// In reverse order, as in the only recorded log with two of them. The Perl
	// stack uses the order of a hash, which differs between its runs.
	for _, sid := range slices.Backward(stale) {
		reason := "no config"
		if _, ok := r.in.Services[sid]; ok {
			reason = "ignored state requested"
		}
		r.log(ha.LevelInfo, sid, "removing stale service '%s' (%s)", sid, reason)
		delete(r.services, sid)
	}
	if len(admitted)+len(stale) > 0 {
		r.sort()
	}
	return nil
}

// reportQueued says so when services begin to wait for space in the status, and when none waits any more.
func (r *round) reportQueued(queued []ha.SID, managed int) {
	switch was := r.memory.Full; {
	case len(queued) > 0 && !was:
		text := fmt.Sprintf("the manager status is full with %d services: %d more stay queued and are not protected, first '%s' - "+
			"remove resources from HA, or set them to 'ignored'", managed, len(queued), queued[0])
		r.log(ha.LevelErr, "", "%s", text)
		r.emit(Announce{Type: NoticeStatus, Subject: "HA resources are not managed", Text: text})
	case len(queued) == 0 && was:
		r.log(ha.LevelNotice, "", "no service waits for room in the manager status any more")
	}
	r.memory.Full = len(queued) > 0
}

// NeedsEarlyRound reports whether the next round after a status depends on locks or on the clock, and should come
// sooner than the next full one.
func NeedsEarlyRound(status *ha.ManagerStatus, m Memory) bool {
	c := status.Cluster()
	switch {
	case nodestate.States(status.NodeStatus).AnyInFence():
		return true
	case c == nil:
		return false
	}
	shutdownIsComplete := c.Phase == ha.ClusterOff && m.Disarmed
	return !shutdownIsComplete
}
