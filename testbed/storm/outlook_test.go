package storm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/outlook"
	"pveha/internal/ha"
	"pveha/internal/remedy"
	"pveha/testbed/kit/sample"
	"pveha/testbed/storm/scenario"
)

const (
	lossAt       = 200 // the earliest second at which a node of an incident is lost
	incidentEnd  = 480
	askingPeriod = 3
	// tolerance is for an announced time, on the virtual clock. The last status of a node and the next poll of the master
	// may each be a round away, and the guests take a few seconds to start.
	tolerance = 25
)

// incident is a cluster with the master on node1, in which node N runs vm:10N. The administrator is on the last node.
type incident struct {
	stacks string   // "g" for each node with pve-ha-go, and "p" for each with the Perl stack
	lost   []string // eight seconds apart
	how    string   // "off" or "cut"; "" is "off"
	setup  string   // further lines of the scenario
	later  string   // events after the loss
}

const hardwareFencing = `file datacenter.cfg "fencing: hardware\n"
file ha/fence.cfg "device bmc fence_storm kind=bmc\nconnect bmc node=node1 plug=1\nconnect bmc node=node2 plug=2\n"
`

// statusAt is the answer of "status --json" at a second of the scenario.
type statusAt struct {
	second int
	Time   int64          `json:"time"`
	Lost   []outlook.Loss `json:"lost"`
}

// secondOf converts a time in the answer to a second of the scenario.
func (s statusAt) secondOf(epoch int64) int { return s.second + int(epoch-s.Time) }

// observed is what the administrator was told during an incident, and what really happened.
type observed struct {
	lostAt   int
	answers  []statusAt
	runsFrom map[ha.SID]int // when a guest of a lost node ran on another
}

func (i incident) viewer() string { return scenario.NodeName(len(i.stacks) - 1) }

func (i incident) begin(t *testing.T, seed int) (a *asked, lostAt int) {
	t.Helper()
	text := fmt.Sprintf("seed %d\nignore I8\ncorosync token=3000 token_coefficient=650\nmaster node1\nsteady 3\n", seed)
	for n, stack := range i.stacks {
		node := scenario.NodeName(n)
		if stack == 'p' {
			text += fmt.Sprintf("node %s perl perl\n", node)
		} else {
			text += fmt.Sprintf("node %[1]s native native\nwatchdog %[1]s grace 20 s, client 60 s, device 10 s\n", node)
		}
		text += fmt.Sprintf("guest vm:%d %s started\n", 101+n, node)
	}
	text += i.setup
	lostAt = lossAt + seed*7%20 // at any point of the daemons' rounds
	for n, node := range i.lost {
		text += fmt.Sprintf("at %d leave %s %s\n", lostAt+8*n, node, cmp.Or(i.how, "off"))
	}
	a = newAsked(t, text+i.later+fmt.Sprintf("end %d\n", incidentEnd))
	return a, lostAt
}

func (i incident) observe(t *testing.T, seed int) observed {
	t.Helper()
	a, lostAt := i.begin(t, seed)
	seen := observed{lostAt: lostAt, runsFrom: map[ha.SID]int{}}
	calls := map[int]*call{}
	for second := lostAt; second < incidentEnd-10; second++ {
		if (second-lostAt)%askingPeriod == 0 {
			calls[second] = a.manager(second, i.viewer(), "status", "--json")
		}
		a.at(second, func() {
			for _, g := range a.Scenario.Guests {
				hasMoved := slices.ContainsFunc(a.RunsOn(g.SID), func(node string) bool { return node != g.Node })
				if hasMoved && seen.runsFrom[g.SID] == 0 {
					seen.runsFrom[g.SID] = second
				}
			}
		})
	}
	a.run()
	for _, second := range slices.Sorted(maps.Keys(calls)) {
		if calls[second].exit != 0 { // the node is being reset
			continue
		}
		answer := statusAt{second: second}
		require.NoError(t, json.Unmarshal([]byte(calls[second].out), &answer), calls[second].out)
		seen.answers = append(seen.answers, answer)
	}
	return seen
}

// about returns what the answers have said about a guest, with the second of each.
func (o observed) about(sid ha.SID) iter.Seq2[statusAt, outlook.Outcome] {
	return func(yield func(statusAt, outlook.Outcome) bool) {
		for _, answer := range o.answers {
			if loss := outlook.Of(answer.Lost, sid); loss != nil && !yield(answer, loss.Outcomes[0]) {
				return
			}
		}
	}
}

// first returns the first statement about a guest.
func (o observed) first(t *testing.T, sid ha.SID) (statusAt, outlook.Outcome) {
	t.Helper()
	for answer, outcome := range o.about(sid) {
		return answer, outcome
	}
	require.Fail(t, "the loss is never shown", sid)
	return statusAt{}, outlook.Outcome{}
}

// miss returns by how many seconds the nearest time of an outcome differs from a second of the scenario.
func miss(answer statusAt, outcome outlook.Outcome, actual int) int {
	distance := func(epoch int64) int { return max(answer.secondOf(epoch)-actual, actual-answer.secondOf(epoch)) }
	if outcome.Latest != 0 {
		return min(distance(outcome.At), distance(outcome.Latest))
	}
	return distance(outcome.At)
}

func guestOf(node string) ha.SID { return ha.SID("vm:10" + node[len("node"):]) }

func TestAnnouncedRecoveriesHappen(t *testing.T) {
	const detection = 25
	node, master := []string{"node2"}, []string{"node1"}
	for name, i := range map[string]incident{
		"a node":                        {stacks: "ggg", lost: node},
		"the master":                    {stacks: "ggg", lost: master},
		"the master of a pair":          {stacks: "gg", lost: master, setup: "corosync qdevice\n"},
		"two nodes":                     {stacks: "ggggg", lost: []string{"node2", "node3"}},
		"a node and then the master":    {stacks: "ggggg", lost: []string{"node2", "node1"}},
		"a node with a device":          {stacks: "ggg", lost: node, how: "cut", setup: hardwareFencing},
		"a node that its device finds":  {stacks: "ggg", lost: node, setup: hardwareFencing},
		"the master with a device":      {stacks: "ggg", lost: master, how: "cut", setup: hardwareFencing},
		"a node whose device fails":     {stacks: "ggg", lost: node, how: "cut", setup: hardwareFencing + "at 100 device node2 bmc fails\n"},
		"the master whose device hangs": {stacks: "ggg", lost: master, how: "cut", setup: hardwareFencing + "at 100 device node1 bmc hangs\n"},
		"a Perl node":                   {stacks: "gpg", lost: node},
		"a node under a Perl master":    {stacks: "pgg", lost: node},
		"a Perl master":                 {stacks: "pgg", lost: master},
		"a Perl master of Perl nodes":   {stacks: "ppp", lost: master},
		"the master of Perl nodes":      {stacks: "gpp", lost: master},
		"a Perl master of mixed nodes":  {stacks: "ppg", lost: master},
	} {
		t.Run(name, func(t *testing.T) {
			worst := 0
			for seed := range sample.Size(20) {
				seen := i.observe(t, seed)
				for _, lost := range i.lost {
					sid := guestOf(lost)
					require.Positive(t, seen.runsFrom[sid])
					if seen.runsFrom[sid]-seen.lostAt > detection { // a device that finds the node off can be faster than the next question
						answer, outcome := seen.first(t, sid)
						require.Less(t, answer.second-seen.lostAt, detection)
						require.NotZero(t, outcome.At, "the first answer has a time")
						require.Equal(t, lost == "node1", outlook.Of(answer.Lost, sid).Master)
					}
					for answer, outcome := range seen.about(sid) {
						context := fmt.Sprintf("seed %d, second %d, runs from %d: %+v", seed, answer.second, seen.runsFrom[sid], outcome)
						require.Equal(t, outlook.Automatic, outcome.Result, context)
						require.Equal(t, "Nothing to do", outcome.Remedy, context)
						if outcome.At != 0 {
							worst = max(worst, miss(answer, outcome, seen.runsFrom[sid]))
							require.LessOrEqual(t, worst, tolerance, context)
						}
					}
				}
				require.Empty(t, seen.answers[len(seen.answers)-1].Lost, "nothing is left to say after the recovery")
			}
			t.Logf("largest error: %d s", worst)
		})
	}
}

// Each of these is said in the first answer, which is long before the master has found it out.
func TestAnnouncedWaitsLast(t *testing.T) {
	const (
		disarmed = "at 100 command disarm-ha freeze\n"
		pinned   = "file ha/rules.cfg \"node-affinity: pin\\n\\tnodes node1\\n\\tresources vm:101\\n\\tstrict 1\\n\"\n"
	)
	master := []string{"node1"}
	for name, test := range map[string]struct {
		incident
		first, last ha.WaitKind
		actions     []remedy.Kind
	}{
		"disarmed": {incident{stacks: "ggg", lost: master, setup: disarmed}, ha.WaitDisarmed, ha.WaitDisarmed, []remedy.Kind{remedy.Arm, remedy.Confirm}},
		"armed too late": {
			incident{stacks: "ggg", lost: []string{"node2"}, setup: disarmed, later: "at 230 command arm-ha\n"},
			ha.WaitDisarmed, ha.WaitConfirmation,
			[]remedy.Kind{remedy.Arm, remedy.Confirm},
		},
		"not protected yet": {
			incident{stacks: "ggg", lost: []string{"node2"}, setup: "at 100 set vm:102 ignored\nat 199.9 set vm:102 started\n"},
			ha.WaitConfirmation, ha.WaitConfirmation,
			[]remedy.Kind{remedy.Confirm},
		},
		"no node is allowed": {incident{stacks: "ggg", lost: master, setup: pinned}, ha.WaitRecoveryNode, ha.WaitRecoveryNode, []remedy.Kind{remedy.Explain}},
		"no quorum":          {incident{stacks: "gg", lost: master}, ha.WaitQuorum, ha.WaitQuorum, nil},
	} {
		t.Run(name, func(t *testing.T) {
			seen, sid := test.observe(t, 0), guestOf(test.lost[0])
			require.Zero(t, seen.runsFrom[sid])
			_, first := seen.first(t, sid)
			require.Equal(t, test.first, first.Reason)
			var actions []remedy.Kind
			for _, action := range first.Actions {
				actions = append(actions, action.Kind)
			}
			require.Equal(t, test.actions, actions)
			var last outlook.Outcome
			for answer, outcome := range seen.about(sid) {
				require.True(t, outcome.NeedsAdministrator, "second %d: %+v", answer.second, outcome)
				last = outcome
			}
			require.Equal(t, test.last, last.Reason)
		})
	}
}

func TestLostMasterInEveryCommand(t *testing.T) {
	a, lostAt := incident{stacks: "ggg", lost: []string{"node1"}}.begin(t, 0)
	ask := func(args string) *call { return a.manager(lostAt+50, "node3", strings.Fields(args)...) }
	reports := []*call{ask("status"), ask("explain vm:101"), ask("fence status")}
	doctor, preview, confirmation := ask("doctor"), ask("fence confirm node1 --dry-run"), ask("fence confirm node1 --yes")
	a.run()

	for _, report := range reports {
		require.Contains(t, report.out, "node1, the master, is lost")
		require.Regexp(t, `vm:101 will be recovered at about \d\d:\d\d:\d\d\W+(remedy )?Nothing to do`, report.out)
		require.NotContains(t, report.out, "systemctl")
	}
	require.Contains(t, reports[1].out, "node1: unknown, not allowed")
	require.Contains(t, doctor.out, "node1, the master, is lost")
	require.NotContains(t, doctor.out, "compare the clocks")

	require.Zero(t, preview.exit, preview.out)
	require.Contains(t, preview.out, "vm:101 (started)")
	require.Contains(t, preview.out, "The master on node1 is lost. You can confirm as soon as")
	require.NotZero(t, confirmation.exit)
	require.Contains(t, confirmation.out, "cannot confirm now: the master on node1 is lost")
}

// The nodes that boot again have not seen the master leave, so they have to wait for its lock.
func TestAnnouncedRecoveryAfterABlackout(t *testing.T) {
	for _, stacks := range []string{"ggg", "ppp"} {
		t.Run(stacks, func(t *testing.T) {
			seen := incident{stacks: stacks, setup: "at 60 leave node1 off\nat 60 off node2 170\nat 60 off node3 170\n"}.observe(t, 0)
			timed := 0
			for answer, outcome := range seen.about("vm:101") {
				require.Contains(t, []outlook.Result{outlook.Unknown, outlook.Automatic}, outcome.Result, "second %d: %+v", answer.second, outcome)
				if outcome.At != 0 {
					timed++
					require.LessOrEqual(t, miss(answer, outcome, seen.runsFrom["vm:101"]), tolerance)
				}
			}
			require.Positive(t, timed)
		})
	}
}

// node1 shuts down beside a dead node, and the node that remains is reset before the dead one returns. The new master
// cannot know that node1 has stayed off, so the announced time must be that of its wait.
func TestAnnouncedRecoveryAfterAShutdownThatEndedTheQuorum(t *testing.T) {
	const returnsAt = 300
	i := incident{stacks: "ggg", setup: fmt.Sprintf("at 20 leave node3 off\nat 170 shutdown-for node1 1000\nat %d revive node3\n", returnsAt)}
	seen := i.observe(t, 0)
	timed := 0
	for answer, outcome := range seen.about("vm:101") {
		context := fmt.Sprintf("second %d, runs from %d: %+v", answer.second, seen.runsFrom["vm:101"], outcome)
		hasMaster := answer.second > returnsAt+tolerance
		if !hasMaster || outcome.Result != outlook.Automatic {
			continue
		}
		if outcome.At == 0 {
			require.LessOrEqual(t, seen.runsFrom["vm:101"]-answer.second, tolerance, context)
			continue
		}
		timed++
		require.LessOrEqual(t, miss(answer, outcome, seen.runsFrom["vm:101"]), tolerance, context)
	}
	require.Positive(t, timed)
}

func TestOverdueTakeover(t *testing.T) {
	i := incident{stacks: "ggg", lost: []string{"node1"}, setup: "at 150 stop node2/crm 1000\nat 150 stop node3/crm 1000\n"}
	seen := i.observe(t, 0)
	require.Zero(t, seen.runsFrom["vm:101"])
	outcome := seen.answers[len(seen.answers)-1].Lost[0].Outcomes[0]
	require.Equal(t, outlook.Overdue, outcome.Result)
	require.Contains(t, outcome.Remedy, "systemctl status pve-ha-crm")
	for _, answer := range seen.answers {
		for _, loss := range answer.Lost {
			require.NotContains(t, loss.Outcomes[0].Remedy, "fence confirm", "that would not give the cluster a master")
		}
	}
}
