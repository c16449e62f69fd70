package crm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

// uneven returns a cluster whose first node carries the whole load: four guests
// that use an eighth of the node each. Its imbalance is at the maximum.
func uneven(t *testing.T, kind string) (*fake, *Manager) {
	t.Helper()
	services := map[ha.SID]*ha.ServiceStatus{}
	for i := range 4 {
		services[ha.SID(fmt.Sprintf("%s:%d", kind, i+1))] = &ha.ServiceStatus{State: ha.Started, Node: "node1", UID: "o", Running: true}
	}
	f, m := managing(t, services)
	for sid := range services {
		f.figures[sid] = usage.ServiceStats{CPU: 1, MaxCPU: 1, Mem: 4 << 30, MaxMem: 4 << 30}
	}
	f.sizes["node1"] = usage.NodeStats{CPU: 4, MaxCPU: 8, Mem: 16 << 30, MaxMem: 32 << 30}
	f.scheduling.Mode = placement.SchedulerDynamic
	f.scheduling.AutoRebalance.Enabled = true
	return f, m
}

func TestBalancingHoldsOnForSomeRounds(t *testing.T) {
	f, m := uneven(t, "vm")
	require.Equal(t, []string{"info: switching scheduler mode from 'basic' to 'dynamic'"}, f.rounds(t, m, 2))
	require.Equal(t, []string{
		"info: auto rebalance - migrate vm:1 to node2 (expected change for imbalance from 100.0% to 66.1%)",
		"info: got crm command: migrate vm:1 node2",
		"info: migrate service 'vm:1' to node 'node2'",
		"info: service 'vm:1': state changed from 'started' to 'migrate'  (node = node1, target = node2)",
	}, f.rounds(t, m, 1))
	require.Empty(t, f.rounds(t, m, 5), "not while something moves")
	require.Zero(t, m.memory.ImbalancedRounds)
}

func TestBalancingCountsRoundsInARow(t *testing.T) {
	f, m := uneven(t, "vm")
	f.rounds(t, m, 2)
	busy := f.sizes["node1"]
	f.sizes["node1"] = f.sizes["node2"]
	f.rounds(t, m, 1)
	f.sizes["node1"] = busy
	require.Empty(t, f.rounds(t, m, 2))
	require.NotEmpty(t, f.rounds(t, m, 1))
}

func TestBalancing(t *testing.T) {
	const (
		toNode2   = "info: auto rebalance - migrate vm:1 to node2 (expected change for imbalance from 100.0% to 66.1%)"
		container = "info: auto rebalance - relocate ct:1 to node2 (expected change for imbalance from 100.0% to 66.1%)"
	)
	for name, test := range map[string]struct {
		kind   string
		change func(f *fake)
		want   string // "": nothing is moved
	}{
		"by brute force":                    {change: func(*fake) {}, want: toNode2},
		"by TOPSIS":                         {change: func(f *fake) { f.scheduling.AutoRebalance.Method = usage.TOPSIS }, want: toNode2},
		"by a method not known":             {change: func(f *fake) { f.scheduling.AutoRebalance.Method = "levitate" }},
		"by what is configured":             {change: func(f *fake) { f.scheduling.Mode = placement.SchedulerStatic }, want: toNode2},
		"not by number":                     {change: func(f *fake) { f.scheduling.Mode = placement.SchedulerBasic }},
		"not by a mode not known":           {change: func(f *fake) { f.scheduling.Mode = "levitate" }},
		"of containers":                     {kind: "ct", change: func(*fake) {}, want: container},
		"only where it is enabled":          {change: func(f *fake) { f.scheduling.AutoRebalance.Enabled = false }},
		"only above the threshold":          {change: func(f *fake) { f.scheduling.AutoRebalance.Threshold = 101 }},
		"at a margin it reaches":            {change: func(f *fake) { f.scheduling.AutoRebalance.Margin = 33 }, want: toNode2},
		"not at a margin it does not reach": {change: func(f *fake) { f.scheduling.AutoRebalance.Margin = 34 }},
		"every service is exempt": {change: func(f *fake) {
			for sid, cfg := range f.services {
				cfg.AutoRebalance = false
				f.configure(sid, cfg)
			}
		}},
		"nothing may move": {change: func(f *fake) {
			f.rules = "node-affinity: pin\n\tresources vm:1,vm:2,vm:3,vm:4\n\tnodes node1\n\tstrict 1\n"
		}},
		"not while a service has a command": {change: func(f *fake) { f.commands = "migrate vm:4 node3" }},
		"not while disarming":               {change: func(f *fake) { f.commands = "disarm-ha freeze" }},
	} {
		t.Run(name, func(t *testing.T) {
			kind := test.kind
			if kind == "" {
				kind = "vm"
			}
			f, m := uneven(t, kind)
			f.scheduling.AutoRebalance.Hold = 1
			test.change(f)
			found := ""
			for _, line := range f.rounds(t, m, 1) {
				if strings.Contains(line, "auto rebalance") {
					found = line
				}
			}
			require.Equal(t, test.want, found)
		})
	}
}

// Otherwise every imbalance would cause a migration, and the guests would move
// all the time.
func TestBalancingWithoutAnyLimitIsOff(t *testing.T) {
	f, m := uneven(t, "vm")
	f.scheduling.AutoRebalance = placement.AutoRebalance{Enabled: true, Hold: 1, Method: usage.BruteForce}
	f.rounds(t, m, 1)
	const warning = "warning: auto-rebalance threshold and margin both 0%, skipping load balancing -" +
		" set at least one to a positive value to avoid migration churn"
	require.Equal(t, []string{warning, warning}, f.rounds(t, m, 2))
	f.scheduling.AutoRebalance.Margin = 0.1
	require.Contains(t, f.rounds(t, m, 1)[0], "auto rebalance - migrate vm:1 to node2")
}

func TestStatusHasImbalance(t *testing.T) {
	f, m := uneven(t, "vm")
	f.scheduling.AutoRebalance.Enabled = false
	f.rounds(t, m, 1)
	require.InDelta(t, 1, *f.manager.Imbalance, 1e-9)
	f.commands = "disarm-ha freeze"
	f.rounds(t, m, 2)
	require.InDelta(t, 1, *f.manager.Imbalance, 1e-9)
	f.scheduling.Mode = placement.SchedulerBasic
	f.rounds(t, m, 1)
	require.Zero(t, *f.manager.Imbalance)

	// The imbalance is different each time the nodes are measured. That alone
	// is no reason to write the status.
	f.scheduling.Mode = placement.SchedulerDynamic
	f.taken()
	require.NoError(t, m.ExtraRound())
	require.NotContains(t, f.taken(), "write manager status")
}

// Balancing starts if the imbalance is above the threshold and the improvement
// is at least the margin.
func TestBalancingAtItsLimits(t *testing.T) {
	f, m := uneven(t, "vm")
	opts := &f.scheduling.AutoRebalance
	opts.Hold, opts.Threshold = 1, 200
	f.rounds(t, m, 1)
	p := placer(t, m)
	imbalance := p.Usage.Imbalance()
	found, _, ok := p.Rebalance(*opts)
	require.True(t, ok)
	gain := (imbalance - found.Imbalance) / imbalance

	opts.Threshold, opts.Margin = 100*imbalance, 100*gain
	require.Empty(t, f.rounds(t, m, 1))
	opts.Threshold, opts.Margin = 99.9*imbalance, 100.1*gain
	require.Empty(t, f.rounds(t, m, 1))
	opts.Margin = 99.9 * gain
	require.NotEmpty(t, f.rounds(t, m, 1))
}

// A service without figures cannot be scored, and prevents the choice among the
// others.
func TestBalancingReportsWhatIsMissing(t *testing.T) {
	f, m := uneven(t, "vm")
	delete(f.figures, "vm:1")
	f.scheduling.AutoRebalance.Hold = 1
	log := f.rounds(t, m, 1)
	require.Equal(t, []string{
		"info: switching scheduler mode from 'basic' to 'dynamic'",
		"warning: unable to add service 'vm:1' - did not get dynamic service usage information for 'vm:1'",
		"warning: unable to score best balancing migration - leader 'vm:1' is not present in the cluster usage",
	}, log)
}

func TestBalancingMovesABundleAsAWhole(t *testing.T) {
	f, m := uneven(t, "vm")
	f.rules = "resource-affinity: pair\n\tresources vm:1,vm:3\n\taffinity positive\n"
	f.scheduling.AutoRebalance.Hold = 1
	log := f.rounds(t, m, 1)
	require.Equal(t, []string{
		"info: auto rebalance - migrate vm:1 to node2 (expected change for imbalance from 100.0% to 50.0%)",
		"info: got crm command: migrate vm:1 node2",
		"info: crm command 'migrate vm:1 node2' - migrate service 'vm:3' to node 'node2' (service 'vm:3' in positive affinity with service 'vm:1')",
	}, log[1:4])
	require.Equal(t, ha.Migrate, f.manager.ServiceStatus["vm:3"].State)
}
