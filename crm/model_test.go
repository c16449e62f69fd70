package crm

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/decide"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

var histories = flag.Int("histories", 1000, "how many random histories of a cluster the model test plays")

// model runs a random history of a cluster: nodes are cut off, die and come
// back, orders fail in every possible way, administrators give commands and
// change the configuration, the master dies, and calls of its environment fail.
// In every round, the model checks that the CRM does nothing that is forbidden.
// After all faults have ended, it checks that the CRM does everything that is
// required.
//
// Agent locks and watchdogs behave as in reality: a node that cannot refresh
// its lock is reset after 70 seconds, and its lock is free after 120. A node
// whose LRM has no lock has no watchdog either. The model powers off such a
// node instead of cutting it off, because its guests are not protected.
type model struct {
	*lrms
	t    testing.TB
	seed uint64
	*rand.Rand
	crm *CRM

	lockedUntil map[string]ha.Epoch // agent locks
	holding     map[string]bool     // LRMs that have their lock
	dead        map[string]ha.Epoch // nodes without power, since when
	fenced      map[string]bool     // nodes whose lock the master got in this round

	state    map[ha.SID]ha.ServiceState // according to OnChange
	rescued  map[ha.SID]string          // services in recovery, with the fenced node
	place    map[ha.SID]string          // node of each service as last written
	orders   map[string]string          // content by UID
	calm     bool                       // no more faults
	disarmed bool                       // as last written
	failAt   int                        // call of this round that fails, 0 for none
}

const modelNodes = 5

func newModel(t testing.TB, seed uint64) *model {
	var nodes []string
	for i := range modelNodes {
		nodes = append(nodes, fmt.Sprintf("node%d", i+1))
	}
	f := newFake(nodes...)
	f.quiet = true
	m := &model{
		lrms: newLRMs(f), t: t, seed: seed, Rand: rand.New(rand.NewPCG(seed, 1)),
		lockedUntil: map[string]ha.Epoch{}, holding: map[string]bool{}, dead: map[string]ha.Epoch{}, fenced: map[string]bool{},
		state: map[ha.SID]ha.ServiceState{}, rescued: map[ha.SID]string{}, place: map[ha.SID]string{}, orders: map[string]string{},
	}
	f.agentLock = m.takeAgentLock
	f.onWrite = m.written
	f.onLog = m.logged
	f.onSteal = func(sid ha.SID, from string) {
		m.mustf(m.rescued[sid] == from, "%s is taken from %s, which was not fenced for it", sid, from)
	}
	m.outcome = m.randomOutcome
	for range 2 + m.IntN(5) {
		m.addGuest()
	}
	m.lead(nodes[0])
	return m
}

func (m *model) mustf(ok bool, format string, args ...any) {
	if !ok {
		m.t.Helper()
		m.t.Fatalf("seed %d, time %d: %s", m.seed, m.now, fmt.Sprintf(format, args...))
	}
}

// lead starts a CRM on a node, which becomes master.
func (m *model) lead(node string) {
	m.node, m.watchdog = node, nil
	cfg := m.config()
	cfg.OnChange = m.changed
	m.crm = New(m.fake, cfg)
	// Changes that the last master did not write have not happened.
	clear(m.state)
	if m.manager != nil {
		for sid, s := range m.manager.ServiceStatus {
			m.state[sid] = s.State
		}
	}
}

// changed checks a state change against the lifecycle, and that a fenced node
// was fenced.
func (m *model) changed(sid ha.SID, from, to ha.ServiceState) {
	m.mustf(m.state[sid] == from, "%s changes from %s, but was in %s", sid, from, m.state[sid])
	m.mustf(slices.ContainsFunc(decide.Lifecycle, func(e decide.Edge) bool { return e.From == from && e.To == to }),
		"%s changes from %s to %s", sid, from, to)
	m.state[sid] = to
	if from != ha.Recovery && to != ha.Recovery {
		return
	}
	node := m.crm.manager.entries()[sid].Node
	if to == ha.Recovery {
		m.mustf(m.fenced[node], "%s goes to recovery without the lock of %s", sid, node)
		m.rescued[sid] = node
	}
	if from == ha.Recovery {
		m.mustf(m.rescued[sid] == node, "%s leaves its recovery on %s, which was not fenced", sid, node)
	}
}

// written checks the status that the LRMs will read.
func (m *model) written(s *ha.ManagerStatus) {
	for sid, service := range s.ServiceStatus {
		if _, configured := m.services[sid]; service.Node == "" && !configured {
			continue // deleted while the stack was disarmed, removed soon
		}
		m.mustf(m.sizes[service.Node].MaxCPU > 0, "%s is on '%s'", sid, service.Node)
		if was := m.place[sid]; was != "" && was != service.Node {
			at := m.services[sid].Node
			m.mustf(at == service.Node || at == "", "%s changes from %s to %s, but its guest is on %s", sid, was, service.Node, at)
		}
		m.place[sid] = service.Node
		m.checkOrder(sid, service)
	}
	maps.DeleteFunc(m.place, func(sid ha.SID, _ string) bool { return s.ServiceStatus[sid] == nil })
	maps.DeleteFunc(m.state, func(sid ha.SID, _ ha.ServiceState) bool { return s.ServiceStatus[sid] == nil })
	was := m.disarmed
	m.disarmed = s.Disarm != nil
	if was || m.disarmed {
		return // services are only added and removed while it is armed
	}
	for sid, cfg := range m.services {
		m.mustf(cfg.State == ha.RequestIgnored || s.ServiceStatus[sid] != nil, "%s is lost", sid)
	}
}

// checkOrder checks that the content of a command never changes for the same
// UID.
func (m *model) checkOrder(sid ha.SID, s *ha.ServiceStatus) {
	switch s.State {
	case ha.Started, ha.RequestStop, ha.Migrate, ha.Relocate, ha.RequestStartBalance:
	case ha.Stopped, ha.RequestStart, ha.Fence, ha.Recovery, ha.Freeze, ha.Error:
		return // no LRM reports on these
	}
	content := fmt.Sprintf("%s %s %s %s %s", sid, s.State, s.Node, s.Target, s.Timeout)
	was, known := m.orders[s.UID]
	m.mustf(!known || was == content, "order %s was %q and is %q", s.UID, was, content)
	m.orders[s.UID] = content
}

func (m *model) logged(e ha.Entry) {
	if text, unexpected := strings.CutPrefix(e.Text, "got unexpected error - "); unexpected {
		m.mustf(strings.Contains(text, errDown.Error()) || strings.Contains(text, "rename of"), "%s", e.Text)
	}
}

// round simulates one round of the master, the LRMs and the locks.
func (m *model) round() {
	for _, node := range slices.Sorted(maps.Keys(m.holding)) {
		if m.holding[node] && m.now >= m.lockedUntil[node]-50 { // 70 seconds after its last refresh
			m.die(node)
		}
	}
	if !m.members[m.node] || m.crm.State() != ha.CRMMaster {
		m.lead(m.anyLeader())
	}
	clear(m.fenced)
	first := len(m.calls)
	m.fault = func(n int, _ string) (before, after error) {
		switch {
		case m.failAt == 0 || n != first+m.failAt:
			return nil, nil
		case m.failAt%2 == 0:
			return errDown, nil
		default:
			return nil, errDown
		}
	}
	start := m.now
	alive, err := m.crm.Iterate()
	m.mustf(err == nil, "%v", err)
	if !alive {
		m.lead(m.anyLeader())
	}
	m.now = max(m.now, start+masterRoundTime)
	m.fault = nil
	for _, node := range slices.Sorted(maps.Keys(m.members)) {
		m.work(node)
	}
	for sid, nodes := range m.running {
		m.mustf(len(nodes) <= 1, "%s runs on %v", sid, nodes)
	}
}

// work lets an LRM take or refresh its lock and carry out its commands.
func (m *model) work(node string) {
	if !m.members[node] || m.manager == nil {
		return
	}
	active := ha.CountActiveServices(m.manager.ServiceStatus, node) > 0 && (m.manager.Disarm == nil || m.unsettled(node))
	marked := m.manager.NodeStatus[node] == ha.NodeFence || ha.CountFencedServices(m.manager.ServiceStatus, node) > 0
	switch {
	case marked && m.holding[node]:
		return // it lets its watchdog expire
	case !active:
		if m.holding[node] {
			m.holding[node], m.lockedUntil[node] = false, 0
		}
	case m.holding[node] || !marked && m.now >= m.lockedUntil[node]:
		m.holding[node], m.lockedUntil[node] = true, m.now+120
	}
	silent := !m.calm && m.IntN(60) == 0 && m.mayLose(node) // it dies before it can report
	reported := m.lrms.lrms[node]
	m.obey(node, m.holding[node])
	if silent {
		m.lrms.lrms[node] = reported
		m.die(node)
	}
}

// takeAgentLock is called when the master tries to take the agent lock of a
// node.
func (m *model) takeAgentLock(node string) bool {
	if m.now < m.lockedUntil[node] {
		return false
	}
	m.lockedUntil[node] = m.now + 120
	m.holding[node] = false
	m.fenced[node] = true
	return true
}

func (m *model) die(node string) {
	m.members[node] = false
	m.dead[node] = m.now
	m.holding[node] = false
	m.reset(node)
}

// mayLose reports whether the cluster still has a majority without the node.
func (m *model) mayLose(node string) bool {
	online := 0
	for _, ok := range m.members {
		if ok {
			online++
		}
	}
	return m.members[node] && online > modelNodes/2+1
}

// settle ends all faults and gives the cluster time to recover.
func (m *model) settle() {
	m.calm, m.outcome, m.failAt = true, nil, 0
	m.rules, m.groups, m.scheduling = "", "", placement.DefaultScheduling()
	m.commands = "arm-ha\n"
	for node := range m.members {
		m.members[node] = true
		m.commands += "disable-node-maintenance " + node + "\n"
		if mode := m.lrms.lrms[node].Mode; mode == ha.ModeRestart {
			m.lrms.lrms[node] = &ha.LRMStatus{Mode: ha.ModeActive}
		}
	}
	const patience = 50 // rounds: the fence delay, the lifetime of a lock, and the recovery
	for range patience {
		m.round()
		if m.settled() == "" {
			return
		}
	}
	m.mustf(false, "%s", m.settled())
}

// settled returns what is not yet as it should be, or "".
func (m *model) settled() string {
	for _, sid := range slices.Sorted(maps.Keys(m.services)) {
		cfg := m.services[sid]
		s := m.manager.ServiceStatus[sid]
		switch {
		case cfg.State == ha.RequestIgnored:
			continue
		case s == nil:
			return fmt.Sprintf("%s is not managed", sid)
		case s.State == ha.Error && cfg.State != ha.RequestDisabled:
			continue // an administrator has to fix it
		case s.Node != cfg.Node:
			return fmt.Sprintf("%s is on %s, its guest on %s", sid, s.Node, cfg.Node)
		case cfg.State == ha.RequestStarted && (s.State != ha.Started || !slices.Equal(m.running[sid], []string{s.Node})):
			return fmt.Sprintf("%s is %s on %s and runs on %v", sid, s.State, s.Node, m.running[sid])
		case cfg.State != ha.RequestStarted && s.State != ha.Stopped:
			return fmt.Sprintf("%s is %s", sid, s.State)
		}
	}
	return ""
}

func (m *model) anyMember() string {
	var members []string
	for _, node := range slices.Sorted(maps.Keys(m.members)) {
		if m.members[node] {
			members = append(members, node)
		}
	}
	return pick(m, members)
}

// anyLeader returns a node that can be master. If a node is marked for fencing,
// its rounds end before they do anything, as in the Perl stack.
func (m *model) anyLeader() string {
	node := m.anyMember()
	for tries := 0; m.manager != nil && m.manager.NodeStatus[node] == ha.NodeFence && tries < 100; tries++ {
		node = m.anyMember()
	}
	return node
}

func pick[T any](m *model, from []T) T { return from[m.IntN(len(from))] }

// randomOutcome makes one in six orders fail.
func (m *model) randomOutcome(ha.SID, ha.ServiceState) ha.ExitCode {
	if m.IntN(6) > 0 {
		return ha.ExitSuccess
	}
	return pick(m, []ha.ExitCode{ha.ExitError, ha.ExitError, ha.ExitWrongNode, ha.ExitInvalidParameter, ha.ExitIgnored, ha.ExitNotRun})
}

func (m *model) addGuest() {
	sid := ha.SID(fmt.Sprintf("%s:%d", pick(m, []string{"vm", "ct"}), 100+m.IntN(20)))
	if _, ok := m.services[sid]; ok {
		return
	}
	m.configure(sid, ha.ServiceConfig{
		Node: m.anyMember(), State: pick(m, []ha.RequestState{ha.RequestStarted, ha.RequestStarted, ha.RequestStopped}),
		Failback: m.IntN(2) == 0, AutoRebalance: m.IntN(4) > 0, MaxRelocate: m.IntN(3),
	})
	m.figures[sid] = usage.ServiceStats{CPU: 1, MaxCPU: 2, Mem: 1 << 30, MaxMem: 4 << 30}
}

func TestRandomHistories(t *testing.T) {
	const parts = 4
	for part := range parts {
		t.Run(fmt.Sprint(part), func(t *testing.T) {
			t.Parallel()
			seen := map[string]int{}
			for seed := part; seed < *histories; seed += parts {
				m := newModel(t, uint64(seed))
				for range 20 + m.IntN(20) {
					m.event(seen)
					m.round()
				}
				m.settle()
			}
			for _, e := range modelEvents {
				require.NotZero(t, seen[e.name], e.name)
			}
		})
	}
}
