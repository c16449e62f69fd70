package storm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/testbed/kit/sample"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// The seconds of a scenario at which a question is asked, the thing is done, and all has settled.
const (
	questionAt = 200
	executeAt  = 205
	resultAt   = 600
)

// drawn is a random cluster that is at rest when the question is asked.
type drawn struct {
	*rand.Rand
	text  string
	nodes []string
	sids  []string
}

func (d *drawn) node() string { return d.nodes[d.IntN(len(d.nodes))] }

// drawCluster gives the nodes random votes, and the guests random rules. No action on a guest fails.
func drawCluster(seed uint64) *drawn {
	d := &drawn{Rand: rand.New(rand.NewPCG(seed, 35)), text: fmt.Sprintf("seed %d\nbenign\n", seed)}
	votes := "corosync"
	for i := range 2 + d.IntN(4) {
		d.nodes = append(d.nodes, scenario.NodeName(i))
		d.text += fmt.Sprintf("node %[1]s native native\nwatchdog %[1]s grace 20 s, client 60 s, device 10 s\n", scenario.NodeName(i))
		if d.IntN(3) == 0 {
			votes += fmt.Sprintf(" %s=%d", scenario.NodeName(i), 2+d.IntN(3))
		}
	}
	if len(d.nodes)%2 == 0 && d.IntN(2) == 0 {
		votes += " qdevice"
	}
	d.text += votes + "\n"
	for i := range 6 {
		d.sids = append(d.sids, []string{"vm:", "ct:"}[i%2]+strconv.Itoa(100+i))
		d.text += fmt.Sprintf("guest %s %s started\n", d.sids[i], d.node())
	}
	rules := fmt.Sprintf("node-affinity: place\n\tnodes %s\n\tresources vm:100\n\tstrict %d\n\nresource-affinity: pair\n\taffinity %s\n\tresources ct:101,vm:102\n",
		d.node(), d.IntN(2), []string{"positive", "negative"}[d.IntN(2)])
	d.text += fmt.Sprintf("file ha/rules.cfg %q\n", rules)
	return d
}

// places returns where the guests run, "" for nowhere.
func (a *asked) places(second int) map[ha.SID]string {
	places := map[ha.SID]string{}
	a.at(second, func() {
		for _, g := range a.Scenario.Guests {
			places[g.SID] = strings.Join(a.RunsOn(g.SID), " and ")
		}
	})
	return places
}

// predicted returns where the guests run after what a report tells.
func predicted(before map[ha.SID]string, r *whatif.Report) map[ha.SID]string {
	after := maps.Clone(before)
	for _, c := range r.Services {
		after[c.SID] = c.To
		if c.Lost || c.State == ha.Stopped {
			after[c.SID] = ""
		}
	}
	for sid := range after {
		if !r.Quorate {
			after[sid] = ""
		}
	}
	return after
}

// The real daemons run on an emulated corosync, which counts the votes with code of its own.
func TestPredictedLossesHappen(t *testing.T) {
	outcomes := map[string]int{}
	for seed := range uint64(sample.Size(400)) {
		d := drawCluster(seed)
		lost := slices.Compact(slices.Sorted(slices.Values([]string{d.node(), d.node()}[:1+d.IntN(2)])))
		for _, node := range lost {
			d.text += fmt.Sprintf("at %d leave %s off\n", executeAt, node)
		}
		a := newAsked(t, d.text+fmt.Sprintf("end %d\n", resultAt+1))
		a.Scenario.Ignored = []string{"I8"} // nodes that lose their quorum are reset
		answer := a.manager(questionAt, d.node(), "simulate", "--json", "--fail", strings.Join(lost, ","))
		before, after := a.places(questionAt), a.places(resultAt)
		var quorate, moves bool
		a.at(questionAt, func() { moves = slices.ContainsFunc(a.Nodes, func(n *cluster.Node) bool { return len(n.Tasks) > 0 }) })
		a.at(resultAt, func() {
			quorate = slices.ContainsFunc(a.Nodes, func(n *cluster.Node) bool { return !slices.Contains(lost, n.Name) && n.Emu.Quorate() })
		})
		result := a.run()
		isRestarting := slices.Contains(slices.Collect(maps.Values(before)), "") // the last step of an offline migration
		if moves || isRestarting {
			continue // nobody can know whether that migration ends before the loss
		}

		r := answer.report(t)
		require.Equal(t, quorate, r.Quorate, d.text)
		require.Equal(t, predicted(before, r), after, "%s\n%s", d.text, answer.out)
		require.Equal(t, !slices.Contains(slices.Collect(maps.Values(after)), ""), answer.exit == 0, "%s\n%s", d.text, answer.out)
		outcomes[fmt.Sprintf("quorum %t, most nodes %t", quorate, 2*len(lost) < len(d.nodes))]++
		for _, line := range result.Journal {
			if strings.Contains(line.Text, "recover service") && len(lost) == 1 {
				// On the virtual clock. The last refresh of the lock, and the poll of the master, may each be a round away.
				require.InDelta(t, r.Seconds, (line.At - executeAt*time.Second).Seconds(), 20, "%s\n%s", d.text, answer.out)
			}
		}
	}
	t.Log(outcomes)
	require.Len(t, outcomes, 4, "counting the nodes would be wrong in both ways")
}

func TestPredictedMaintenanceHappens(t *testing.T) {
	const questionAt, executeAt, resultAt = 400, 405, 800 // a slow move at the start has ended by then
	moved := 0
	for seed := range uint64(sample.Size(100)) {
		d := drawCluster(seed)
		node := d.node()
		a := newAsked(t, d.text+fmt.Sprintf("at %d command enable-node-maintenance %s\nend %d\n", executeAt, node, resultAt+1))
		answer := a.manager(questionAt, node, "simulate", "--json", "--maintenance", node)
		before, after := a.places(questionAt), a.places(resultAt)
		a.run()
		r := answer.report(t)
		require.Equal(t, predicted(before, r), after, "%s\n%s", d.text, answer.out)
		require.Equal(t, !slices.Contains(slices.Collect(maps.Values(after)), node), answer.exit == 0, "%s\n%s", d.text, answer.out)
		moved += len(r.Services)
	}
	require.Greater(t, moved, 10)
}

func TestPredictedRebootsHappen(t *testing.T) {
	for i, policy := range []string{"conditional", "freeze", "failover", "migrate"} {
		text := "seed 1\nbenign\nguest vm:100 node1 started\nguest vm:101 node2 started\nguest vm:102 node2 started\nguest vm:103 node2 stopped\n"
		for n := range 3 {
			text += fmt.Sprintf("node %s native native\n", scenario.NodeName(n))
		}
		text += fmt.Sprintf("file datacenter.cfg %q\n", "ha: shutdown_policy="+policy+"\n")
		text += fmt.Sprintf("file ha/rules.cfg %q\n", "node-affinity: pin\n\tnodes node2\n\tresources vm:102\n\tstrict 1\n")
		a := newAsked(t, text+fmt.Sprintf("at %d reboot node2\nend 900\n", executeAt))
		answer := a.manager(questionAt, "node1", "simulate", "--json", "--reboot", "node2")
		down := map[ha.SID]bool{}
		for second := executeAt; second < 900; second += 5 {
			places, later := a.places(second), a.places(second+2) // a live migration pauses for less
			a.at(second+3, func() {
				for sid, node := range places {
					if node == "" && later[sid] == "" && sid != "vm:103" {
						down[sid] = true
					}
				}
			})
		}
		a.run()
		reported := map[ha.SID]bool{}
		for _, p := range answer.report(t).Problems {
			if p.Kind.Fatal() {
				reported[p.SID] = true
			}
		}
		require.Equal(t, down, reported, policy)
		require.Len(t, down, []int{2, 2, 2, 1}[i], policy)
		require.Equal(t, 1, answer.exit)
	}
}

func TestPredictedChangesHappen(t *testing.T) {
	changes, refusals := 0, 0
	for seed := range uint64(sample.Size(140)) {
		d := drawCluster(seed)
		args := strings.Fields([]string{
			"rules add node-affinity new --resources ct:103,vm:104 --nodes " + d.node(),
			"rules add resource-affinity new --affinity negative --resources vm:104,ct:105",
			"rules add resource-affinity new --affinity positive --resources vm:102,ct:105",
			"rules add node-affinity new --resources vm:100 --nodes " + d.node(),
			"rules set node-affinity place --nodes " + d.node(),
			"set ct:105 --state stopped",
			"rules remove pair",
		}[seed%7])
		a := newAsked(t, d.text+fmt.Sprintf("end %d\n", resultAt+1))
		a.Scenario.Ignored = []string{"I14"} // the storm knows only the causes that its events give
		answer := a.manager(questionAt, "node1", append(args, "--dry-run", "--json")...)
		executed := a.manager(executeAt+60, "node2", args...)
		before, after := a.places(executeAt+60), a.places(resultAt) // what is about to happen anyway is not in the report
		a.run()
		if executed.exit != 0 {
			require.Equal(t, *executed, *answer, "the same refusal")
			refusals++
			continue
		}
		r := answer.report(t)
		require.Equal(t, predicted(before, r), after, "%s\n%v\n%s", d.text, args, answer.out)
		changes += len(r.Services)
	}
	require.Greater(t, changes, 4)
	require.Positive(t, refusals)
}
