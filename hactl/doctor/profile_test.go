package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// bootedWith lets all nodes report that their multiplexer has started with some timeouts, and how many days they have been observed.
func bootedWith(configured ha.Timeouts, days ha.Seconds) func(*world) {
	return func(w *world) {
		used := configured.Fit(w.facts().Corosync.Hang(0))
		w.manager.Promise, w.manager.Watchdog = ha.LockLifetime, used
		for _, lrm := range w.lrms {
			report := &ha.WatchdogReport{Running: configured.String(), Observed: days * 86400, MaxStall: 11}
			lrm.Fitness = ha.Fitness{Watchdog: &ha.Condition{}, Report: &ha.NodeReport{Watchdog: report}}
			lrm.Watchdog = used
		}
	}
}

func chosenProfile(name string) func(*world) { return file(store.WatchdogProfileFile, name+"\n") }

func TestLaggingNodesAreNamed(t *testing.T) {
	w := healthy(t)
	both(chosenProfile("fast"), bootedWith(ha.FastTimeouts, 1))(w)
	w.settings = "WATCHDOG_PROFILE=fast"
	require.Empty(t, w.found())

	w.lrms["node2"].Fitness.Report.Watchdog.Running = ha.DefaultTimeouts.String()
	w.perl("node3")
	found := w.alarms("watchdog-profile")
	require.Len(t, found, 2)
	require.Equal(t, "the cluster's watchdog profile is 'fast', but it is not in use on node2 yet", found[0].Text)
	require.Contains(t, found[1].Text, "node3 cannot follow")

	w.lrms["node2"].Fitness.Report.Watchdog.Overrides = "WATCHDOG_PROFILE=default"
	require.Len(t, w.alarms("watchdog-profile"), 1, "its own setting wins")
}

func TestFastProfileIsSuggestedOnlyIfAllForecastsAllowIt(t *testing.T) {
	w := healthy(t)
	bootedWith(ha.DefaultTimeouts, 6)(w)
	require.Empty(t, w.found())
	bootedWith(ha.DefaultTimeouts, 7)(w)
	require.Equal(t, []string{"fast-profile"}, w.found())
	w.lrms["node3"].Fitness.Report.Watchdog.MaxStall = 27
	require.Empty(t, w.found())
}

func TestShortTimeoutsAreNamedWithTheirCost(t *testing.T) {
	w := healthy(t)
	both(bootedWith(ha.FastTimeouts, 1), token(1000))(w)
	w.lrms["node2"].Fitness.Report.Watchdog.MaxStall = 20
	found := w.alarms("watchdog-too-long")
	require.Len(t, found, len(w.lrms))
	require.Regexp(t, `node1 .* survives an outage of 1\d s`, found[0].Text)
	require.Contains(t, found[0].Advice, "systemctl restart")
	require.Contains(t, found[1].Advice, "Find the cause first")

	require.Equal(t, "more than 23 s", w.facts().survivedOutage([]string{"node1"}))
	bootedWith(ha.DefaultTimeouts, 1)(w)
	require.Equal(t, "a minute", w.facts().survivedOutage([]string{"node1"}))
}
