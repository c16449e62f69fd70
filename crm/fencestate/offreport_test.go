package fencestate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestOffReportWasOutlasted(t *testing.T) {
	const reported, ended = 1000, "0a1b2c3d-4e5f"
	for name, test := range map[string]struct {
		boot string
		last ha.UnplannedBoot
		want bool
	}{
		"the node never went down":             {boot: "0a1b2c3d", want: true},
		"its watchdog expired later":           {boot: "new", last: ha.UnplannedBoot{Ended: ended, Expired: reported + 26}, want: true},
		"it was switched off":                  {boot: "new", last: ha.UnplannedBoot{Time: reported + 60}},
		"its watchdog was faster":              {boot: "new", last: ha.UnplannedBoot{Ended: ended, Expired: reported - 10}},
		"the clocks may differ by that much":   {boot: "new", last: ha.UnplannedBoot{Ended: ended, Expired: reported + clockSlack}},
		"the watchdog of a later boot expired": {boot: "new", last: ha.UnplannedBoot{Ended: "ffffffff-4e5f", Expired: reported + 900}},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, test.want, OffReport{Time: reported, Boot: "0a1b2c3d"}.WasOutlasted(test.boot, test.last))
			require.False(t, OffReport{Time: reported}.WasOutlasted(test.boot, test.last), "no boot had to end")
		})
	}
}

func TestRefutedReportSuspendsOnceAndVoidsTheEvidence(t *testing.T) {
	level := bmcOfN2(t, "n2").Levels("n2")[0]
	report := OffReport{Device: "bmc", Node: "n2", Time: 1000, Boot: "a"}
	state := State{Suspensions: []Suspension{{Device: "bmc", Node: "n2", Reached: []string{"n3"}}}}
	state.Prove("n2", level, 1, 4)
	state.AddOffReport(report)

	state.Refute(report)

	require.Empty(t, state.OffReports)
	require.True(t, state.IsUnproven("n2", level))
	require.Len(t, state.Suspensions, 1)
	require.Equal(t, []string{"n3"}, state.Suspensions[0].Reached)
	require.Contains(t, state.Suspensions[0].Subject(), "may have run twice")
}

func TestRefutedSettingsStayDisproven(t *testing.T) {
	devices := bmcOfN2(t, "n2")
	var state State
	state.Refute(OffReport{Device: "bmc", Node: "n2", Settings: Fingerprint("n2", devices.Levels("n2")[0].Commands...)})
	require.NotNil(t, state.StillMiswired(devices, "bmc"))

	state.Suspend(Suspension{Device: "bmc", Node: "n2", Reason: "a later drill has failed too"})
	require.NotNil(t, state.StillMiswired(devices, "bmc"))
	require.Nil(t, state.StillMiswired(bmcOfN2(t, "corrected"), "bmc"))
}
