package whatif

import (
	"fmt"

	"pveha/crm/decide"
	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/gather"
	"pveha/crm/placement"
	"pveha/internal/ha"
)

// snapshotReader is the [decide.Reader] of a simulated master.
type snapshotReader struct {
	*gather.Guests
	master *master
}

func (r snapshotReader) NodeLost(node string, status *ha.ManagerStatus) bool {
	return r.master.term.CheckLost(r.master.fencingView(status), node, r.master.clock)
}

// GuestFit hides the failed moves from a Perl master, which repeats the same move.
func (r snapshotReader) GuestFit(q feasible.Question) placement.Fit {
	fit := r.Guests.GuestFit(q)
	if r.master.staysPlain() {
		fit.Misgiving.Failures = 0
	}
	return fit
}

// Steering is left out of predictions. They show where the guests end up, and a drain only decides when they move.
func (snapshotReader) Steering() decide.Steering { return decide.Steering{} }

func (r snapshotReader) NodeReleases() decide.Releases {
	return decide.Releases{Nodes: r.master.releases}
}

func (r snapshotReader) TargetLRM(t decide.Target) *ha.LRMStatus {
	return r.master.in.Nodes.LRMs[t.Node]
}

func (m *master) fencingView(status *ha.ManagerStatus) fence.Cluster {
	return fence.Cluster{Status: status, Nodes: m.in.Nodes, Services: m.in.Services, Records: status.Fencing}
}

// execute applies a plan to the simulated cluster, where no change of a configuration fails.
func (m *master) execute(plan *decide.Plan) (results decide.Results) {
	for _, effect := range plan.Effects {
		m.applyEffect(effect)
	}
	plan.AssignUIDs(func(ha.ServiceState) string {
		m.issued++
		return fmt.Sprintf("whatif-%d-%d", m.now, m.issued)
	})
	for _, request := range plan.Fencing {
		verdict := m.term.Start(request, m.fencingView(plan.Status), m.clock).Run(m.executeFencing)
		results.Add(request, verdict.Outcome)
	}
	return results
}

// executeFencing lets the master take only a lock that has expired.
func (m *master) executeFencing(action fence.Action) fence.Observation {
	expired := !m.members[action.Node].Online || m.down[action.Node] && m.wall().Sub(m.now) > ha.LockLifetime
	succeeds := action.Kind == fence.PublishOffline || action.Kind == fence.TakeAgentLock && expired
	return fence.Observation{At: m.clock, OK: succeeds}
}

func (m *master) applyEffect(effect decide.Effect) {
	switch e := effect.(type) {
	case decide.Change:
		m.changed = m.clock
	case decide.Steal:
		m.place(e.SID, e.To)
		m.stolen[e.SID] = true
	case decide.RequestStop:
		if cfg, configured := m.services[e.SID]; configured {
			cfg.State = ha.RequestStopped
			m.services[e.SID] = cfg
		}
	}
}
