package doctor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
)

func TestOlderReleases(t *testing.T) {
	t.Run("every property of a policy has its release", func(t *testing.T) {
		for _, kind := range hacfg.PolicyTypes {
			for _, property := range hacfg.PolicySchema(kind).Properties {
				assert.Contains(t, policySettings, property.Name)
			}
		}
	})

	t.Run("nodes that would drop a policy are named", func(t *testing.T) {
		for settings, want := range map[string][]string{
			"silence 300":    nil,
			"max-crashes 2":  {"node1"},
			"move-after 30":  {"node1", "node2"},
			"move-after 0":   {"node1", "node2"},
			"interfaces eth": {"node1", "node2"},
		} {
			w := healthy(t)
			asRelease("node1", release017)(w)
			asRelease("node2", release018)(w)
			asRelease("node3", release019)(w)
			w.files[store.PoliciesFile] = "health: alive\n\tservices vm:103\n\t" + settings + "\n"
			var named []string
			for _, f := range w.report().Findings {
				if f.Check == "policy-rests" {
					named = append(named, f.Nodes...)
				}
			}
			require.Equal(t, want, named, settings)
		}
	})

	// A new setting needs a check for the nodes that would drop it.
	t.Run("no other setting is unknown to older releases", func(t *testing.T) {
		ofEveryRelease := []string{"boot-delay", "delay", "power-on", "promises", "retries", "timeout"}
		checked := []string{"isolation-reset-minutes", "isolation-stop-time", "on-isolation", "start-alone"}
		for _, property := range hacfg.FenceOptionsSchema() {
			assert.Contains(t, append(ofEveryRelease, checked...), property.Name)
		}
		for option := range hacfg.ResourceOptions() {
			assert.False(t, option.Extension, option.Name)
		}

		w := healthy(t)
		asRelease("node2", release017)(w)
		w.files[store.FenceOptionsFile] = "start-alone: 0\n"
		found := w.alarms("old-node-setting")
		require.Len(t, found, 1)
		require.Equal(t, []string{"node2"}, found[0].Nodes)
	})
}

// asRelease gives the status of an LRM the keys that a release before 0.20 writes.
func asRelease(node, number string) func(*world) {
	return func(w *world) {
		lrm := w.lrms[node]
		lrm.Version = ""
		if number != release017 {
			lrm.Guests = map[ha.SID]ha.Presence{}
		}
		if number == release019 {
			lrm.Conditions.Links = map[string]ha.Condition{"vmbr0": {}}
		}
	}
}
