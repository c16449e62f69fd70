package storm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// lonely plays events on three nodes with `on-isolation: stop`. node1 has vm:100, and node2 is master.
func lonely(t *testing.T, options, events string) *Result {
	t.Helper()
	h, err := Decode(strings.NewReader(fmt.Sprintf("seed 2\nnode node1 native native\nnode node2 native native\nnode node3 native native\nmaster node2\n"+
		"guest vm:100 node1 started\nguest vm:101 node3 started\nfile ha/fence-options.cfg %q\n%s\nend 900", "on-isolation: stop\n"+options, events)))
	require.NoError(t, err)
	r := run(t, h)
	require.Nil(t, r.Violation, r.Log())
	return r
}

// times returns when the journal has a text, in seconds.
func (r *Result) times(text string) (at []float64) {
	for _, l := range r.Journal {
		if strings.Contains(l.String(), text) {
			at = append(at, l.At.Seconds())
		}
	}
	return at
}

const (
	isReset  = "node1: goes off: reset by its watchdog"
	isSpared = "node1 could not refresh its lock, has stopped vm:100, and is not reset"
)

func TestTimeoutThatLeavesNoTimeForTheStopEndsInAReset(t *testing.T) {
	r := lonely(t, "", "watchdog node1 grace 0 s, client 15 s, device 5 s\nat 300 cut 1\nat 899 must-run vm:100")
	require.Empty(t, r.times("stopping all services"), r.Log())
	require.Len(t, r.times(isReset), 1, r.Log())
}

func TestIsolationSparesTheNode(t *testing.T) {
	for name, c := range map[string]struct{ events, home string }{
		"all links":            {"at 300 cut 1 2 3\nat 480 cut", "node1"},
		"one node":             {"at 300 cut 1\nat 480 cut", "node2"},
		"back to be fenced":    {"at 300 cut 1\nat 385 cut", "node2"},
		"pmxcfs hangs":         {"at 300 stall node1 180", "node1"},
		"pmxcfs is killed":     {"at 300 fs-kill node1 180", "node2"},
		"the LRM is restarted": {"at 300 cut 1 2 3\nat 330 restart node1/lrm\nat 480 cut", "node1"},
		"a short timeout":      {"watchdog node1 grace 0 s, client 42 s, device 5 s\nat 300 stall node1 180", "node1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := lonely(t, "", "steady 20\n"+c.events+"\nat 899 must-run vm:100")
			require.Empty(t, r.times("goes off"), r.Log())
			require.Len(t, r.times(isSpared), 1, r.Log())
			require.Len(t, r.times("email node 'node1' had lost the cluster and stopped vm:100"), 1)
			runs := r.times("vm:100 runs")
			require.Len(t, runs, 2, r.Log())
			require.Contains(t, r.times(c.home+"/guest: vm:100 runs"), runs[1], r.Log())
			require.Empty(t, r.times("'error'"))
		})
	}
}

func TestUnverifiedIsolationEndsInTheSameReset(t *testing.T) {
	const cut = "at 300 cut 1\nat 700 cut\n"
	h, err := Decode(strings.NewReader("seed 2\nnode node1 native native\nnode node2 native native\nnode node3 native native\nmaster node2\n" +
		"guest vm:100 node1 started\nguest vm:101 node3 started\n" + cut + "end 500"))
	require.NoError(t, err)
	usual := run(t, h).times(isReset)[0] - 300
	for events, why := range map[string]string{
		"at 300 storage-hangs node1 300":                                      "could not stop its services in time",
		"at 300 stops-fail node1 300":                                         "vm:100 does not end",
		"at 300 storage-hangs node1 300\nat 330 guest-crash vm:100":           "vm:100 has crashed or was killed",
		"at 290 storage-hangs node3 300\nat 295 command migrate vm:101 node1": "a migration may bring vm:101 here",
	} {
		r := lonely(t, "", cut+events)
		require.NotEmpty(t, r.times(why), r.Log())
		require.Len(t, r.times(isReset), 1, events)
		require.Less(t, r.times(isReset)[0]-300, usual+10, "no later than by the moment of the last round")
	}
}

func TestIsolationGivesUpAStopWhenTheLockIsBack(t *testing.T) {
	const events = "at 300 cut 1 2 3\nat 300 storage-hangs node1 200\nat 899 must-run vm:100\n"
	begun := lonely(t, "", events+"at 600 cut").times("node1/lrm: warning the watchdog runs out")[0]
	r := lonely(t, "", fmt.Sprintf("%sat %.0f cut", events, begun+1))
	require.Len(t, r.times("node1/lrm: notice the lock is refreshed again"), 1, r.Log())
	require.Empty(t, r.times(isReset))
}

func TestIsolationResetsANodeThatStaysAlone(t *testing.T) {
	r := lonely(t, "isolation-reset-minutes: 2\n", "at 300 cut 1\nat 400 restart node1/lrm")
	require.Len(t, r.times(isReset), 1, r.Log())
	require.Greater(t, r.times(isReset)[0], r.times(isSpared)[0]+120)

	r = lonely(t, "isolation-reset-minutes: 2\n", "at 300 cut 1\nat 510 cut")
	require.Len(t, r.times("node1 is still without quorum after 2m"), 1, r.Log())
	require.Empty(t, r.times(isReset), "it is back before its watchdog has run out")
}

func TestIsolationLeavesAGuestAloneThatHasLeftHA(t *testing.T) {
	const more = "benign\nguest vm:102 node1 started\nat 250 set vm:102 ignored\n"
	r := lonely(t, "", more+"at 300 cut 1\nat 480 cut")
	require.Len(t, r.times(isSpared), 1, r.Log())
	require.Empty(t, r.times("vm:102 is stopped"))
}
