package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/health"
)

func TestGuestThatKeepsCrashingMovesOn(t *testing.T) {
	const limited = "health: alive\n\tall 1\n\tmax-crashes 3\n"
	ok, fails := ha.ExitSuccess, ha.ExitError
	for name, test := range map[string]struct {
		policy      string
		maxRelocate int
		pause       ha.Seconds
		want        []ha.ExitCode
	}{
		"at its limit":             {limited, 1, 0, []ha.ExitCode{ok, ok, fails, ok}},
		"not without the policy":   {"", 1, 0, []ha.ExitCode{ok, ok, ok, ok}},
		"not into the state error": {limited, 0, 0, []ha.ExitCode{ok, ok, ok, ok}},
		"not if it is seldom":      {limited, 1, ha.RestartWindow / 2, []ha.ExitCode{ok, ok, ok, ok}},
	} {
		w, l := checking(t)
		w.setPolicies(test.policy, "vm:100")
		w.services["vm:100"] = ha.ServiceConfig{Node: here, State: ha.RequestStarted, MaxRelocate: test.maxRelocate}
		var got []ha.ExitCode
		for range test.want {
			for end := w.now.Add(test.pause); w.now < end; {
				w.round(l)
			}
			w.assignAgain()
			w.guests.running["vm:100"] = false
			w.round(l)
			require.True(t, w.guests.running["vm:100"], name)
			got = append(got, w.written.Results[w.manager.ServiceStatus["vm:100"].UID].ExitCode)
		}
		require.Equal(t, test.want, got, name)
	}
}

func TestRestartsWithoutTheLRMCount(t *testing.T) {
	w, l := checking(t)
	w.setPolicies("health: alive\n\tall 1\n\tmax-crashes 3\n", "vm:100")
	w.services["vm:100"] = ha.ServiceConfig{Node: here, State: ha.RequestStarted, MaxRelocate: 1}
	for _, n := range []int{2, 1} {
		require.Empty(t, w.alerts)
		w.assignAgain()
		w.observations = []health.Observation{{Request: health.Request{SID: "vm:100"}, Crashes: n}}
		w.round(l)
	}
	require.Equal(t, ha.ExitError, w.written.Results[w.manager.ServiceStatus["vm:100"].UID].ExitCode)
	require.Equal(t, []string{"vm:100 on node1 keeps crashing"}, w.alerts)
}
