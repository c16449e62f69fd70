package doctor

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/risks"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// alarms returns the findings of a check that are no notes.
func (w *world) alarms(check string) []Finding {
	return slices.DeleteFunc(w.report().Findings, func(f Finding) bool { return f.Check != check || f.Severity == Note })
}

func TestAcceptedRisks(t *testing.T) {
	t.Run("only warnings and missing links can be accepted", func(t *testing.T) {
		for _, s := range checkCases {
			if s.check == "risks-file" || s.check == "policy-names" { // their harms are that file, and a guest that does not exist
				continue
			}
			w := healthy(t)
			s.harm(w)
			before := w.alarms(s.check)
			var all []risks.Risk
			for _, f := range before {
				all = append(all, f.Risks()...)
			}
			w.files[store.RisksFile] = string(risks.Parse(nil).With(all, "Known."))
			if severities[s.check] == Warning && s.check != CheckNotProtected || s.check == "no-link" {
				require.Empty(t, w.alarms(s.check), s.check)
				require.Empty(t, w.alarms("risks-file"), s.check)
			} else {
				require.Equal(t, before, w.alarms(s.check), s.check)
			}
		}
	})

	t.Run("accepted guest does not hide the next", func(t *testing.T) {
		w := healthy(t)
		w.files[store.RisksFile] = "cannot-start vm:102 Its disk is local.\n"
		w.problems = []whatif.Problem{{Kind: whatif.CannotStart, SID: "vm:102", Text: "it lacks 'tank'"}}
		require.Equal(t, "healthy: 3 nodes, 3 HA resources; 1 accepted warning", w.report().Summary(false))

		w.problems = append(w.problems, whatif.Problem{Kind: whatif.CannotStart, SID: "vm:103", Text: "it lacks 'vmbr1'"})
		left := w.alarms("cannot-start")
		require.Len(t, left, 1)
		require.Equal(t, []ha.SID{"vm:103"}, left[0].SIDs)
		require.NotContains(t, left[0].Text, "tank")

		w.files[store.RisksFile] = "cannot-start node2 It holds only test guests.\n"
		require.Empty(t, w.alarms("cannot-start"))
	})

	t.Run("warning of one node is not accepted for another", func(t *testing.T) {
		w := healthy(t)
		w.settings, w.files[store.RisksFile] = "export WATCHDOG_MODULE=iTCO_wdt", "watchdog-file node2 Known.\nwatchdog-file - Known.\n"
		require.Len(t, w.alarms("watchdog-file"), 1)
	})

	t.Run("line with the wrong type of guest is named", func(t *testing.T) {
		for _, subject := range []string{"VM:102", "ct:102", "qemu:102", ":102", "102"} {
			w := healthy(t)
			w.files[store.RisksFile] = "cannot-start " + subject + " Known.\n"
			found := w.alarms("risks-file")
			require.Len(t, found, 1, subject)
			require.Contains(t, found[0].Text, "did you mean 'vm:102'?")
		}
	})

	t.Run("loss is accepted with the warnings about it", func(t *testing.T) {
		for _, kind := range []whatif.Kind{whatif.NoNode, whatif.NeedsConfirmation, whatif.CannotStart, whatif.NoStorage, whatif.AtRisk, whatif.Memory} {
			w := healthy(t)
			w.problems = []whatif.Problem{{Kind: kind, SID: "vm:102", Text: "it fails"}}
			accepted := risks.Parse(risks.Parse(nil).With(w.report().Findings[0].Risks(), "Known."))
			loss := &whatif.Report{Failed: []string{"node2"}, Quorate: true, Problems: w.problems}
			require.False(t, LossAccepted(loss, &ha.ManagerStatus{}, nil), kind)
			require.True(t, LossAccepted(loss, &ha.ManagerStatus{}, accepted), kind)

			loss.Problems = append(loss.Problems, whatif.Problem{Kind: kind, SID: "vm:103"})
			require.False(t, LossAccepted(loss, &ha.ManagerStatus{}, accepted), kind)
		}
	})

	t.Run("what is accepted on one node is reported on the next", func(t *testing.T) {
		for _, s := range checkCases {
			if s.check != checkUnitRefused && s.check != checkUnitOutdated {
				continue
			}
			w := healthy(t)
			s.harm(w)
			w.files[store.RisksFile] = string(risks.Parse(nil).With(w.alarms(s.check)[0].Risks(), "Known."))
			require.Empty(t, w.alarms(s.check))
			w.node = "node2"
			require.NotEmpty(t, w.alarms(s.check), s.check)
		}

		w := healthy(t)
		policies("order: up\n\tall")(w)
		w.perl("node2")
		w.files[store.RisksFile] = string(risks.Parse(nil).With(w.alarms("policy-rests")[0].Risks(), "Known."))
		w.perl("node3")
		left := w.alarms("policy-rests")
		require.Len(t, left, 1)
		require.Equal(t, []string{"node3"}, left[0].Nodes)
		w.files[store.RisksFile] = "policy-rests - As 0.19 has stored it.\n"
		require.Empty(t, w.alarms("policy-rests"))
	})
}
