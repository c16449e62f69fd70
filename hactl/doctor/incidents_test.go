package doctor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/risks"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/resetlog"
	"pveha/node/resetlog/gaps"
)

func hoursAgo(hours int64) time.Time { return time.Unix(now-3600*hours, 0) }

// bootedAgo gives this node an unplanned boot that it could not publish, and another node one that it has published.
func bootedAgo(hours int64) func(*world) {
	return func(w *world) {
		w.incidents.LRM.Boots = []resetlog.Boot{{Time: hoursAgo(hours), Cause: "cause unknown"}}
		w.lrms["node2"].UnplannedBoot = ha.UnplannedBoot{Time: ha.Epoch(hoursAgo(hours).Unix()), Cause: "the watchdog expired"}
	}
}

// acknowledgesBoots accepts the risks that the findings name.
func acknowledgesBoots(w *world, _ Finding, _ func(*world)) {
	for _, f := range w.report().Findings {
		if f.Check == risks.UnplannedBoot {
			w.files[store.RisksFile] = string(risks.Parse([]byte(w.files[store.RisksFile])).With(f.Risks(), "Known."))
		}
	}
}

func TestAcknowledgementIncludesOnlyEarlierBoots(t *testing.T) {
	w := healthy(t)
	w.incidents.LRM.Boots = []resetlog.Boot{{Time: hoursAgo(3)}, {Time: hoursAgo(2)}, {Time: hoursAgo(1)}}
	w.files[store.RisksFile] = "unplanned-boot " + risks.Boot("node1", hoursAgo(2)) + " Known.\n"
	var severities []Severity
	for _, f := range w.facts().Run(Doctor) {
		if f.Check == risks.UnplannedBoot {
			severities = append(severities, f.Severity)
		}
	}
	require.ElementsMatch(t, []Severity{Note, Note, Warning}, severities)
}

func TestBootNamesTheDeviceThatSwitchedTheNodeOff(t *testing.T) {
	const unknown = "cause unknown, no expiry of the watchdog is recorded; seen before: quorum lost"
	const byDevice = "its fence device 'bmc' switched it off at [-0-9 :]+; seen before: quorum lost"
	for name, test := range map[string]struct {
		cause, ended string
		switched     bool
		want         string
	}{
		"it was switched off":     {unknown, "0a1b2c3d-4e5f", true, byDevice},
		"it was found off":        {unknown, "0a1b2c3d-4e5f", false, unknown},
		"another boot has ended":  {unknown, "ffffffff-4e5f", true, unknown},
		"its watchdog was faster": {"the watchdog expired", "0a1b2c3d-4e5f", true, "the watchdog expired"},
	} {
		w := healthy(t)
		devices("")(w)
		report := fencestate.OffReport{Device: "bmc", Node: "node2", Time: now - 600, Boot: "0a1b2c3d", Switched: test.switched}
		deviceState(func(s *fencestate.State) { s.AddOffReport(report) })(w)
		w.lrms["node2"].UnplannedBoot = ha.UnplannedBoot{Time: now - 300, Cause: test.cause, Ended: test.ended}
		require.Regexp(t, test.want+"$", firstOf(w.report().Findings, risks.UnplannedBoot).Text, name)
	}
}

func stalledAgo(hours int64) func(*world) {
	return func(w *world) {
		w.incidents.CRM.Gaps.NearMisses = []gaps.NearMiss{{Time: hoursAgo(hours), Program: "pve-ha-crm", Refresh: 47, Update: 47, Timeout: 60}}
		w.incidents.LRM.Gaps.NearMisses = []gaps.NearMiss{{Time: hoursAgo(hours), Program: "pve-ha-lrm", Refresh: 49, Update: 30, Timeout: 60}}
	}
}
