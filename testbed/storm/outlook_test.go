package storm

import (
	"encoding/json"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/outlook"
	"pveha/internal/ha"
	"pveha/testbed/kit/sample"
	"pveha/testbed/storm/scenario"
)

const (
	lossAt       = 200 // the earliest second at which a node of an incident is lost
	incidentEnd  = 480
	askingPeriod = 3
)

// incident is a cluster with the master on node1, in which node N runs vm:10N. The administrator is on the last node.
type incident struct {
	stacks string   // "g" for each node with pve-ha-go, and "p" for each with the Perl stack
	lost   []string // eight seconds apart
	how    string   // "off" or "cut"; "" is "off"
	setup  string   // further lines of the scenario
	events string   // before the loss
	later  string   // after it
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
	text += i.setup + i.events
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

func TestExplore(t *testing.T) {
	for name, i := range map[string]incident{
		"node": {stacks: "ggg", lost: []string{"node2"}},
		"master": {stacks: "ggg", lost: []string{"node1"}},
		"two": {stacks: "ggggg", lost: []string{"node2", "node3"}},
		"two master": {stacks: "ggggg", lost: []string{"node2", "node1"}},
		"device": {stacks: "ggg", lost: []string{"node2"}, how: "cut", setup: hardwareFencing},
		"device off": {stacks: "ggg", lost: []string{"node2"}, setup: hardwareFencing},
		"device master": {stacks: "ggg", lost: []string{"node1"}, how: "cut", setup: hardwareFencing},
		"device fails": {stacks: "ggg", lost: []string{"node2"}, how: "cut", setup: hardwareFencing, events: "at 100 device node2 bmc fails\n"},
		"device hangs master": {stacks: "ggg", lost: []string{"node1"}, how: "cut", setup: hardwareFencing, events: "at 100 device node1 bmc hangs\n"},
		"perl master": {stacks: "pgg", lost: []string{"node2"}},
		"perl master lost": {stacks: "pgg", lost: []string{"node1"}},
		"perl node": {stacks: "gpg", lost: []string{"node2"}},
		"perl only": {stacks: "ppp", lost: []string{"node1"}},
		"perl follows": {stacks: "gpp", lost: []string{"node1"}},
		"perl mixed": {stacks: "ppg", lost: []string{"node1"}},
		"disarmed": {stacks: "ggg", lost: []string{"node2"}, events: "at 100 command disarm-ha freeze\n", later: "at 240 command arm-ha\nat 400 confirm node2\n"},
		"disarmed master": {stacks: "ggg", lost: []string{"node1"}, events: "at 100 command disarm-ha freeze\n", later: "at 360 command arm-ha\nat 400 confirm node1\n"},
		"no quorum": {stacks: "ggg", lost: []string{"node1", "node2"}},
		"qdevice": {stacks: "gg", lost: []string{"node1"}, setup: "corosync qdevice\n"},
	} {
		seen := i.observe(t, 1)
		fmt.Println("==", name, seen.lostAt, seen.runsFrom)
		last := ""
		for _, s := range seen.answers {
			text := ""
			for _, l := range s.Lost {
				text += " " + l.Headline()
				for _, o := range l.Outcomes {
					text += fmt.Sprintf(" | %v %s %s at=%d latest=%d %s", o.SIDs, o.Result, o.Text, max(0,s.secondOf(o.At)), max(0,s.secondOf(o.Latest)), o.Remedy)
				}
			}
			if text != last {
				fmt.Println(s.second, text)
			}
			last = text
		}
	}
	_, _, _ = sample.Size[int], strings.Cut, time.Second
}
