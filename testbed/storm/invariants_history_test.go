package storm

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/timeline"
	"pveha/internal/history"
	"pveha/testbed/kit/sample"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

func TestAuditFindsFalseHistory(t *testing.T) {
	type forgery func(timeline.Line) []timeline.Line
	var twice forgery = func(l timeline.Line) []timeline.Line { return []timeline.Line{l, l} }
	var omitted forgery = func(timeline.Line) []timeline.Line { return nil }
	var backwards forgery = func(l timeline.Line) []timeline.Line {
		return []timeline.Line{l, {What: timeline.Moved, SID: l.SID, From: l.Node, Node: l.From, Cause: history.CauseUnknown}}
	}
	shownAs := func(cause history.Cause, probably bool) forgery {
		return func(l timeline.Line) []timeline.Line {
			l.Cause, l.Probably = cause, probably
			return []timeline.Line{l}
		}
	}
	for master, tests := range map[scenario.Stack][]struct {
		cause history.Cause // of the first line that is forged
		forge forgery
		want  string
	}{
		scenario.Native: {
			{history.CauseMaintenance, twice, "has a line already"},
			{history.CauseMaintenance, omitted, "is not shown"},
			{history.CauseMaintenance, shownAs(history.CauseCommand, false), "was not the cause"},
			{history.CauseMaintenance, shownAs(history.CauseMaintenance, true), "without its recorded cause"},
			{history.CauseMaintenance, shownAs(history.CauseUnknown, false), "without its recorded cause"},
			{history.CauseRecovery, twice, "not so many recoveries"},
			{history.CauseRecovery, shownAs(history.CauseRecovery, true), "not shown as a fact"},
			{history.CauseCommand, backwards, "has not come there"},
		},
		scenario.Perl: {
			{history.CauseMaintenance, shownAs(history.CauseMaintenance, false), "no pve-ha-go master"},
			{history.CauseMaintenance, shownAs(history.CauseCommand, true), "could not have been the cause"},
			{history.CauseCommand, shownAs(history.CauseFailback, true), "could not have been the cause"},
			{history.CauseRecovery, twice, "not so many recoveries"},
			{history.CauseRecovery, shownAs(history.CauseRecovery, false), "no pve-ha-go master"},
			{history.CauseRecovery, shownAs(history.CauseFound, true), "no master has found it"},
		},
	} {
		c, err := newSimulation(night(master))
		require.NoError(t, err)
		c.Records.Complete = true
		r, err := c.play()
		require.NoError(t, err)
		require.Nil(t, r.Violation)
		for _, test := range tests {
			lines := timeline.Build(r.Events)
			i := slices.IndexFunc(lines, func(l timeline.Line) bool { return l.Cause == test.cause })
			problems := c.audit.JudgeTimeline(slices.Replace(lines, i, i+1, test.forge(lines[i])...))
			require.Contains(t, strings.Join(problems, "\n"), test.want, "%s master: %s", master, test.cause)
		}
	}
}

func TestAuditAllowsOneLineForAGuestThatIsFoundAndRecovered(t *testing.T) {
	c, err := newSimulation(savedScenarios(t)["found-and-recovered-in-one-round"])
	require.NoError(t, err)
	c.Records.Complete = true
	r, err := c.play()
	require.NoError(t, err)
	lines := timeline.Build(r.Events)
	require.Empty(t, c.audit.JudgeTimeline(lines))

	i := slices.IndexFunc(lines, func(l timeline.Line) bool { return l.SID == "vm:102" && l.Cause == history.CauseRecovery })
	twice := slices.Insert(slices.Clone(lines), i, lines[i])
	require.Contains(t, strings.Join(c.audit.JudgeTimeline(twice), "\n"), "not so many recoveries")
	lines[i].Probably = false
	require.Contains(t, strings.Join(c.audit.JudgeTimeline(lines), "\n"), "no pve-ha-go master")
}

func TestAuditAcceptsARepeatedEndOnlyAfterARollback(t *testing.T) {
	text, err := os.ReadFile("testdata/rollback-restores-the-order-of-a-finished-move.storm")
	require.NoError(t, err)
	withoutRollback := strings.Replace(string(text), "leave-ahead node3 2000", "leave node3 off", 1)
	for scenarioText, ends := range map[string]int{string(text): 2, withoutRollback: 1} {
		h, err := Decode(strings.NewReader(scenarioText))
		require.NoError(t, err)
		c, err := newSimulation(h)
		require.NoError(t, err)
		r, err := c.play()
		require.NoError(t, err)
		require.Nil(t, r.Violation)

		arrivals := slices.DeleteFunc(timeline.Build(c.Records.Events), func(l timeline.Line) bool {
			return l.What != timeline.Moved || l.Node != "node1"
		})
		require.Len(t, arrivals, ends)
		require.Empty(t, c.audit.JudgeTimeline(arrivals))
		problems := c.audit.JudgeTimeline(slices.Repeat(arrivals, 2))
		require.Contains(t, strings.Join(problems, "\n"), "that move has ended already")
	}
}

// The audit accepts a single inference that is plausible but wrong, and any "unknown" under a Perl master. Neither
// may be common.
func TestInferredCausesAreMostlyRight(t *testing.T) {
	var tally Tally
	for seed := range sample.Size(uint64(60)) {
		tally.Add(Outcome{Seed: seed, Result: run(t, faults.Profile{Mode: faults.PerlMasters, Benign: true}.Random(seed))})
	}
	causes := tally.Timeline.Causes
	t.Log(tally.Timeline)
	require.Greater(t, causes[invariants.InferredRight], 19*causes[invariants.InferredWrong])
	require.Greater(t, causes[invariants.InferredRight], 4*causes[history.CauseUnknown])
}

func TestAuditAcceptsARuleAsTheCauseOnlyOfAFailbackThatSeparates(t *testing.T) {
	for partnerNode, isAccepted := range map[string]bool{"node1": true, "node2": false} {
		h, err := Decode(strings.NewReader("node node1 native native\nnode node2 native native\nnode node3 native native\nsteady 3\n" +
			"guest vm:101 node1 started\nguest vm:102 " + partnerNode + " started\n" +
			`file ha/rules.cfg "node-affinity: home\n\tnodes node3\n\tresources vm:101\n\n` +
			`resource-affinity: apart\n\taffinity negative\n\tresources vm:101,vm:102\n"` + "\nend 200"))
		require.NoError(t, err)
		c, err := newSimulation(h)
		require.NoError(t, err)
		r, err := c.play()
		require.NoError(t, err)
		require.Nil(t, r.Violation)

		lines := timeline.Build(c.Records.Events)
		i := slices.IndexFunc(lines, func(l timeline.Line) bool { return l.SID == "vm:101" && l.What == timeline.Moving })
		lines[i].Cause = history.CauseRule
		problems := c.audit.JudgeTimeline(lines)
		require.Equal(t, isAccepted, len(problems) == 0, "partner on %s: %v", partnerNode, problems)
	}
}
