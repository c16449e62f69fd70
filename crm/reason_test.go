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

// recordedRun is a master with LRMs that obey, and what it has recorded.
type recordedRun struct {
	*lrms
	t      *testing.T
	m      *Manager
	events []string
}

// newRecordedRun has vm:101 on node1, vm:102 and vm:103 on node2, and vm:104 on node3.
func newRecordedRun(t *testing.T, rules string) *recordedRun {
	t.Helper()
	f := newFake("node4", "node1", "node2", "node3")
	f.rules, f.quiet = rules, true
	for i, node := range []string{"node1", "node2", "node2", "node3", "node4", "node4"} {
		sid := ha.SID(fmt.Sprint("vm:", 101+i))
		f.guest(sid, node, ha.RequestStarted)
		f.figures[sid] = usage.ServiceStats{MaxCPU: 1, MaxMem: 1 << 30}
	}
	r := &recordedRun{lrms: newLRMs(f), t: t}
	cfg := f.config()
	cfg.Record = r.record
	var err error
	r.m, err = newMaster(f, cfg)
	require.NoError(t, err)
	r.rounds(4)
	r.events = nil
	return r
}

func (r *recordedRun) record(e history.Event) {
	switch {
	case e.Reason != nil:
		why := e.Reason
		text := fmt.Sprintf("%s %s>%s %s %s %s %s", e.SID, why.From, e.Node, why.Cause, why.Choice, strings.Join(why.Rules, ","), why.Leader)
		r.events = append(r.events, strings.Join(strings.Fields(text), " "))
	case e.Fence != nil:
		r.events = append(r.events, e.Node+" fenced by "+e.Fence.Method)
	case e.Command != nil:
		r.events = append(r.events, e.Command.Line+e.Command.Refusal)
	}
}

func (r *recordedRun) rounds(n int) {
	for range n {
		require.NoError(r.t, r.m.Round())
		for node := range r.members {
			r.obey(node, true)
		}
		r.now += masterRoundTime
	}
}

func (r *recordedRun) lose(node string) {
	r.members[node], r.agentLock = false, func(string) bool { return true }
	r.reset(node)
	r.rounds(14)
}

func TestReasonOfEachMove(t *testing.T) {
	const fenced = "node1 fenced by lock"
	home := func(rest string) string { return "node-affinity: home\n\tresources vm:101\n\tnodes " + rest + "\n\n" }
	pair := func(affinity, others string) string {
		return "resource-affinity: pair\n\tresources vm:101," + others + "\n\taffinity " + affinity + "\n\n"
	}
	loss := func(r *recordedRun) { r.lose("node1") }
	newRules := func(text string) func(*recordedRun) { return func(r *recordedRun) { r.rules = text } }
	for name, test := range map[string]struct {
		rules string
		do    func(*recordedRun)
		want  []string
	}{
		"to the fewest guests": {do: loss, want: []string{fenced, "vm:101 node1>node3 recovery fewest"}},
		"to the most room": {
			do: func(r *recordedRun) {
				r.scheduling.Mode, r.sizes["node2"] = placement.SchedulerStatic, usage.NodeStats{MaxCPU: 64, MaxMem: 512 << 30}
				r.lose("node1")
			},
			want: []string{fenced, "vm:101 node1>node2 recovery load"},
		},
		"to the only node left": {
			do:   func(r *recordedRun) { r.silent = map[string]bool{"node2": true, "node3": true}; r.lose("node1") },
			want: []string{fenced, "vm:101 node1>node4 recovery only"},
		},
		"away from others": {rules: pair("negative", "vm:104,vm:105"), do: loss, want: []string{fenced, "vm:101 node1>node2 recovery apart pair"}},
		"by priority, and back": {
			rules: home("node1:2,node2:1"),
			do:    func(r *recordedRun) { r.lose("node1"); r.members["node1"] = true },
			want:  []string{fenced, "vm:101 node1>node2 recovery preferred home", "vm:101 node2>node1 failback preferred home"},
		},
		"a new rule":        {do: newRules(home("node2")), want: []string{"vm:101 node1>node2 rule preferred home"}},
		"a new strict rule": {do: newRules(home("node2,node3\n\tstrict 1")), want: []string{"vm:101 node1>node3 rule fewest home"}},
		"a rule in conflict is not named": {
			do:   newRules(home("node2") + "node-affinity: off\n\tresources vm:101\n\tnodes node3\n\tdisable 1\n"),
			want: []string{"vm:101 node1>node2 rule preferred home"},
		},
		"a group": {
			do: func(r *recordedRun) {
				cfg := r.services["vm:101"]
				cfg.Group, r.groups, r.version["node1"] = "old", "group: old\n\tnodes node2\n", "8.4.1"
				r.configure("vm:101", cfg)
			},
			want: []string{"vm:101 node1>node2 rule preferred ha-group-old"},
		},
		"to its partner": {do: newRules(pair("positive", "vm:104")), want: []string{"vm:101 node1>node3 rule together pair"}},
		"a command, with a partner": {
			rules: "resource-affinity: two\n\tresources vm:102,vm:103\n\taffinity positive\n",
			do:    func(r *recordedRun) { r.commands = "migrate vm:102 node1\n" },
			want:  []string{"migrate vm:102 node1", "vm:102 node2>node1 command", "vm:103 node2>node1 command vm:102"},
		},
		"a command that is refused": {
			do:   func(r *recordedRun) { r.commands = "migrate vm:102 node9\n" },
			want: []string{"migrate vm:102 node9", "ignore crm command 'migrate vm:102 node9' - node 'node9' not online"},
		},
		"maintenance, and back": {
			do: func(r *recordedRun) {
				r.commands = "enable-node-maintenance node1\n"
				r.rounds(5)
				r.commands = "disable-node-maintenance node1\n"
			},
			want: []string{
				"enable-node-maintenance node1", "vm:101 node1>node3 maintenance fewest", "disable-node-maintenance node1", "vm:101 node3>node1 return return",
			},
		},
		"a start that fails": {
			do: func(r *recordedRun) {
				r.halt("vm:101", "node1")
				r.outcome = func(sid ha.SID, order ha.ServiceState) ha.ExitCode {
					if sid == "vm:101" && order == ha.Started && r.services[sid].Node == "node1" {
						return ha.ExitError
					}
					return ha.ExitSuccess
				}
			},
			want: []string{"vm:101 node1>node3 failed-start fewest"},
		},
		"a better node for a start": {
			do: func(r *recordedRun) {
				r.scheduling.RebalanceOnStart = true
				r.guest("vm:200", "node2", ha.RequestStarted)
			},
			want: []string{"vm:200 node2>node1 start fewest"},
		},
		"balance": {
			do: func(r *recordedRun) {
				r.scheduling.Mode, r.scheduling.AutoRebalance.Enabled = placement.SchedulerStatic, true
				r.sizes["node2"] = usage.NodeStats{MaxCPU: 2, MaxMem: 4 << 30}
				r.rounds(4)
				r.scheduling.AutoRebalance.Enabled = false
			},
			want: []string{"vm:102 node2>node1 balance"},
		},
		"moved by hand from a dead node": {
			do: func(r *recordedRun) {
				r.guest("vm:101", "node2", ha.RequestStarted)
				r.lose("node1")
			},
			want: []string{fenced, "vm:101 node1>node2 found"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRecordedRun(t, test.rules)
			test.do(r)
			r.rounds(6)
			require.Equal(t, test.want, r.events)
		})
	}
}
