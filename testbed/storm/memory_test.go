package storm

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

const nodeGiB = 64

// usage is the memory that nodes use by themselves and that running guests use, in GiB.
type usage struct {
	nodes  map[string]int
	guests map[ha.SID]int
}

// report lets each node publish its usage every ten seconds until a second of the scenario, with the columns and in
// the order of pvestatd (pve-manager, Service/pvestatd.pm).
func (a *asked) report(u usage, until int) {
	for second := 60; second < until; second += 10 {
		a.at(second, func() {
			for _, n := range a.Nodes {
				if n.Power && n.Emu.Quorate() {
					a.publishUsage(n, u)
				}
			}
		})
	}
}

func (a *asked) publishUsage(n *cluster.Node, u usage) {
	now, used := cluster.Epoch.Add(a.Loop.Now()).Unix(), u.nodes[n.Name]
	publish := func(key, row string) { a.Must(n.Emu.IPC().SetStatus("rrd/"+key, []byte(row+"\x00"))) }
	for sid := range n.Guests {
		used += u.guests[sid]
	}
	publish("pve-node-9.0/"+n.Name, fmt.Sprintf("3600::%d:0.5:16:0.05:0:%d:%d", now, nodeGiB<<30, used<<30))
	for _, g := range a.Scenario.Guests {
		if m := n.Guests[g.SID]; m != nil {
			uptime := (a.Loop.Now() - m.Since) / time.Second
			publish("pve-vm-9.0/"+g.SID.Name(), fmt.Sprintf("%d:guest:running:0:%d:1:0.05:%d:%d", uptime, now, 128<<30, u.guests[g.SID]<<30))
		}
	}
}

// Unless memory decides, node1 gets the guests of node3, because it has the fewest.
func TestMemoryOfTheTarget(t *testing.T) {
	tenOnNode3 := usage{nodes: map[string]int{"node1": 44, "node2": 2}, guests: map[ha.SID]int{}}
	for id := 103; id <= 112; id++ {
		tenOnNode3.guests[ha.SID(fmt.Sprint("vm:", id))] = 6
	}
	large := map[ha.SID]int{"vm:103": 24}
	one, ten := []int{2, 2, 3}, []int{2, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3}
	for name, test := range map[string]struct {
		homes     []int
		usage     usage
		lines     []string
		statdDies bool
		want      string
	}{
		"free node is chosen":          {homes: one, usage: usage{map[string]int{"node1": 50, "node2": 2}, large}, want: "0-3-0"},
		"both nodes have room":         {homes: one, usage: usage{map[string]int{"node1": 39, "node2": 2}, large}, want: "1-2-0"},
		"no node has room":             {homes: one, usage: usage{map[string]int{"node1": 60, "node2": 45}, large}, want: "1-2-0"},
		"pvestatd is dead":             {homes: one, usage: usage{map[string]int{"node1": 50, "node2": 2}, large}, statdDies: true, want: "1-2-0"},
		"ten guests do not overflow":   {homes: ten, usage: tenOnNode3, want: "3-9-0"},
		"memory comes before a spread": {homes: one, usage: usage{map[string]int{"node1": 50, "node2": 2}, large}, lines: []string{spreadAll, pinned}, want: "0-3-0"},
		"priority comes first": {
			homes: one, usage: usage{map[string]int{"node1": 50, "node2": 2}, large}, want: "1-2-0",
			lines: []string{fileLine("ha/rules.cfg", "node-affinity: home\n\tresources vm:103\n\tnodes node3:3,node1:2,node2:1\n")},
		},
		"container with a large limit and little usage": {
			homes: []int{2, 2}, usage: usage{map[string]int{"node1": 50, "node2": 2}, map[ha.SID]int{"ct:103": 1}}, want: "1-2-0",
			lines: []string{"guest ct:103 node3 started", fileLine("nodes/node3/lxc/103.conf", "memory: 131072\n")},
		},
	} {
		for event, option := range map[string]string{"leave node3 off": "--fail", "command enable-node-maintenance node3": "--maintenance"} {
			t.Run(name+option, func(t *testing.T) {
				a := threeNodes(t, test.homes, append(test.lines, "at 205 "+event, "end 601")...)
				until := 600
				if test.statdDies {
					until = 120
				}
				a.report(test.usage, until)
				answer := a.manager(201, "node2", "simulate", "--json", option, "node3")
				first := a.Scenario.Guests[2].SID
				explained := a.manager(201, "node1", "explain", string(first))
				before, after := a.places(201), a.places(600)
				a.runAndReplay()
				require.Equal(t, test.want, shares(after))
				require.Equal(t, predicted(before, answer.report(t)), after)
				require.Contains(t, explained.oneLine(), fmt.Sprintf("the loss or maintenance of 'node3': to '%s'", after[first]))
			})
		}
	}
}

// pinned keeps the first two guests on node2.
var pinned = fileLine("ha/rules.cfg", "node-affinity: home\n\tresources vm:101,vm:102\n\tnodes node2\n")

func TestMemoryIsIgnoredByAPerlMaster(t *testing.T) {
	a := threeNodesUnder(t, scenario.Perl, []int{2, 2, 3}, "at 205 command enable-node-maintenance node3", "end 401")
	a.report(usage{map[string]int{"node1": 50, "node2": 2}, map[ha.SID]int{"vm:103": 24}}, 400)
	answer := a.manager(201, "node2", "simulate", "--json", "--maintenance", "node3")
	before, after := a.places(201), a.places(400)
	a.run()
	require.Equal(t, "node1", after["vm:103"])
	require.Equal(t, predicted(before, answer.report(t)), after)
}

func TestMemoryOfGuestsOutsideHACountsInADrain(t *testing.T) {
	outside := []ha.SID{"vm:103", "vm:104", "vm:105"}
	a := threeNodes(t, []int{2, 2, 3, 3, 3}, "at 150 set vm:103 ignored", "at 150 set vm:104 ignored", "at 150 set vm:105 ignored", "end 211")
	a.report(usage{map[string]int{"node1": 34, "node2": 2}, map[ha.SID]int{"vm:103": 20, "vm:104": 20, "vm:105": 20}}, 210)
	var drain *whatif.Drain
	a.prepare = func(env *hactl.Env, _ *hactl.Stdio) {
		plain := env.NewPredictor
		env.NewPredictor = func(ctx context.Context, s *snapshot.Snapshot) (hactl.Predictor, error) {
			predictor, err := plain(ctx, s)
			if model, ok := predictor.(*whatif.Model); ok && err == nil {
				drain, err = model.Drain(whatif.DrainRequest{Node: "node3", Running: outside})
			}
			return predictor, err
		}
	}
	answer := a.manager(201, "node1", "simulate", "--maintenance", "node3")
	a.run()
	require.NotNil(t, drain, answer.out)
	targets := map[ha.SID]string{}
	for _, d := range drain.Guests {
		targets[d.SID] = d.Target
	}
	require.Equal(t, map[ha.SID]string{"vm:103": "node1", "vm:104": "node2", "vm:105": "node2"}, targets)
}
