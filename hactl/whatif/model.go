package whatif

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/cfgparse/risks"
	"pveha/crm/feasible"
	"pveha/crm/fence"
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/hactl/snapshot"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
	"pveha/node/hang"
)

// Source has the inputs of a master that a snapshot lacks. It is the environment of a CRM, and is only read.
type Source interface {
	gather.Stats
	Scheduling() (placement.Scheduling, error)
	Fencing() (fence.Config, error)
	NodeRelease(node string) (release.Node, error)
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	Rules() (*hacfg.Rules, error)
	Groups() (*hacfg.Groups, error)
}

// Model is a snapshot of the cluster in the form of a master's inputs. It never changes: every question
// works on a copy.
type Model struct {
	now      ha.Epoch
	node     string
	quorate  bool
	members  map[string]nodestate.Member
	releases release.Cluster

	status *ha.ManagerStatus
	lrms   map[string]*ha.LRMStatus
	unread map[string]error // the errors for unreadable LRM statuses, which are missing from lrms

	services    map[ha.SID]ha.ServiceConfig
	rules       *hacfg.Rules
	groups      *hacfg.Groups
	compiled    *placement.Rules // compiled from services, rules and groups
	scheduling  placement.Scheduling
	fenceConfig fence.Config

	load       placement.Load // for the scheduler
	guestSizes map[ha.SID]usage.Service
	nodeSizes  map[string]usage.NodeStats

	needs *feasible.Cluster           // nil: every guest can start on every node
	homes map[ha.SID]ha.ServiceConfig // the services as read, with the nodes that really hold their configurations

	usedMemory map[ha.SID]uint64 // see [Model.guestMemory]

	terms moveTerms

	served  func() []served // the storages that nodes or guests of the cluster serve
	qdevice func() server
	faults  func() []feasible.Fault

	judgeCeph CephJudge // nil: the redundancy of storages is not considered

	silentQDevice bool // the QDevice does not vote

	hung []hang.Fault // the members whose pmxcfs hangs

	plainMaster string // the master's node if it runs the Perl stack, otherwise ""

	policies func() *policy.Applied // read on demand
	traits   func(sid ha.SID) guest.Traits

	steering     gather.SteeringSource      // only for explanations; may be nil
	spreadGroups func() map[string][]ha.SID // read on demand
}

// New returns the model of a cluster. If src is also a [feasible.Source], predictions take into account what
// guests require of a node. Those requirements are read on demand, so src must stay usable.
func New(cluster *snapshot.Snapshot, src Source) (*Model, error) {
	s := &Model{now: cluster.Epoch(), node: cluster.Node, quorate: cluster.Quorate, releases: release.Cluster{}, hung: cluster.HungMembers()}
	if err := s.takeState(cluster); err != nil {
		return nil, err
	}
	for _, node := range s.nodes() {
		// The error is ignored: an unknown release only keeps the master from migrating groups to
		// rules.
		s.releases[node], _ = src.NodeRelease(node)
	}
	if err := s.takeConfig(src); err != nil {
		return nil, err
	}
	s.served = func() []served { return nil }
	s.qdevice = func() server { return server{} }
	s.faults = func() []feasible.Fault { return nil }
	if files, ok := src.(feasible.Source); ok {
		s.needs, s.homes = feasible.New(files), s.services
		s.usedMemory = map[ha.SID]uint64{}
		hosts := newDirectory(s, src)
		s.qdevice = sync.OnceValue(func() server { return hosts.find(s.fenceConfig.Corosync.QDeviceHost()) })
		s.served = sync.OnceValue(func() []served { return s.findServed(hosts) })
		s.faults = sync.OnceValue(func() []feasible.Fault { return s.findFaults(files) })
	}
	if !s.status.TracksProtection() && s.hasMaster() {
		s.plainMaster = s.status.MasterNode
	}
	s.policies = func() *policy.Applied { return &policy.Applied{} }
	s.traits = func(ha.SID) guest.Traits { return guest.Traits{} }
	if source, ok := src.(policy.Source); ok {
		s.policies, s.traits = sync.OnceValue(source.Policies), source.Traits
	}
	s.spreadGroups = func() map[string][]ha.SID { return nil }
	if source, ok := src.(gather.SpreadSource); ok {
		s.spreadGroups = sync.OnceValue(source.SpreadGroups)
	}
	s.steering, _ = src.(gather.SteeringSource)
	// Figures that cannot be read count as unknown.
	s.load, _ = gather.Load(src, s.scheduling.Mode)
	s.guestSizes, _ = src.StaticServices()
	s.nodeSizes, _ = src.StaticNodes()
	return s, nil
}

// takeState copies the members and the statuses.
func (s *Model) takeState(cluster *snapshot.Snapshot) error {
	if cluster.MembersErr != nil {
		return cluster.MembersErr
	}
	if err := cluster.Fault(store.ManagerStatusFile); err != nil {
		return fmt.Errorf("read the manager status: %w", err)
	}
	s.members = map[string]nodestate.Member{}
	for node, online := range cluster.Online {
		s.members[node] = nodestate.Member{Online: online}
	}
	// A master sees the times change, and so knows that the daemons work even if their clock is behind.
	local := func(node string, written ha.Epoch) ha.Epoch {
		return s.now.Add(-ha.Seconds(cluster.StatusAge(node, written)))
	}
	s.status = cluster.Manager.Clone()
	s.status.Timestamp = local(s.status.MasterNode, s.status.Timestamp)
	s.lrms, s.unread = map[string]*ha.LRMStatus{}, map[string]error{}
	for _, node := range cluster.KnownNodes() {
		switch err := cluster.Fault(store.LRMStatusFile(node)); {
		case errors.Is(err, store.ErrTimeout):
			return err
		case err != nil:
			s.unread[node] = err // the master continues in this case too
		case cluster.LRMs[node] == nil:
			s.lrms[node] = &ha.LRMStatus{}
		default:
			s.lrms[node] = cluster.LRMs[node].Clone()
			s.lrms[node].Timestamp = local(node, s.lrms[node].Timestamp)
		}
	}
	return nil
}

// findFaults returns the faults that the administrator has not accepted.
func (s *Model) findFaults(files feasible.Source) []feasible.Fault {
	survey := s.needs.Survey(feasible.Scope{
		Status:  s.status,
		Online:  func(node string) bool { return s.members[node].Online },
		Allowed: func(sid ha.SID, node string) bool { return snapshot.RulesAllow(s.compiled, sid, node) },
	})
	if survey.Faults == nil {
		return nil
	}
	raw, _ := files.Read(store.RisksFile) // then nothing is accepted
	file := risks.Parse(raw)
	return slices.DeleteFunc(survey.Faults, func(f feasible.Fault) bool {
		_, accepted := f.AcceptedBy(file)
		return accepted
	})
}

func (s *Model) takeConfig(src Source) error {
	services, _, err := src.Services()
	if err != nil {
		return fmt.Errorf("read the services: %w", err)
	}
	rules, err := src.Rules()
	if err != nil {
		return fmt.Errorf("read the rules: %w", err)
	}
	groups, err := src.Groups()
	if err != nil {
		return fmt.Errorf("read the groups: %w", err)
	}
	s.configure(Config{services, cloneRules(rules), cloneGroups(groups)})
	if s.fenceConfig, err = src.Fencing(); err != nil {
		return fmt.Errorf("read the fencing configuration: %w", err)
	}
	if s.scheduling, err = src.Scheduling(); err != nil {
		return fmt.Errorf("read the settings of the datacenter: %w", err)
	}
	return nil
}

// configure gives a new snapshot its configuration.
func (s *Model) configure(c Config) {
	groups := cloneGroups(c.Groups)
	s.services, s.rules, s.groups = placement.WithGroups(c.Services, groups), c.Rules, c.Groups
	nodes := slices.DeleteFunc(s.nodes(), func(node string) bool { return s.status.NodeStatus[node] == "" && !s.members[node].Online })
	s.compiled = placement.Compile(cloneRules(c.Rules), groups, s.services, nodes)
}

// WithQDevice returns a snapshot that counts the votes of a QDevice only if it is actually voting.
// No file shows that, so silent is called if a QDevice is configured.
func (s *Model) WithQDevice(silent func() bool) *Model {
	asked := *s
	asked.silentQDevice = s.fenceConfig.Corosync.QDevice && silent()
	return &asked
}

// Policies implements [policy.Source].
func (s *Model) Policies() *policy.Applied { return s.policies() }

// Traits implements [policy.Source].
func (s *Model) Traits(sid ha.SID) guest.Traits { return s.traits(sid) }

// nodes returns every node that is a member or that the master knows, sorted.
func (s *Model) nodes() []string {
	all := map[string]bool{}
	for node := range s.members {
		all[node] = true
	}
	for node := range s.status.NodeStatus {
		all[node] = true
	}
	return slices.Sorted(maps.Keys(all))
}

// Imbalance returns how unevenly the nodes are loaded, from 0 to 1. It is not known with the basic
// scheduler, or without a master that reports it.
func (s *Model) Imbalance() (imbalance float64, known bool) {
	if s.status.Imbalance == nil || s.scheduling.Mode == placement.SchedulerBasic || !s.hasMaster() {
		return 0, false
	}
	return *s.status.Imbalance, true
}

func (s *Model) hasMaster() bool {
	return s.status.MasterNode != "" && s.now.Sub(s.status.Timestamp) <= nodestate.SilentAfter
}

// cloneRules returns a copy of the rules that the caller may modify.
func cloneRules(r *hacfg.Rules) *hacfg.Rules {
	c := *r
	c.ByID = make(map[string]*hacfg.Rule, len(r.ByID))
	for id, rule := range r.ByID {
		copied := *rule
		copied.Resources, copied.Nodes = maps.Clone(rule.Resources), maps.Clone(rule.Nodes)
		c.ByID[id] = &copied
	}
	return &c
}

func cloneGroups(g *hacfg.Groups) *hacfg.Groups {
	c := *g
	c.ByID = make(map[string]*hacfg.Group, len(g.ByID))
	for id, group := range g.ByID {
		copied := *group
		copied.Nodes = slices.Clone(group.Nodes)
		c.ByID[id] = &copied
	}
	return &c
}
