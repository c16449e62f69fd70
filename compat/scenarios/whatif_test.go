package scenarios

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/crm/rationale"
	"pveha/hactl/whatif"
	"pveha/hactl/whatif/whatiftest"
	"pveha/internal/ha"
	"pveha/simulator"
	"pveha/testbed/kit/corpus"
	"pveha/testbed/kit/sample"
)

// The number of rounds, of ten seconds each, for the cluster to settle before the
// question and to recover after the failure.
const (
	settleRounds  = 40
	recoverRounds = 60
)

// TestSimulatedFailureAgrees predicts, in every recorded scenario that loses a node,
// the effect of the loss. Then it really removes the node and compares.
func TestSimulatedFailureAgrees(t *testing.T) {
	cases, _ := recordings(t)
	require.Greater(t, compareFailures(t, sample.Of(cases)), sample.Size(300), "the recordings lose nodes")
}

func compareFailures(t *testing.T, cases []corpus.Case) (count int) {
	verdicts := make([]string, len(cases))
	compared := make([]bool, len(cases))
	parallel(len(cases), func(i int) { compared[i], verdicts[i] = compareFailure(cases[i]) })
	for i, c := range cases {
		if compared[i] {
			count++
		}
		if verdicts[i] != "" {
			t.Errorf("%s: %s", c.Name, verdicts[i])
		}
	}
	t.Logf("%d scenarios compared", count)
	return count
}

// The comparison itself must be able to fail.
func TestSimulatedFailureDisagrees(t *testing.T) {
	asked := simulator.View{Guests: []simulator.GuestView{{SID: "vm:100", Node: "node1", State: ha.Started}}}
	got := simulator.View{Guests: []simulator.GuestView{{SID: "vm:100", Node: "node2", State: ha.Started}}}
	r := &whatif.Report{Services: []whatif.Change{{SID: "vm:100", From: "node1", To: "node3"}}}
	require.Contains(t, disagreement("node1", r, asked, got, ""), "vm:100 is on 'node2' (started), expected on 'node3'")
	r.Services[0].To = "node2"
	require.Empty(t, disagreement("node1", r, asked, got, ""))
}

// In this recording, node1 goes into maintenance. One of its services leaves, and a lock keeps the other one there.
func TestOnlySettledClustersAreCompared(t *testing.T) {
	cases, _ := recordings(t)
	c := cases[slices.IndexFunc(cases, func(c corpus.Case) bool { return c.Name == "rnd-01176-fail" })]
	play := func(steps int) *simulator.Cluster {
		scenario, err := simulator.Parse(c.Name, c.Files)
		require.NoError(t, err)
		scenario.Steps = scenario.Steps[:steps]
		cluster, err := simulator.New(scenario, simulator.Options{Log: io.Discard, Endless: true})
		require.NoError(t, err)
		for cluster.StepsLeft() > 0 {
			require.True(t, rest(cluster, 1))
		}
		return cluster
	}

	retrying := play(3)
	require.False(t, settles(retrying, "node2"))

	quiet := play(1)
	require.True(t, settles(quiet, "node2"))
	view := quiet.View()
	require.Empty(t, misplaced(quiet, view))
	view.Guests = []simulator.GuestView{{SID: "vm:127", Node: "node3", State: ha.Started}}
	require.Equal(t, "vm:127 rests on 'node3', explained to belong on 'node1'", misplaced(quiet, view))
}

// compareFailure returns the difference, or "".
func compareFailure(c corpus.Case) (compared bool, difference string) {
	scenario, err := simulator.Parse(c.Name, c.Files)
	if err != nil {
		return false, err.Error()
	}
	loss, before := firstLoss(scenario)
	if loss == nil {
		return false, ""
	}
	scenario.Steps = before
	var log strings.Builder
	cluster, err := simulator.New(scenario, simulator.Options{Log: io.MultiWriter(&log), Endless: true})
	if err != nil {
		return false, err.Error()
	}
	for cluster.StepsLeft() > 0 {
		if _, err := cluster.Loop(); err != nil {
			return false, ""
		}
	}
	if !settles(cluster, loss.Node) {
		return false, ""
	}
	report, err := ask(cluster, loss.Node)
	if err != nil {
		return false, err.Error()
	}
	asked := cluster.View()
	if difference := misplaced(cluster, asked); difference != "" {
		return true, difference
	}
	log.Reset()
	if err := cluster.Execute(*loss, "test"); err != nil {
		return false, err.Error()
	}
	rest(cluster, recoverRounds)
	return true, disagreement(loss.Node, report, asked, cluster.View(), log.String())
}

// firstLoss returns the first command that removes a node, and the steps before it.
//
// A loss after the file system has begun to fail does not count: then the remaining
// daemons do nothing, which a snapshot of the files cannot show.
func firstLoss(s *simulator.Scenario) (*simulator.Command, [][]simulator.Command) {
	for i, step := range s.Steps {
		for _, cmd := range step {
			if cmd.Verb == simulator.VerbCFS {
				return nil, nil
			}
			if (cmd.Verb == simulator.VerbPower || cmd.Verb == simulator.VerbNetwork) && cmd.Action == "off" {
				return &cmd, s.Steps[:i]
			}
		}
	}
	return nil, nil
}

func rest(c *simulator.Cluster, rounds int) bool {
	for range rounds {
		if _, err := c.Loop(); err != nil {
			return false
		}
	}
	return true
}

// settles lets the cluster rest, and reports whether it is uneventful in its last two rounds. One round is not
// enough, because a service whose move keeps failing is started for one round between two attempts.
func settles(c *simulator.Cluster, node string) bool {
	return rest(c, settleRounds-1) && uneventful(c, node) && rest(c, 1) && uneventful(c, node)
}

// uneventful reports whether the cluster is settled, the node is online, and another node
// runs a CRM that will notice its loss.
func uneventful(c *simulator.Cluster, node string) bool {
	view := c.View()
	online, noticed := false, false
	for _, n := range view.Nodes {
		if n.Power && n.Network && n.State == ha.NodeOnline && n.CRM != "" {
			online = online || n.Name == node
			noticed = noticed || n.Name != node
		}
	}
	if !online || !noticed {
		return false
	}
	return !slices.ContainsFunc(view.Guests, func(g simulator.GuestView) bool {
		return g.State != ha.Started && g.State != ha.Stopped && g.State != ""
	})
}

func ask(c *simulator.Cluster, lost string) (*whatif.Report, error) {
	for _, n := range c.View().Nodes {
		if n.Name == lost || !n.Power || !n.Network {
			continue
		}
		env, err := c.CRMEnv(n.Name)
		if err != nil {
			return nil, err
		}
		picture, err := whatiftest.Take(env)
		if err != nil {
			return nil, err
		}
		return picture.Fail(lost)
	}
	return nil, fmt.Errorf("no node is left to ask")
}

// misplaced compares the explanations with the cluster. In a settled cluster, every
// running service must be on the node that the explanation predicts.
func misplaced(c *simulator.Cluster, view simulator.View) string {
	var differences []string
	for _, g := range view.Guests {
		if g.State != ha.Started || g.AwaitsConfirmation { // that one does not rest, but cannot leave
			continue
		}
		env, err := c.CRMEnv(view.Master)
		if err != nil {
			return err.Error()
		}
		e, err := rationale.Explain(env, g.SID)
		if err != nil {
			return err.Error()
		}
		if e.Choice != g.Node && e.Choice != "" {
			differences = append(differences, fmt.Sprintf("%s rests on '%s', explained to belong on '%s'", g.SID, g.Node, e.Choice))
		}
	}
	return strings.Join(differences, "; ")
}

// disagreement compares the final nodes of all services. If services move on in ways
// that a snapshot cannot predict, because a start is set to fail or the load is
// balanced, the node to which each was first recovered is compared. Balancing before
// that changes which node is best.
func disagreement(lost string, r *whatif.Report, asked, got simulator.View, log string) string {
	want := map[ha.SID]string{}
	for _, g := range asked.Guests {
		if g.State != "" {
			want[g.SID] = g.Node
		}
	}
	for _, c := range r.Services {
		want[c.SID] = c.To
	}
	movesOn := strings.Contains(log, "unable to start service ") || strings.Contains(log, "auto rebalance - ")
	var differences []string
	for _, g := range got.Guests {
		node, known := want[g.SID]
		if !known {
			continue
		}
		place := g.Node
		if movesOn {
			before, line, recovered := strings.Cut(log, "recover service '"+string(g.SID)+"' from fenced node '")
			if !recovered || strings.Contains(before, "auto rebalance - ") {
				continue
			}
			place = strings.Split(line, "'")[2]
		}
		away := slices.ContainsFunc(asked.Nodes, func(n simulator.NodeView) bool { return n.Name == g.Node && (!n.Power || !n.Network) })
		if g.State == ha.Recovery || (g.Node == lost || away) && g.State != ha.Stopped && g.State != ha.Error {
			place = ""
		}
		if place != node {
			differences = append(differences, fmt.Sprintf("%s is on '%s' (%s), expected on '%s'", g.SID, place, g.State, node))
		}
	}
	if len(differences) > 0 {
		return strings.Join(differences, "; ") + "\n" + log
	}
	return ""
}

// TestExplainedRefusalsAgree predicts, before every recorded command that moves a
// service, whether the master will refuse it, and compares.
func TestExplainedRefusalsAgree(t *testing.T) {
	all, _ := recordings(t)
	var refusing []string // too rare for a sample
	for _, c := range all {
		if strings.Contains(string(c.Files[Expectation]), "' error - ") {
			refusing = append(refusing, c.Name)
		}
	}
	cases := sample.Of(all, refusing...)
	var mu sync.Mutex
	answers := map[bool]int{}
	parallel(len(cases), func(i int) {
		for _, a := range askBeforeMoves(t, cases[i]) {
			mu.Lock()
			answers[a.refused]++
			mu.Unlock()
			assert.Equal(t, a.expected, a.refused, "%s: %s\n%s", cases[i].Name, a.command, a.log)
		}
	})
	t.Logf("%d refused, %d taken", answers[true], answers[false])
	require.Greater(t, answers[true], 30)
	require.Greater(t, answers[false], sample.Size(200))
}

// answer is the actual and the expected result of a command.
type answer struct {
	command, log      string
	expected, refused bool
}

// askBeforeMoves runs a scenario to its end. It only asks before steps with a single
// command, so that nothing else changes before the master reads it.
func askBeforeMoves(t *testing.T, c corpus.Case) (answers []answer) {
	s, err := simulator.Parse(c.Name, c.Files)
	if !assert.NoError(t, err) {
		return nil
	}
	var log strings.Builder
	cluster, err := simulator.New(s, simulator.Options{Log: &log, Endless: true})
	if !assert.NoError(t, err) {
		return nil
	}
	for cluster.StepsLeft() > 0 {
		at := len(s.Steps) - cluster.StepsLeft()
		step := s.Steps[at]
		move := len(step) == 1 && step[0].Verb == simulator.VerbService && (step[0].Action == "migrate" || step[0].Action == "relocate")
		var expected, known bool
		for cluster.StepsLeft() == len(s.Steps)-at {
			if move {
				expected, known = wouldRefuse(cluster, step[0])
			}
			log.Reset()
			if _, err := cluster.Loop(); err != nil {
				return answers
			}
		}
		if !move || !known {
			continue
		}
		if _, err := cluster.Loop(); err != nil {
			return answers
		}
		command := strings.TrimPrefix(step[0].Text, "service "+string(step[0].SID)+" ")
		command = strings.Replace(command, " ", " "+string(step[0].SID)+" ", 1)
		refused := strings.Contains(log.String(), "crm command '"+command+"' error")
		if refused || strings.Contains(log.String(), "got crm command: "+command) {
			answers = append(answers, answer{command, log.String(), expected, refused})
		}
	}
	return answers
}

// wouldRefuse asks for an explanation. The answer is unknown if the cluster changes by
// itself before the master reads the command.
func wouldRefuse(c *simulator.Cluster, move simulator.Command) (refused, known bool) {
	view := c.View()
	env, err := c.CRMEnv(view.Master)
	if err != nil || !uneventful(c, view.Master) {
		return false, false
	}
	e, err := rationale.Explain(env, move.SID)
	if err != nil {
		return false, false
	}
	for _, v := range e.Nodes {
		if v.Node == move.Args[0] {
			return v.Refused != "", true
		}
	}
	return false, false
}
