package availability

import (
	"fmt"
	"hash/crc32"
	"strings"

	"pveha/testbed/storm"
	"pveha/testbed/storm/scenario"
)

// A table of chosen events finds only what its author thought of. This file generates every sequence of two
// ordinary events.

// kind is a kind of ordinary event.
type kind struct {
	name string
	// wholeCluster means that the event is not about one of the nodes.
	wholeCluster bool
	// changesNodeList leaves the event out in a pair, whose QDevice would have to be removed first, and beside a dead
	// node, for which the administrator would wait.
	changesNodeList bool
	// write adds the event to a scenario. node is the number of its node.
	write func(s *script, node int)
}

var kinds = []kind{
	{name: "dies", write: func(s *script, node int) { s.add(0, "leave node%d off", node) }},
	{name: "crashes", write: func(s *script, node int) { s.add(0, "lose-power node%d 40", node) }},
	{name: "reboots", write: func(s *script, node int) { s.add(0, "when-up node%[1]d reboot node%[1]d", node) }},
	{name: "halts", write: func(s *script, node int) { s.add(0, "when-up node%[1]d retire node%[1]d", node) }},
	{name: "upgrades", write: func(s *script, node int) {
		s.add(0, "when-up node%[1]d restart node%[1]d/lrm", node)
		s.add(25, "when-up node%[1]d restart node%[1]d/crm", node)
	}},
	{name: "corosync", write: func(s *script, node int) { s.add(0, "restart-cluster node%d corosync", node) }},
	{name: "cut15", write: func(s *script, node int) { s.add(0, "disconnect node%d 15", node) }},
	{name: "cut80", write: func(s *script, node int) { s.add(0, "disconnect node%d 80", node) }},
	{name: "guest", write: func(s *script, node int) { s.add(0, "guest-crash vm:10%d", node) }},
	{name: "receives", write: func(s *script, node int) {
		s.add(0, "when-up any command migrate vm:10%d node%d", node%s.nodes+1, node)
	}},
	{name: "maintenance", write: func(s *script, node int) { s.add(0, "when-up any command enable-node-maintenance node%d", node) }},
	{name: "backup", write: func(s *script, node int) { s.add(0, "when-up node%[1]d backup node%[1]d 5", node) }},
	// The node returns first, and the others follow at intervals.
	{name: "blackout", write: func(s *script, node int) {
		for i := range s.nodes {
			s.add(0, "lose-power node%d %d", (node-1+i)%s.nodes+1, 60+i*300/s.nodes)
		}
		for i := range s.added {
			s.add(0, "lose-power node%d 300", s.nodes+i+1)
		}
	}},
	{name: "deleted", changesNodeList: true, write: func(s *script, node int) {
		s.add(0, "when-up node%[1]d retire node%[1]d", node)
		s.add(12, "delete-node node%d", node)
	}},
	{name: "coldstart", wholeCluster: true, write: func(s *script, _ int) {
		for i := range s.nodes + s.added {
			s.add(0, "shutdown-for node%d %d", i+1, switchedOffFor)
		}
	}},
	{name: "ups", wholeCluster: true, write: func(s *script, _ int) { s.add(0, "cluster-shutdown-for %d", switchedOffFor) }},
	{name: "disarm", wholeCluster: true, write: func(s *script, _ int) { s.add(0, "when-up any disarm-for 80") }},
	{name: "added", wholeCluster: true, changesNodeList: true, write: func(s *script, _ int) {
		s.added++
		s.add(0, "add-node node%d", s.nodes+s.added)
	}},
}

var (
	starts = []start{
		{Nodes: pairSize},
		{Nodes: 3},
		{Nodes: 5},
		{Nodes: pairSize, dead: 1},
		{Nodes: 3, dead: 1},
		{Nodes: 5, dead: 1},
	}
	// gaps are the seconds from the first event to the second.
	gaps = []int{4, 12, 30, 60, 100, 300}
	// places are the nodes of the two events. node1 is the master.
	places = [][2]int{{1, 1}, {1, 2}, {2, 1}, {2, 2}, {2, 3}}
)

// pairSize is the size of the cluster that has a QDevice.
const pairSize = 2

// start is the cluster before the first event.
type start struct {
	Nodes int
	dead  int // so many of the last nodes were fenced long ago, and stay off
}

func (s start) alive() int { return s.Nodes - s.dead }

// Cluster returns a name such as "3-nodes", or "2-of-3-nodes" beside a dead node.
func (s start) Cluster() string {
	if s.dead > 0 {
		return fmt.Sprintf("%d-of-%d-nodes", s.alive(), s.Nodes)
	}
	return fmt.Sprintf("%d-nodes", s.Nodes)
}

// step is one event of a combination.
type step struct {
	*kind
	node int // 0 for the whole cluster
}

func (k *kind) on(node int) step {
	if k.wholeCluster {
		node = 0
	}
	return step{k, node}
}

func (s step) fits(cluster start) bool {
	fixedNodeList := cluster.Nodes == pairSize || cluster.dead > 0
	if s.changesNodeList && fixedNodeList {
		return false
	}
	return s.node <= cluster.alive()
}

func (s step) String() string {
	if s.wholeCluster {
		return s.name
	}
	return fmt.Sprintf("%s-%d", s.name, s.node)
}

// Combination is two ordinary events in a row, on a cluster with one guest for each node.
type Combination struct {
	start
	first, second step
	gap           int
}

// String returns a name such as "3-nodes-dies-2-reboots-1-after-60".
func (c Combination) String() string {
	return fmt.Sprintf("%s-%s-%s-after-%d", c.Cluster(), c.first, c.second, c.gap)
}

// Combinations returns all combinations, in a fixed order.
func Combinations() (all []Combination) {
	for _, cluster := range starts {
		for _, steps := range sequences() {
			if !steps[0].fits(cluster) || !steps[1].fits(cluster) {
				continue
			}
			for _, gap := range gaps {
				all = append(all, Combination{start: cluster, first: steps[0], second: steps[1], gap: gap})
			}
		}
	}
	return all
}

// seeds is how many seeds the combinations choose from. With a shared seed, chance would favour or harm them together.
const seeds = 1_000_003

// choose returns a number below n that depends only on a name.
func choose(name string, n int) int { return int(crc32.ChecksumIEEE([]byte(name)) % uint32(n)) }

// sequences returns each ordered pair of events in each of the places.
func sequences() (all [][2]step) {
	seen := map[[2]step]bool{}
	for first := range kinds {
		for second := range kinds {
			for _, place := range places {
				steps := [2]step{kinds[first].on(place[0]), kinds[second].on(place[1])}
				if !seen[steps] {
					seen[steps] = true
					all = append(all, steps)
				}
			}
		}
	}
	return all
}

// The times of a scenario, in seconds.
const (
	firstEventAt = 100
	// longAgo is how long a dead node has been off at the first event.
	longAgo = 300
	// switchedOffFor is the time from a shutdown of all nodes until they are switched on.
	switchedOffFor = 240
	// longestRun counts from the last event. It covers a blackout, and a failover after it.
	longestRun = 700
	// undisturbedFor ends a run early. A watchdog that is about to expire has done so by then.
	undisturbedFor = 95
)

// script collects the events of a scenario.
type script struct {
	nodes int // at the beginning
	added int // the nodes that are added later
	now   int // the time of the event that is being written
	last  int // the time of the latest line
	lines strings.Builder
}

func (s *script) add(delay int, format string, args ...any) {
	s.last = max(s.last, s.now+delay)
	fmt.Fprintf(&s.lines, "at %d %s\n", s.now+delay, fmt.Sprintf(format, args...))
}

// Scenario returns the combination on one stack. The name determines its seed, and at which phase of the daemons'
// round its events come.
func (c Combination) Scenario(stack scenario.Stack) (*scenario.Scenario, error) {
	return c.shiftedScenario(stack, 0)
}

// shiftedScenario is Scenario with a phase that is later by shift.
func (c Combination) shiftedScenario(stack scenario.Stack, shift int) (*scenario.Scenario, error) {
	s := &script{nodes: c.Nodes, now: firstEventAt}
	s.add(0, "on-call")
	for node := c.alive() + 1; node <= c.Nodes; node++ {
		s.add(0, "leave node%d off", node)
		s.now += longAgo
		s.add(0, "measure")
	}
	c.first.write(s, c.first.node)
	s.now += c.gap
	c.second.write(s, c.second.node)
	s.now = s.last
	s.add(0, "end-when-running %d", undisturbedFor)

	text := &s.lines
	fmt.Fprintf(text, "seed %d\nmaster node1\nsteady 3\nend %d\n", choose(c.String(), seeds), s.last+longestRun)
	for i := range c.Nodes + s.added {
		fmt.Fprintf(text, "node node%d %[2]s %[2]s\n", i+1, stack)
	}
	for i := range c.Nodes {
		fmt.Fprintf(text, "guest vm:10%[1]d node%[1]d started\n", i+1)
	}
	text.WriteString("corosync token=3000 token_coefficient=650")
	if c.Nodes == pairSize {
		text.WriteString(" qdevice")
	}
	h, err := storm.Decode(strings.NewReader(text.String()))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c, err)
	}
	return atPhase(h.OnStack(stack), choose(c.String(), phases)+shift), nil
}
