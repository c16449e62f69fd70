package doctor

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
)

func reports(node string, report *ha.NodeReport) func(*world) {
	return func(w *world) { w.lrms[node].Fitness.Report = report }
}

// seenFromNode2 publishes the report of node1, and returns the same cluster on a node whose own machine is sound.
func seenFromNode2(w *world) *world {
	report := ExamineMachine(w.t.Context(), w.sources())
	w.lrms["node1"].Fitness.Report = &report
	other := healthy(w.t)
	other.node = "node2"
	other.files, other.lrms, other.manager, other.online = w.files, w.lrms, w.manager, w.online
	return other
}

func TestLocalFindingsReachOtherNodes(t *testing.T) {
	seen := map[string]bool{}
	for _, c := range checkCases {
		w := healthy(t)
		c.harm(w)
		isAboutCluster := w.fails["usage"] != nil || w.fails["lock"] != nil || w.fails["simulation"] != nil
		if !isLocal[c.check] || isAboutCluster {
			continue
		}
		other := seenFromNode2(w)
		here, there := w.report(), other.report()
		i := slices.IndexFunc(there.Findings, func(f Finding) bool { return f.Check == c.check && slices.Equal(f.Nodes, []string{"node1"}) })
		require.GreaterOrEqual(t, i, 0, c.check)
		require.Contains(t, there.Findings[i].Text, "node1")
		require.NotContains(t, there.Findings[i].Text, "this node")
		require.Equal(t, here.Protection.Headline(), there.Protection.Headline(), c.check)
		require.Equal(t, here.Result, there.Result, c.check)
		require.NotContains(t, other.facts().Run(Lint|Switch), there.Findings[i], "these are about one node")
		seen[c.check] = true
	}
	for check, local := range isLocal {
		require.Equal(t, local, seen[check], check)
	}
}

func TestOwnReportIsNotShownTwice(t *testing.T) {
	w := healthy(t)
	w.runFree = 0
	seenFromNode2(w)
	require.Len(t, w.report().Findings, 1)
	w.runFree = 1 << 30
	require.Empty(t, w.report().Findings, "the machine is newer than its report")
}

func TestPublishedFindingCanBeAcceptedAnywhere(t *testing.T) {
	w := healthy(t)
	w.runFree = 0
	other := seenFromNode2(w)
	require.Equal(t, []string{"node1"}, other.report().Findings[0].Subjects)
	accepted("run-full node1 On purpose.\n")(other)
	require.Equal(t, Healthy, other.report().Result)
}

func TestMissingOrStaleReportIsNoEvidence(t *testing.T) {
	w := healthy(t)
	reports("node2", nil)(w)
	require.Equal(t, ProtectionUnknown, w.report().Protection.State)
	require.Equal(t, Unknown, w.report().Result)

	w.lrms["node2"].Fitness.Starts = 1
	require.Equal(t, "Protection unknown: there is no current report from node2.", new(w.report().Protection).Headline())
	require.Equal(t, Healthy, w.report().Result, "the LRM has only just started")

	w = healthy(t)
	reports("node2", &ha.NodeReport{Findings: []ha.NodeFinding{{Check: "run-full", Text: "old"}}})(w)
	w.lrms["node2"].Timestamp -= 2 * MaxStatusAge
	require.NotContains(t, w.found(), "run-full")
	require.Contains(t, new(w.report().Protection).Details(), "Not examined: there is no current report from node2")
}

func TestNodesThatCannotReportAreNamed(t *testing.T) {
	w := healthy(t)
	w.lrms["node3"].Fitness = ha.Fitness{}
	require.Equal(t, ProtectionUnknown, w.report().Protection.State, "this release makes reports")
	w.lrms["node3"].Version = "0.21.0"
	answer := w.report().Protection
	require.Equal(t, Protected, answer.State)
	require.Equal(t, []string{"node3"}, answer.NotExamined[0].Nodes)

	w.perl("node2")
	answer = w.report().Protection
	require.Equal(t, ProtectionUnknown, answer.State)
	require.Contains(t, answer.Reason, "Perl stack on node2")
	require.Contains(t, answer.Next.Advice, "risk accept not-examined")

	require.Empty(t, Acceptable(checkNotExamined))
	accepted("not-examined node2 It has its own monitoring.\n")(w)
	answer = w.report().Protection
	require.Equal(t, Protected, answer.State)
	require.Contains(t, answer.Details(), "Not examined (accepted): the Perl stack on node2 does not report whether its daemons and its watchdog work")
}

func TestMachineIsExaminedWithoutTheLargeFiles(t *testing.T) {
	w := healthy(t)
	require.Empty(t, ExamineMachine(t.Context(), w.sources()).Findings)
	require.Equal(t, []string{store.CorosyncFile}, sorted(w.reads))
}

func TestCriticalFindingOfNewerReleaseCounts(t *testing.T) {
	w := healthy(t)
	reports("node2", &ha.NodeReport{Findings: []ha.NodeFinding{{Check: "future", Severity: "critical", Text: "this node is on fire"}}})(w)
	report := w.report()
	require.Equal(t, Critical, report.Result)
	require.Equal(t, "node2 is on fire", report.Protection.Reason)
}
