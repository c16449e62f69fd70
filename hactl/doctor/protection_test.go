package doctor

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// The simulation of these cases finds nothing, so only the finding can keep the answer from being "protected".
func TestNeverProtectedWithCriticalOrUnknownFinding(t *testing.T) {
	require.Equal(t, Protected, healthy(t).report().Protection.State)
	for _, c := range checkCases {
		if severities[c.check] != Critical && severities[c.check] != Unknown {
			continue
		}
		w := healthy(t)
		c.harm(w)
		facts := w.facts()
		report := facts.Report(nil)
		endsByItself := firstOf(report.Findings, c.check).isPassing
		require.True(t, report.Protection.Next != nil || endsByItself, c.check)
		require.NotEqual(t, Protected, facts.Report([]string{c.check}).Protection.State, c.check)
	}
}

func TestProtectionNamesOnlyChecks(t *testing.T) {
	for _, s := range recoveryBlockers {
		require.Contains(t, severities, s.check)
	}
	require.Subset(t, sorted(severities), slices.Concat(weakening, explainDownGuests, explainAbsence, explainNoQuorum, explainNoMaster))
}

func TestAnswerStaysShortWithManyNodes(t *testing.T) {
	facts := healthy(t).facts()
	facts.losses = nil
	for i := range 32 {
		node := fmt.Sprintf("n%02d", i)
		loss := &whatif.Report{Failed: []string{node}, Quorate: true, Seconds: int64(100 + i)}
		loss.Services = []whatif.Change{{SID: "vm:101", From: node, To: "other"}}
		if i < 8 {
			loss.Problems = []whatif.Problem{{Kind: whatif.NoNode, SID: ha.SID(fmt.Sprint("vm:", 200+i)), Bound: true}}
		}
		facts.losses = append(facts.losses, loss)
	}
	require.Equal(t, []string{
		"If n00, n01, n02 or one of 5 others fails, not every guest would be recovered (accepted).",
		"If n08, n09, n10 or one of 21 others fails, its guests would restart after 108 to 131 s.",
		"Not recoverable (accepted): vm:200, vm:201, vm:202, vm:203, vm:204 and 3 more",
		"Nothing to do.",
	}, facts.Report(nil).Protection.Details())
}

func TestUnprovenWiringIsTheNextStep(t *testing.T) {
	w := healthy(t)
	both(devices(""), both(addressChanged, devicesWork))(w)
	require.Equal(t, "fence-unproven", w.report().Protection.Next.Check)
	devicesProven(w)
	require.Nil(t, w.report().Protection.Next)
}

func TestDrillComesBeforeTheMode(t *testing.T) {
	w := healthy(t)
	both(devices(""), addressChanged, devicesWork)(w)
	delete(w.files, store.DatacenterFile)
	advice := func() string { return w.report().Protection.Next.Advice }
	require.Contains(t, advice(), "fence drill node2")
	require.NotContains(t, advice(), "--mode hardware")

	both(devicesProven, deviceSuspended)(w)
	for _, found := range w.facts().Run(Doctor) {
		require.NotContains(t, found.Advice, "--mode hardware")
	}

	deviceCleared(w)
	require.Contains(t, advice(), "--mode hardware")
}

func TestHeldWatchdogIsAWarningWithoutGuests(t *testing.T) {
	w := healthy(t)
	contestedSurvivor(w)
	delete(w.files, store.ResourcesFile)
	w.manager.ServiceStatus = nil
	require.NotNil(t, firstOf(Problems(w.facts().Run(Doctor)), Contested))
}

func TestUnfinishedDisarmIsNoAllClearForWork(t *testing.T) {
	w := healthy(t)
	w.manager.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarming}
	answer := w.report().Protection
	require.Contains(t, answer.Reason, "watchdogs may still be open")
	require.Contains(t, answer.Next.Advice, "wait with the work")
}
