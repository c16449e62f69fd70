package storm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/replay"
	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// threeNodes returns a cluster in which no action on a guest fails. It has the VMs 101, 102 and so on, on the nodes
// with the given numbers, and further lines of a scenario.
func threeNodes(t *testing.T, homes []int, lines ...string) *asked {
	t.Helper()
	return threeNodesUnder(t, scenario.Native, homes, lines...)
}

// threeNodesUnder is threeNodes with the CRMs of a stack.
func threeNodesUnder(t *testing.T, crm scenario.Stack, homes []int, lines ...string) *asked {
	t.Helper()
	var text strings.Builder
	text.WriteString("seed 1\nsteady 3\nmaster node1\n")
	for i := 1; i <= 3; i++ {
		fmt.Fprintf(&text, "node node%[1]d %[2]s native\nwatchdog node%[1]d grace 20 s, client 60 s, device 10 s\n", i, crm)
	}
	for i, node := range homes {
		fmt.Fprintf(&text, "guest vm:%d node%d started\n", 101+i, node)
	}
	a := newAsked(t, text.String()+strings.Join(lines, "\n")+"\n")
	a.Records.Complete = true
	return a
}

func fileLine(name, text string) string { return fmt.Sprintf("file %s %q", name, text) }

var spreadAll = fileLine("ha/go-policies.cfg", "spread: web\n\tall\n")

// runAndReplay plays a scenario, and then its recorded rounds.
func (a *asked) runAndReplay() *Result {
	a.t.Helper()
	result := a.run()
	rounds := replay.Play(result.Events)
	require.NotEmpty(a.t, rounds)
	for _, round := range rounds {
		require.Empty(a.t, round.Differences, "at %v", round.Time.Time().Sub(cluster.Epoch))
	}
	return result
}

// shares returns how many guests run on each of three nodes, such as "2-2-2".
func shares(places map[ha.SID]string) string {
	counts := map[string]int{}
	for _, node := range places {
		counts[node]++
	}
	return fmt.Sprintf("%d-%d-%d", counts["node1"], counts["node2"], counts["node3"])
}

func spreadMoves(r *Result) int { return strings.Count(r.Log(), "spread policy 'web': moving service") }

// oneLine undoes the wrapping of a command's output.
func (c *call) oneLine() string { return strings.Join(strings.Fields(c.out), " ") }

func TestSpreadOfThreeOnThree(t *testing.T) {
	for lost, left := range map[string][]string{"node1": {"0-2-1", "0-1-2"}, "node2": {"2-0-1", "1-0-2"}, "node3": {"2-1-0", "1-2-0"}} {
		t.Run("loss of "+lost, func(t *testing.T) {
			a := threeNodes(t, []int{1, 2, 3}, spreadAll, "at 205 leave "+lost+" off", "at 605 revive "+lost, "end 901")
			each := a.manager(200, "node1", "simulate", "--each")
			answer := a.manager(200, "node2", "simulate", "--json", "--fail", lost)
			before, during, after := a.places(200), a.places(600), a.places(900)
			result := a.runAndReplay()
			require.Zero(t, each.exit, each.out)
			require.Contains(t, left, shares(during))
			require.Equal(t, predicted(before, answer.report(t)), during)
			require.Equal(t, "1-1-1", shares(after))
			require.Equal(t, 1, spreadMoves(result))
		})
	}

	t.Run("maintenance", func(t *testing.T) {
		a := threeNodes(t, []int{1, 2, 3}, spreadAll,
			"at 205 command enable-node-maintenance node3", "at 405 command disable-node-maintenance node3", "end 701")
		answer := a.manager(200, "node2", "simulate", "--json", "--maintenance", "node3")
		note := a.manager(400, "node1", "doctor", "--all")
		before, during, after := a.places(200), a.places(400), a.places(700)
		result := a.runAndReplay()
		require.Equal(t, "2-1-0", shares(during))
		require.Equal(t, predicted(before, answer.report(t)), during)
		require.Contains(t, note.oneLine(), "spread policy 'web': vm:101, vm:103 share node1")
		require.Equal(t, before, after)
		require.Zero(t, spreadMoves(result), "the return from the maintenance is the only move")
	})

	t.Run("doctor's advice replaces a negative rule", func(t *testing.T) {
		a := threeNodes(t, []int{1, 2, 3}, fileLine("ha/rules.cfg", "resource-affinity: etcd\n\taffinity negative\n\tresources vm:101,vm:102,vm:103\n"), "end 231")
		add := []string{"policy", "add", "spread", "etcd", "--resources", "vm:101,vm:102,vm:103"}
		advice, strict := a.manager(200, "node1", "doctor"), a.manager(200, "node2", "simulate", "--each")
		added, removed := a.manager(210, "node1", add...), a.manager(215, "node1", "rules", "remove", "etcd")
		after, spread := a.manager(225, "node1", "doctor", "--all"), a.manager(225, "node2", "simulate", "--each")
		a.run()
		require.NotZero(t, strict.exit)
		require.Contains(t, advice.oneLine(), "'ha-manager "+strings.Join(add, " ")+"', then 'ha-manager rules remove etcd'")
		require.Zero(t, added.exit, added.out)
		require.Zero(t, removed.exit, removed.out)
		require.NotContains(t, after.oneLine(), "spread policy")
		require.Zero(t, spread.exit, spread.out)
	})
}

// By load alone, node2 would get all guests of node3, because node1 has four others.
func TestSpreadOfSixOnThree(t *testing.T) {
	a := threeNodes(t, []int{1, 1, 1, 1, 1, 1, 1, 1, 1, 1}, fileLine("user.cfg", "pool:shop/web::101,102,103,104,105,106::\n"),
		"at 505 leave node3 off", "at 905 revive node3", "end 1301")
	added := a.manager(150, "node2", "policy", "add", "spread", "web", "--pool", "shop/web")
	answer := a.manager(500, "node2", "simulate", "--json", "--fail", "node3")
	explained := map[ha.SID]*call{}
	for _, g := range a.Scenario.Guests[:6] {
		explained[g.SID] = a.manager(500, "node1", "explain", string(g.SID))
	}
	before, during, after := a.places(500), a.places(900), a.places(1300)
	result := a.runAndReplay()
	require.Zero(t, added.exit, added.out)
	require.Equal(t, predicted(before, answer.report(t)), during)
	for _, places := range []map[ha.SID]string{before, during, after} {
		maps.DeleteFunc(places, func(sid ha.SID, _ string) bool { return explained[sid] == nil })
	}
	require.Equal(t, []string{"2-2-2", "3-3-0", "2-2-2"}, []string{shares(before), shares(during), shares(after)})
	require.Equal(t, 4+2, spreadMoves(result))

	sids := slices.Sorted(maps.Keys(before))
	first := sids[slices.IndexFunc(sids, func(sid ha.SID) bool { return before[sid] == "node3" })]
	require.Contains(t, explained[first].oneLine(), fmt.Sprintf("the loss or maintenance of 'node3': to '%s'", during[first]))
	require.Contains(t, explained[first].oneLine(), "spread policy 'web' has 2 other members there")
}

func TestSpreadThatCannotBeEvenedOut(t *testing.T) {
	onSAN := []string{fileLine("storage.cfg", "nfs: san\n\tserver 192.0.2.9\n\texport /vms\n\tcontent images\n\tnodes node1\n")}
	for _, id := range []string{"101", "102", "103"} {
		onSAN = append(onSAN, fileLine("nodes/node1/qemu-server/"+id+".conf", "scsi0: san:"+id+"/disk.raw\n"))
	}
	const members = "\tresources vm:101,vm:102,vm:103\n"
	for name, test := range map[string]struct {
		lines []string
		why   string
	}{
		"strict rule": {[]string{fileLine("ha/rules.cfg", "node-affinity: home\n\tnodes node1\n\tstrict 1\n"+members)}, "the rules do not allow that"},
		"priority":    {[]string{fileLine("ha/rules.cfg", "node-affinity: home\n\tnodes node1:2,node2:1\n"+members)}, "prefer another node"},
		"together":    {[]string{fileLine("ha/rules.cfg", "resource-affinity: one\n\taffinity positive\n"+members)}, "would be spread no better"},
		"storage":     {onSAN, "storage 'san' is not enabled there"},
	} {
		t.Run(name, func(t *testing.T) {
			a := threeNodes(t, []int{1, 1, 1}, append(test.lines, spreadAll, "end 3801")...)
			explained, places := a.manager(3700, "node2", "explain", "vm:101"), a.places(3800)
			result := a.run()
			require.Equal(t, "3-0-0", shares(places))
			require.NotContains(t, result.Log(), "to 'migrate'")
			require.Contains(t, explained.oneLine(), "spread policy 'web' is uneven, and stays so for now")
			require.Contains(t, explained.oneLine(), test.why)
		})
	}
}

func TestSpreadLeavesAMoveByCommandForAnHour(t *testing.T) {
	a := threeNodes(t, []int{1, 2, 3}, spreadAll, "at 200 command migrate vm:103 node1", "at 400 off node2 30", "end 4001")
	a.Scenario.Master = "node2" // its successor has to know of the command
	pinned := a.manager(150, "node1", "set", "vm:101", "--auto-rebalance", "0")
	held := a.manager(3700, "node3", "explain", "vm:103")
	during, after := a.places(3700), a.places(4000)
	a.runAndReplay()
	require.Zero(t, pinned.exit, pinned.out)
	require.Equal(t, []string{"node1", "node1"}, []string{during["vm:101"], during["vm:103"]})
	require.Contains(t, held.oneLine(), "spread policy 'web' is uneven, and stays so for now")
	require.Equal(t, "1-1-1", shares(after))
	require.Equal(t, "node1", after["vm:101"])
}

func TestSpreadUnderAPerlMaster(t *testing.T) {
	a := threeNodesUnder(t, scenario.Perl, []int{1, 1, 1}, spreadAll, "end 401")
	listed, explained := a.manager(390, "node2", "policy", "list"), a.manager(390, "node2", "explain", "vm:101")
	places := a.places(400)
	a.run()
	require.Equal(t, "3-0-0", shares(places))
	require.Contains(t, listed.oneLine(), "policy 'web' has no effect on vm:101, vm:102, vm:103 while node1 is the master with the Perl stack")
	require.NotContains(t, explained.oneLine(), "as soon as nothing else moves")
}
