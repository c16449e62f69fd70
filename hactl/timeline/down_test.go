package timeline

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// noon returns a time so many seconds after 12:00:00.
func noon(seconds int) history.Time {
	return history.At(time.Date(2026, 11, 22, 12, 0, seconds, 0, time.Local))
}

// bootsAt returns the start of both daemons of n2, with what they report.
func bootsAt(seconds int, boot string, crm, lrm *history.Reset) (events []history.Event) {
	for i, reset := range []*history.Reset{crm, lrm} {
		by, at := history.SourceOf("n2", []history.Program{history.CRM, history.LRM}[i]), noon(seconds+i)
		events = append(events, history.Event{By: by, Time: at, Kind: history.KindStart, Start: &history.Start{Boot: boot}})
		if reset != nil {
			events = append(events, history.Event{By: by, Time: at, Kind: history.KindReset, Reset: reset})
		}
	}
	return events
}

// stepsAt returns steps of the device of n2, two seconds apart, as two sources have them.
func stepsAt(seconds int, steps ...ha.FenceStep) (events []history.Event) {
	for i, step := range steps {
		at := noon(seconds + 2*i)
		record := &ha.FenceRecord{By: "n1", Device: "bmc", Step: step, Time: ha.Epoch(at / second)}
		for _, by := range []history.Source{"n1/crm", "n3/lrm"} {
			events = append(events, history.Event{By: by, Time: at, Kind: history.KindDevice, Node: "n2", Device: record})
		}
	}
	return events
}

func downsOf(events ...[]history.Event) (reported []string) {
	for _, l := range Build(slices.Concat(events...)) {
		if l.What == Down {
			reported = append(reported, string(l.Cause)+": "+l.Text[len("n2 has booted; it had "):])
		}
	}
	return reported
}

var switchedOff = []ha.FenceStep{ha.FenceAsking, ha.FenceSwitchingOff, ha.FenceConfirming, ha.FenceOff, ha.FenceSwitchingOn}

var timedOut = []ha.FenceStep{ha.FenceSwitchingOff, ha.FenceFailed, ha.FenceAsking, ha.FenceOff}

func TestNodeDown(t *testing.T) {
	t.Run("why a node went down", func(t *testing.T) {
		link := map[string]history.Time{"eno1": noon(10)}
		cut := history.Reset{LinksDown: link, QuorumLost: noon(12)}
		expired := cut
		expired.Expired, expired.Due, expired.Client = noon(90), noon(110), "pve-ha-lrm"
		died := expired
		died.Died = true
		hung := expired
		hung.QuorumLost = 0
		const (
			before   = "; seen before: network link 'eno1' down, no quorum"
			unknown  = "unknown: gone down without a shutdown, cause unknown"
			watchdog = "watchdog: been reset by its watchdog, which expired at 12:01:30 as pve-ha-lrm had "
			silent   = watchdog + "stopped updating it"
			device   = "device: been switched off by its fence device 'bmc' at "
		)
		for name, test := range map[string]struct {
			reset history.Reset
			steps []history.Event
			want  string
		}{
			"a power cut":                   {want: unknown},
			"a device finds it off":         {steps: stepsAt(30, ha.FenceAsking, ha.FenceOff), want: unknown},
			"a cut, and no expiry":          {reset: cut, want: unknown + before},
			"a cut, and the BMC":            {cut, stepsAt(30, switchedOff...), device + "12:00:32" + before},
			"a cut, and the watchdog":       {reset: expired, want: silent + before},
			"the BMC before the reset":      {expired, stepsAt(88, switchedOff...), device + "12:01:30" + before},
			"the BMC after the reset":       {expired, stepsAt(120, switchedOff...), silent + before},
			"a device cuts off the storage": {expired, stepsAt(30, switchedOff...), silent + before},
			"the BMC after the next boot":   {steps: stepsAt(300, switchedOff...), want: unknown},
			"the BMC before the last boot":  {steps: stepsAt(-7, switchedOff...), want: unknown},
			"a BMC that does nothing":       {expired, stepsAt(100, ha.FenceSwitchingOff, ha.FenceFailed, ha.FenceAsking, ha.FenceOff), silent + before},
			"the LRM dies, a link is down":  {reset: died, want: watchdog + "died"},
			"the LRM hangs, a link is down": {reset: hung, want: silent},
			"the multiplexer is killed":     {reset: history.Reset{MuxLost: true}, want: unknown + "; seen before: no connection to watchdog-mux"},
			"a drill":                       {reset: history.Reset{Drill: noon(90), Expired: noon(90), Died: true}, want: "drill: been reset in a drill of its watchdog"},
			"the BMC fails":                 {cut, stepsAt(30, ha.FenceSwitchingOff, ha.FenceFailed), unknown + before},
			"a timeout after the next boot": {cut, stepsAt(300, timedOut...), unknown + before},
			"the BMC acts, but times out": {
				cut, stepsAt(30, timedOut...),
				"unknown: probably been switched off by its fence device 'bmc' at 12:00:30: that attempt was not confirmed, but the device then found it off" + before,
			},
			"both at once": {
				expired, stepsAt(104, switchedOff...),
				"unknown: been reset by its watchdog or switched off by its fence device 'bmc', both at about 12:01:50; which came first is unknown" + before,
			},
		} {
			test.reset.Boot = "a"
			bare := &history.Reset{Boot: "a"}
			for _, next := range [][]history.Event{bootsAt(200, "b", nil, &test.reset), bootsAt(200, "b", bare, &test.reset), bootsAt(200, "b", &test.reset, bare)} {
				require.Equal(t, []string{test.want}, downsOf(bootsAt(0, "a", nil, nil), test.steps, next), name)
			}
		}
	})

	t.Run("each end of a boot has its own line and cause", func(t *testing.T) {
		require.Equal(t, []string{
			"device: been switched off by its fence device 'bmc' at 12:00:12",
			"watchdog: been reset by its watchdog, which expired at 12:00:25 as pve-ha-crm had died",
			"unknown: gone down without a shutdown, cause unknown",
		}, downsOf(
			bootsAt(0, "a", nil, nil), stepsAt(10, switchedOff...), bootsAt(20, "b", nil, nil),
			bootsAt(35, "c", &history.Reset{Boot: "b", Expired: noon(25), Due: noon(30), Client: "pve-ha-crm", Died: true}, nil),
			bootsAt(45, "d", nil, nil),
		))
	})

	t.Run("step of a takeover is reported once", func(t *testing.T) {
		require.Len(t, Build(slices.Concat(stepsAt(10, ha.FenceOff)[:1], stepsAt(10, ha.FenceOff))), 1)
	})

	t.Run("node that boots has not lost its quorum", func(t *testing.T) {
		lines := renderAll(bootsAt(0, "a", nil, nil), on("n2/lrm", 5, sees("n1", "n2")), bootsAt(100, "b", nil, nil), on("n2/lrm", 102, sees(), sees("n1", "n2"), sees()))
		lines = slices.DeleteFunc(lines, func(l Line) bool { return l.What != Quorum })
		require.Equal(t, []string{"n2 has quorum, without n3", "n2 has no quorum: it does not see n1, n3"}, texts(lines))
	})

	t.Run("dead CRM does not make a shutdown a crash", func(t *testing.T) {
		shutdown := []history.Event{
			{By: "n2/lrm", Time: noon(50), Kind: history.KindShutdown, Shutdown: &history.Shutdown{}},
			{By: "n2/lrm", Time: noon(60), Kind: history.KindStop},
		}
		require.Empty(t, downsOf(bootsAt(0, "a", nil, nil), shutdown, bootsAt(100, "b", nil, nil)))
		require.Len(t, downsOf(bootsAt(0, "a", nil, nil), shutdown[:1], bootsAt(100, "b", nil, nil)), 1, "it did not get to its end")
		require.Len(t, downsOf(bootsAt(0, "a", nil, nil), shutdown[1:], bootsAt(100, "b", nil, nil)), 1, "only the LRM was stopped")
	})

	t.Run("restart of pmxcfs is no loss of the node", func(t *testing.T) {
		all, away := sees("n1", "n2", "n3"), history.Event{Kind: history.KindView, View: &history.View{}}
		lost := func(own ...[]history.Event) string {
			lines := renderAll(on("n1/lrm", 0, all), on("n1/lrm", 100, sees("n1", "n3")), on("n1/lrm", 103, all),
				bootsAt(0, "a", nil, nil), on("n2/lrm", 2, all), slices.Concat(own...))
			l := lines[slices.IndexFunc(lines, func(l Line) bool { return l.What == Lost })]
			return string(l.Cause) + ": " + l.Text
		}
		const plain = "unknown: n2 lost"
		require.Equal(t, "restart: n2 has left, probably for a restart of its cluster file system", lost(on("n2/lrm", 101, away), on("n2/lrm", 102, sees(), all)))
		require.Equal(t, plain, lost(on("n2/lrm", 100, sees()), on("n2/lrm", 103, all)), "its network was down")
		require.Equal(t, plain, lost(on("n2/lrm", 100, away)), "it stays down")
		require.Equal(t, plain, lost(on("n2/lrm", 100, away), on("n2/lrm", 200, all)), "it was down for long")
		require.Equal(t, plain, lost(on("n2/lrm", 50, away), on("n2/lrm", 52, all)), "an earlier restart")
		require.Equal(t, plain, lost(on("n2/lrm", 100, away), bootsAt(110, "b", nil, nil), on("n2/lrm", 112, sees(), all)), "it has booted")
	})

	t.Run("start after a blackout is no restart", func(t *testing.T) {
		start := history.Event{Kind: history.KindAction, SID: "vm:100", Action: &history.Action{Command: ha.Started, Again: true}}
		starts := func(before ...[]history.Event) []string {
			lines := renderAll(slices.Concat(before...), on("n2/lrm", 200, start), on("n2/lrm", 300, start))
			return texts(slices.DeleteFunc(lines, func(l Line) bool { return l.What != Started && l.What != Restarted }))
		}
		const booted, again = "vm:100 started on n2, which has booted", "vm:100 had ended on n2, and was started again"
		first, second := bootsAt(0, "a", nil, nil), bootsAt(100, "b", nil, nil)
		require.Equal(t, []string{booted, again}, starts(first, second))
		require.Equal(t, []string{booted, again}, starts(bootsAt(100, "b", nil, &history.Reset{Boot: "a"})), "the stretch begins with the boot")
		require.Equal(t, []string{again, again}, starts(first, bootsAt(100, "a", nil, nil)), "only the LRM was restarted")
		require.Equal(t, []string{again, again}, starts(first, second, on("n2/lrm", 150, changes(onN3, onN2))), "it has come here since")
	})
}

func TestDaemonsThatStartFarApartReportOneEnd(t *testing.T) {
	require.Len(t, downsOf(bootsAt(0, "a", nil, nil), bootsAt(100, "b", nil, nil)[:1], bootsAt(500, "b", nil, nil)[1:]), 1)
}
