package crm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
)

const (
	benchNodes  = 32
	benchGuests = 10_000
	benchRules  = 1000
)

// benchEnv is a large cluster in which nothing changes. It encodes the status
// like a real environment and parses the rules from text. Everything else that
// it returns is prepared.
type benchEnv struct {
	*fake
	guests  map[ha.SID]usage.Service
	written int // bytes
}

func (e *benchEnv) WriteManagerStatus(s *ha.ManagerStatus) error {
	e.written = len(s.Encode())
	return nil
}

func (e *benchEnv) BasicServices() (map[ha.SID]usage.Service, error)   { return e.guests, nil }
func (e *benchEnv) StaticServices() (map[ha.SID]usage.Service, error)  { return e.guests, nil }
func (e *benchEnv) DynamicServices() (map[ha.SID]usage.Service, error) { return e.guests, nil }

func benchNode(guest int) string { return fmt.Sprintf("node%02d", guest%benchNodes) }
func benchSID(guest int) ha.SID  { return ha.SID(fmt.Sprintf("vm:%d", 10_000+guest)) }

// newBenchEnv distributes the guests evenly over the nodes. All of them are
// running, and each LRM has just reported on all commands, so each service gets a
// new command, as in a real cluster without changes.
func newBenchEnv(tb testing.TB, mode placement.SchedulerMode, rules bool) (*benchEnv, *Manager) {
	tb.Helper()
	var nodes []string
	for i := range benchNodes {
		nodes = append(nodes, benchNode(i))
	}
	e := &benchEnv{fake: newFake(nodes...), guests: map[ha.SID]usage.Service{}}
	e.quiet = true
	e.manager = &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{}}
	for _, node := range nodes {
		e.manager.NodeStatus[node] = ha.NodeOnline
		e.lrms[node].Results = map[string]ha.Result{}
		e.sizes[node] = usage.NodeStats{CPU: 40, MaxCPU: 128, Mem: 1 << 40, MaxMem: 2 << 40}
	}
	for i := range benchGuests {
		sid, node, uid := benchSID(i), benchNode(i), benchUID(i)
		e.guest(sid, node, ha.RequestStarted)
		e.manager.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Started, Node: node, UID: uid, Running: true}
		e.lrms[node].Results[uid] = ha.Result{SID: sid, State: ha.Started}
		e.guests[sid] = usage.Service{
			Node: node, State: ha.RequestStarted, Running: true,
			Stats: &usage.ServiceStats{CPU: 0.1, MaxCPU: 4, Mem: 2 << 30, MaxMem: 8 << 30},
		}
	}
	e.scheduling.Mode = mode
	e.scheduling.AutoRebalance.Enabled = true
	if rules {
		e.rules = benchRuleText()
	}
	order := 0
	m, err := newMaster(e, Config{NewUID: func(state ha.ServiceState) string {
		randomUID(state) // only to include its cost
		order++
		return benchUID((order - 1) % benchGuests) // the services are processed in order
	}})
	require.NoError(tb, err)
	require.NoError(tb, m.Round())
	require.Equal(tb, benchGuests, order, "every service was given one new order")
	e.onLog = func(entry ha.Entry) { tb.Fatalf("the cluster is not at rest: %s", entry.Text) }
	require.NoError(tb, m.Round())
	require.Greater(tb, e.written, 90*benchGuests)
	return e, m
}

func benchUID(guest int) string { return fmt.Sprintf("order-22-letters-%05d", guest) }

// benchRuleText returns rules that are already satisfied: most name the node of
// ten guests each, the others keep three guests together or two apart.
func benchRuleText() string {
	var b strings.Builder
	guests := func(rule, slot, n int) string { // n guests on one node
		var sids []string
		for i := range n {
			sids = append(sids, string(benchSID(rule%benchNodes+benchNodes*(slot+n*(rule/benchNodes)+i))))
		}
		return strings.Join(sids, ",")
	}
	const home, together = benchRules * 7 / 10, benchRules / 10
	for i := range home {
		fmt.Fprintf(&b, "node-affinity: home%d\n\tresources %s\n\tnodes %s:2,%s:1\n\n", i, guests(i, 0, 10), benchNode(i), benchNode(i+1))
	}
	for i := range together {
		fmt.Fprintf(&b, "resource-affinity: together%d\n\tresources %s\n\taffinity positive\n\n", i, guests(i, 220, 3))
	}
	for i := range benchRules - home - together {
		fmt.Fprintf(&b, "resource-affinity: apart%d\n\tresources %s,%s\n\taffinity negative\n\n", i, benchSID(7500+2*i), benchSID(7501+2*i))
	}
	return b.String()
}

// BenchmarkRound measures a round of a cluster in which nothing changes,
// including the encoding of the status.
func BenchmarkRound(b *testing.B) {
	for _, mode := range []placement.SchedulerMode{placement.SchedulerBasic, placement.SchedulerStatic, placement.SchedulerDynamic} {
		for _, rules := range []int{0, benchRules} {
			b.Run(fmt.Sprintf("%s/rules=%d", mode, rules), func(b *testing.B) {
				_, m := newBenchEnv(b, mode, rules > 0)
				b.ReportAllocs()
				for b.Loop() {
					if err := m.Round(); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// BenchmarkBalancing measures the search for the best of all migrations. In a
// cluster that stays uneven, it happens in every third round.
func BenchmarkBalancing(b *testing.B) {
	for _, method := range []usage.Method{usage.BruteForce, usage.TOPSIS} {
		for _, rules := range []int{0, benchRules} {
			b.Run(fmt.Sprintf("%s/rules=%d", method, rules), func(b *testing.B) {
				e, m := newBenchEnv(b, placement.SchedulerDynamic, rules > 0)
				stats := e.sizes[benchNode(0)]
				stats.CPU = stats.MaxCPU
				e.sizes[benchNode(0)] = stats
				e.scheduling.AutoRebalance = placement.AutoRebalance{Enabled: true, Hold: 1, Margin: 100, Method: method}
				require.NoError(b, m.Round())
				p := placer(b, m)
				require.Positive(b, p.Usage.Imbalance())
				b.ReportAllocs()
				for b.Loop() {
					p.Rebalance(e.scheduling.AutoRebalance)
				}
			})
		}
	}
}

// BenchmarkRecoveryRound measures the round in which the services of lost nodes get new ones, without
// the moves of their configurations.
func BenchmarkRecoveryRound(b *testing.B) {
	for _, mode := range []placement.SchedulerMode{placement.SchedulerBasic, placement.SchedulerDynamic} {
		for _, nodes := range []int{1, 4, 15} {
			b.Run(fmt.Sprintf("%s/lost=%d", mode, nodes*benchGuests/benchNodes), func(b *testing.B) {
				for b.Loop() {
					b.StopTimer()
					e, m := newBenchEnv(b, mode, true)
					e.onLog, e.agentLock = nil, func(string) bool { return true }
					m.journal.cfg.Record = func(history.Event) {}
					for i := range nodes {
						e.members[benchNode(1+2*i)] = false
					}
					for range 9 {
						e.now += masterRoundTime
						require.NoError(b, m.Round())
					}
					e.now += masterRoundTime
					require.Equal(b, benchNode(1), e.services[benchSID(1)].Node)
					b.StartTimer()
					require.NoError(b, m.Round())
					require.NotEqual(b, benchNode(1), e.services[benchSID(1)].Node)
				}
			})
		}
	}
}
