package perlcrm

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/testbed/perlstack"
)

// maxPasses is far more than any service needs to come to rest within a round.
const maxPasses = 100

// entries are the services in the manager status.
type entries map[ha.SID]*ha.ServiceStatus

func (e entries) sids() []ha.SID { return slices.Sorted(maps.Keys(e)) }

// manager is the part of the CRM that decides. It lives as long as the CRM is master.
type manager struct {
	env  Env
	cfg  Config
	log  logger
	lock *perlstack.Lock

	status        *ha.ManagerStatus
	services      entries
	nodes         *nodeStates
	placer        *placer
	groups        *groupMigration
	fullyDisarmed bool

	// What the current round has read.
	modes      map[string]ha.LRMMode // of the LRMs, by node
	results    map[string]ha.Result  // of all LRMs, by the UID of the order
	configured map[ha.SID]ha.ServiceConfig
}

// newManager takes over the status that the last master wrote.
func newManager(env Env, cfg Config, lock *perlstack.Lock) (*manager, error) {
	old, err := env.ReadManagerStatus()
	if err != nil {
		return nil, err
	}
	old = old.Clone()
	m := &manager{env: env, cfg: cfg, log: loggerOf(env, ""), lock: lock, services: entries{}, nodes: newNodeStates(env, old.NodeStatus)}
	maps.Copy(m.services, old.ServiceStatus)
	m.status = &ha.ManagerStatus{MasterNode: env.NodeName(), ServiceStatus: m.services, NodeRequest: old.NodeRequest, Disarm: old.Disarm}
	m.placer = &placer{env: env, log: m.log, nodes: m.nodes, services: m.services}
	m.groups = &groupMigration{env: env, log: m.log, lock: lock, nodes: m.nodes, services: m.services, wait: groupFirstTry}
	if err := m.placer.readSettings(); err != nil {
		return nil, err
	}
	return m, nil
}

// round reads, decides and writes the status. After an error the next round continues from memory.
func (m *manager) round() error {
	members, err := m.env.Members()
	if err != nil {
		return err
	}
	if m.nodes.changed(members) {
		m.placer.rules = nil
	}
	if err := m.readLRMs(); err != nil {
		return err
	}
	if err := m.nodes.update(members, m.modes); err != nil {
		return err
	}
	if self := m.nodes.state(m.env.NodeName()); self != ha.NodeOnline && self != ha.NodeMaintenance {
		m.log(ha.LevelInfo, "master seems offline")
		return nil
	}
	if err := m.readConfig(); err != nil {
		return err
	}
	if err := m.takeCommands(); err != nil {
		return err
	}
	m.lock.Progress()
	sids := m.services.sids()
	switch d := m.status.Disarm; {
	case d == nil:
		if cmd, ok := m.placer.balance(m.configured); ok {
			m.queueMotion(cmd, cmd.Name())
		}
	case d.Mode != ha.DisarmFreeze && d.Mode != ha.DisarmIgnore:
		m.log(ha.LevelErr, "unknown disarm-mode '%s', ignoring", d.Mode)
		return nil
	default:
		sids = m.disarm()
		if sids == nil {
			return m.writeStatus()
		}
	}
	m.fullyDisarmed = false
	m.settle(sids)
	return m.writeStatus()
}

// readLRMs reads the results and modes of the LRMs of all known nodes.
func (m *manager) readLRMs() error {
	m.results, m.modes = map[string]ha.Result{}, map[string]ha.LRMMode{}
	for _, node := range m.nodes.all() {
		status, err := m.env.ReadLRMStatus(node)
		if err != nil {
			return err
		}
		m.lock.Progress()
		m.modes[node] = cmp.Or(status.Mode, ha.ModeActive)
		for uid, result := range status.Results {
			if _, dup := m.results[uid]; !dup {
				m.results[uid] = result
			}
		}
	}
	return nil
}

func (m *manager) readConfig() error {
	if err := m.placer.readSettings(); err != nil {
		return err
	}
	if err := m.groups.try(); err != nil {
		return err
	}
	services, digest, err := m.env.Services()
	if err != nil {
		return err
	}
	m.configured = maps.Clone(services)
	groups, err := m.env.Groups()
	if err != nil {
		return err
	}
	if m.status.Disarm == nil {
		m.syncServices()
	}
	if err := m.placer.rebuildUsage(); err != nil {
		return err
	}
	return m.placer.compileRules(groups, m.configured, digest)
}

// syncServices adds services that are newly configured, and removes those that are not configured any more.
func (m *manager) syncServices() {
	for _, sid := range slices.Sorted(maps.Keys(m.configured)) {
		cfg := m.configured[sid]
		if m.services[sid] != nil || cfg.State == ha.RequestIgnored {
			continue
		}
		loggerOf(m.env, sid)(ha.LevelInfo, "adding new service '%s' on node '%s'", sid, cfg.Node)
		state := ha.RequestStop // it may be running already
		if cfg.State == ha.RequestStarted {
			state = ha.RequestStart
		}
		m.services[sid] = &ha.ServiceStatus{}
		m.service(sid).enter(ha.ServiceStatus{State: state, Node: cfg.Node})
	}
	// In reverse order, as in the only recorded log with two of them. The Perl stack uses the order of a hash.
	for _, sid := range slices.Backward(m.services.sids()) {
		switch cfg, ok := m.configured[sid]; {
		case !ok:
			loggerOf(m.env, sid)(ha.LevelInfo, "removing stale service '%s' (no config)", sid)
		case cfg.State == ha.RequestIgnored:
			loggerOf(m.env, sid)(ha.LevelInfo, "removing stale service '%s' (ignored state requested)", sid)
		default:
			continue
		}
		delete(m.services, sid)
	}
}

// settle steps these services and fences nodes until nothing changes any more.
func (m *manager) settle(sids []ha.SID) {
	for range maxPasses {
		changed := false
		for _, sid := range sids {
			s := m.service(sid)
			before := s.State
			s.step()
			changed = changed || s.State != before
			m.lock.Progress()
		}
		if fenced := m.fenceNodes(); !fenced && !changed {
			return
		}
	}
	m.log(ha.LevelErr, "services do not come to rest, going on in the next round")
}

// fenceNodes tries to fence every node that has to be fenced, and moves the services of fenced nodes to
// state recovery.
func (m *manager) fenceNodes() (changed bool) {
	fenced := map[string]bool{}
	for _, sid := range m.services.sids() {
		s := m.services[sid]
		if s.State != ha.Fence {
			continue
		}
		if _, tried := fenced[s.Node]; !tried {
			fenced[s.Node] = m.nodes.fence(s.Node)
			m.lock.Progress()
		}
		if fenced[s.Node] {
			m.service(sid).move(ha.Recovery)
			changed = true
		}
	}
	for _, node := range m.nodes.all() {
		if _, tried := fenced[node]; !tried && m.nodes.state(node) == ha.NodeFence {
			m.log(ha.LevelNotice, "node '%s' in fence state but no services to-fence! admin interference?!", node)
			changed = m.nodes.fence(node) || changed
		}
	}
	return changed
}

func (m *manager) writeStatus() error {
	m.lock.Progress()
	if m.lock.Lapsed() {
		return errors.New("manager lock was lost in this round, status is not written")
	}
	m.status.NodeStatus = maps.Clone(m.nodes.states)
	m.status.Timestamp, m.status.Imbalance = m.env.Now(), new(m.placer.usage.Imbalance())
	return m.env.WriteManagerStatus(m.status)
}
