//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

func report(b *testing.B, name string, times []time.Duration) {
	slices.Sort(times)
	b.Logf("%s: %v", name, times)
	b.ReportMetric(times[len(times)/2].Seconds(), "s/"+name)
}

// BenchmarkPowerCut cuts each node in turn, so also the master and the leader of etcd.
func BenchmarkPowerCut(b *testing.B) {
	c, _ := serving(b, false)
	var times []time.Duration
	for _, node := range names {
		c.moves(node)
		b.Logf("%s fails; the master is %s, the leader %s", node, c.master(), c.leader())
		times = append(times, c.recovers(node, powerCut))
		c.returns(node)
	}
	report(b, "failover", times)
}

// BenchmarkSet measures from the start of the command to the first or last act of the unit's process.
func BenchmarkSet(b *testing.B) {
	const runs = 11
	c, node := serving(b, false)
	times := map[string][]time.Duration{}
	for range runs {
		for _, state := range []string{"stopped", "started"} {
			time.Sleep(3 * time.Second) // a steady stream of events is rate-limited
			began := time.Now()
			c.run(node, "ha-manager set unit:"+web+" --state "+state)
			c.eventually(state, func() bool { return c.noted(web, state).After(began) })
			times[state] = append(times[state], c.noted(web, state).Sub(began))
		}
	}
	report(b, "stop", times["stopped"])
	report(b, "start", times["started"])
}

// BenchmarkIdle measures each daemon of the node that is master and runs both units.
func BenchmarkIdle(b *testing.B) {
	const period = time.Minute
	c, node := serving(b, true)
	units := []string{"pve-ha-member", "pve-ha-node", "pve-ha-crm", "pve-ha-lrm"}
	measure := func(unit string) (cpu time.Duration, pss int) {
		out := c.run(node, "cd /proc/$(systemctl show -P MainPID "+unit+"); cat task/*/schedstat | awk '{n += $1} END {printf \"%.0f\\n\", n}'; grep ^Pss: smaps_rollup")
		_, err := fmt.Sscanf(strings.Join(strings.Fields(out), " "), "%d Pss: %d", &cpu, &pss)
		require.NoError(b, err, out)
		return cpu, pss
	}
	time.Sleep(period / 2)
	before := map[string]time.Duration{}
	for _, unit := range units {
		before[unit], _ = measure(unit)
	}
	time.Sleep(period)
	b.Logf("%s is measured; the leader is %s", node, c.leader())
	for _, unit := range units {
		cpu, pss := measure(unit)
		b.ReportMetric(100*float64(cpu-before[unit])/float64(period), "%cpu/"+unit)
		b.ReportMetric(float64(pss)/1024, "MiB/"+unit)
	}
}

// BenchmarkClient measures for how long a client of the first recipe gets no answer. It cuts each node in turn.
func BenchmarkClient(b *testing.B) {
	c := machines(b)
	c.follow(webRecipe, func(string, ...any) {})
	s := c.watch(site)
	var moves, cuts []time.Duration
	for _, node := range slices.Concat(names, names, names) {
		if s.settled() != node {
			time.Sleep(10 * time.Second) // a steady stream of events is rate-limited
			moves = append(moves, s.outage(func() { s.relocate(node) })...)
		}
	}
	for _, node := range names {
		s.relocate(node)
		cuts = append(cuts, s.outage(func() { s.lose(node, powerCut) })...)
		s.welcome(node)
	}
	report(b, "relocation", moves)
	report(b, "power-cut", cuts)
}

// BenchmarkSwitchOutage disconnects all nodes, and measures from the end of the outage until the unit runs again.
// The outages differ in length, because TCP retransmits at growing intervals.
func BenchmarkSwitchOutage(b *testing.B) {
	b.Run("no carrier", func(b *testing.B) { switchOutages(b, networkCut, (*cluster).Mend) })
	b.Run("silent", func(b *testing.B) {
		drop := func(c *cluster, node string) error { return c.Node(node).Drop(bed.Everything, time.Now()) }
		pass := func(c *cluster, node string) error { return c.Node(node).Pass(time.Now()) }
		switchOutages(b, drop, pass)
	})
}

func switchOutages(b *testing.B, cut, mend func(c *cluster, node string) error) {
	c := bareWithTimeToStop(b).found("")
	c.put(store.FenceOptionsFile, "on-isolation: stop\n")
	c.serve(false)
	c.outlast() // the LRMs have read the setting
	var times []time.Duration
	for _, outage := range []time.Duration{30 * time.Second, 41 * time.Second, 88 * time.Second} {
		for _, node := range names {
			require.NoError(b, cut(c, node))
		}
		time.Sleep(outage)
		require.Empty(b, c.place(web))
		for _, node := range names {
			require.NoError(b, mend(c, node))
		}
		mended := time.Now()
		c.protected(web)
		c.protected(db)
		times = append(times, c.noted(web, "started").Sub(mended))
	}
	report(b, "resumption", times)
}
