package perlcrm

import (
	"maps"
	"slices"

	"pveha/crm/nodestate"
	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/lease"
)

// Manager is the part of the CRM that decides. It lives as long as the CRM is
// master. What is read or known for one round only is in round.
type Manager struct {
	Config
	env  Env
	lock *lease.Lease // the manager lock, which a long round refreshes

	nodes    *nodestate.Tracker
	services map[ha.SID]*ha.ServiceStatus
	sorted   []ha.SID          // the IDs of services; nil after one came or went
	status   *ha.ManagerStatus // the rest of the status, beside nodes and services
	written  writtenStatus
	failure  writeFailure
	shortUID uint64 // the last one, see nextShortUID

	scheduling   Scheduling      // as read last
	rules        *rules.Compiled // nil when they have to be compiled again
	compiledFrom ruleDigests
	ruleBook     *rules.Book // the same rules as they are configured

	lrms          map[string]*lrm // by node
	fencing       fencing
	prover        *prover // shared with the CRM
	groups        groupMigration
	unevenRounds  int // full rounds in a row with too high an imbalance
	fullyDisarmed bool
	recovered     map[ha.SID]bool // during a disarm, since the last full round began
	advice        advice
	logged        logged
}

// newManager takes over the status that the last master wrote. lock is the
// manager lock.
func newManager(env Env, cfg Config, lock *lease.Lease) (*Manager, error) {
	old, err := statusToInherit(env)
	if err != nil {
		return nil, err
	}
	if cfg.Observer != nil {
		cfg.Observer.TookOver(old)
	}
	old = old.Clone()
	m := &Manager{
		Config:   cfg,
		env:      env,
		lock:     lock,
		nodes:    nodestate.New(nodestate.Config{Now: env.Monotonic, Log: env.Log, DiscountPauses: cfg.native()}, old.NodeStatus),
		services: old.ServiceStatus,
		status: &ha.ManagerStatus{
			MasterNode:  env.NodeName(),
			NodeRequest: old.NodeRequest,
			Disarm:      old.Disarm,
			Fencing:     inheritRecords(old, cfg),
		},
		written:   writtenStatus{nodes: old.NodeStatus, locked: map[string]bool{}},
		recovered: map[ha.SID]bool{},
		lrms:      map[string]*lrm{},
		fencing: fencing{
			masterSince: env.Monotonic(), since: map[string]ha.Epoch{}, switching: map[string]bool{}, retryAt: map[string]ha.Epoch{},
			inherited: inheritedRecoveries(old),
		},
		prover: newProver(env),
		groups: groupMigration{wait: groupFirstTry},
		logged: logged{complaints: complaints{}, problems: map[string]string{}},
	}
	if cfg.native() {
		m.status.Proofs, m.status.Extra = old.Proofs, old.Extra
		m.status.Fenced = old.Fenced
	}
	if m.services == nil {
		m.services = map[ha.SID]*ha.ServiceStatus{}
	}
	if err := m.readScheduling(); err != nil {
		return nil, err
	}
	return m, nil
}

// FullyDisarmed reports whether every LRM has released its lock, so that the
// master needs no watchdog.
func (m *Manager) FullyDisarmed() bool { return m.fullyDisarmed }

// nodeToFence reports whether any node waits to be fenced.
func (m *Manager) nodeToFence() bool {
	return slices.ContainsFunc(m.nodes.Nodes(), func(node string) bool {
		return m.nodes.State(node) == ha.NodeFence
	})
}

// sids returns the IDs of all managed services, sorted. Callers must not change
// the list: it is kept, since every phase of a round needs it.
func (m *Manager) sids() []ha.SID {
	if m.sorted == nil {
		m.sorted = slices.Sorted(maps.Keys(m.services))
	}
	return m.sorted
}
