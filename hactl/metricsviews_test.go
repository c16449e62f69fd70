// These tests use the helpers of metrics_test.go, which are not built with the race detector.
//go:build !race

package hactl

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
)

func TestMonitoringViews(t *testing.T) {
	// The subjects are those that "doctor" chooses, so that both commands have to agree on them.
	t.Run("accepted warning quiets the check", func(t *testing.T) {
		for check, change := range map[string]func(watched){
			"node-offline":        offline("node3"),
			"disarmed":            disarmedStack,
			"rule-not-understood": newerRule,
			"rules-file":          func(c watched) { c.Files[store.RulesFile] = "newer-type: pin\n\tresources vm:100\n" },
			"clocks":              clockAhead,
			"no-guest":            missingGuest,
			"unguarded":           unprotectedGuest,
			"ailing":              deadInside,
			"node-awaited-timed": func(c watched) {
				bootedAlone(c)
				timed(c)
			},
		} {
			t.Run(check, func(t *testing.T) {
				m := watchedLab(change)
				require.Equal(t, 1, m.call("status", "--check").exit)
				before := series(m.metrics().stdout)

				require.Equal(t, answer{}, m.call("risk", "accept", check, "--reason", "Known."))
				a := m.call("status", "--check")
				require.Regexp(t, `^HA OK - .*\(accepted\)`, a.stdout)
				require.Zero(t, a.exit)
				before[`pveha_check_status{cluster="lab"}`] = series(watchedLab(nil).metrics().stdout)[`pveha_check_status{cluster="lab"}`]
				require.NotContains(t, m.metrics().stdout, `pveha_finding{cluster="lab",check="`+check+`"`)
				maps.DeleteFunc(before, func(name, _ string) bool { return strings.HasPrefix(name, "pveha_finding") })
				require.Subset(t, series(m.metrics().stdout), before, "the other metrics keep their values")
			})
		}
	})

	t.Run("wait of the master is shown everywhere", func(t *testing.T) {
		m := watchedLab(func(c watched) {
			counting(c)
			c.Offline = []string{"node2"}
			c.manager.Proofs.Waits = ha.GroupedWaits{"ct:200": ha.WaitFencing.UntilEpoch(c.manager.Timestamp+60, "node2")}
		})
		for _, text := range []string{m.call("status").stdout, m.call("doctor", "--json").stdout, m.explanation("ct:200")} {
			require.Contains(t, text, "until node 'node2' is fenced")
			require.Contains(t, text, "expected to end by 21:30:06")
			require.Contains(t, text, "It ends by itself")
		}
		require.Contains(t, m.call("status", "--json").stdout, `"reason": "fencing"`)
		require.NotContains(t, m.call("status", "--json").stdout, `"down"`, "that key is for what an LRM reports")
		require.Contains(t, m.metrics().stdout, `reason="fencing",ends="deadline"}`)
	})
}
