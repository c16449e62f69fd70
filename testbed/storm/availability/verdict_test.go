package availability

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/storm/measure"
)

// phase is some seconds of a run, with a word for each node. The word is "-" for a node that is shut down, "x" for one
// that has lost power, and "c" for one without quorum.
// "m" is a member, "u" a member without a watchdog, "d" a member that is going down, "t" a member in maintenance,
// and "f" a disarmed member. Digits are the guests that it runs.
type phase struct {
	seconds int
	nodes   string
}

// run returns the measurement of a run with the guests vm:1 and vm:2. Its second event is in the first second.
func run(phases ...phase) *measure.Measurement {
	m := &measure.Measurement{Down: map[ha.SID]time.Duration{}}
	boots, crashes := map[int]int{}, map[int]int{}
	for _, p := range phases {
		if p.seconds == 0 {
			continue
		}
		var moment measure.Moment
		for i, word := range strings.Fields(p.nodes) {
			on := word != "-" && word != "x"
			wasOn := len(m.Timeline) > 0 && m.At(len(m.Timeline))[i].Boot != 0
			if on && !wasOn {
				boots[i]++
			}
			if wasOn && word == "x" {
				crashes[i]++
			}
			n := measure.Machine{Name: "node" + string(rune('1'+i)), Crashes: crashes[i], Member: strings.ContainsAny(word, "mudtf"), Protected: on && word[0] != 'u'}
			n.GoingDown = word[0] == 'd'
			n.Maintenance = word[0] == 't'
			n.Disarmed = word[0] == 'f'
			if on {
				n.Boot = boots[i]
			}
			for _, guest := range word[1:] {
				n.Guests = append(n.Guests, ha.SID("vm:"+string(guest)))
			}
			moment = append(moment, n)
		}
		for i := range moment {
			moment[i].Alone = moment[i].Member && len(moment.Members()) == 1
		}
		m.StillDown = nil
		for _, sid := range []ha.SID{"vm:1", "vm:2"} {
			if moment.Host(sid).Name == "" {
				m.Down[sid] += time.Duration(p.seconds) * time.Second
				m.StillDown = append(m.StillDown, sid)
			}
		}
		for range p.seconds {
			m.Timeline = append(m.Timeline, moment)
		}
	}
	m.AtEvents = map[time.Duration]measure.Moment{0: m.At(0)}
	return m
}

func withCall(m *measure.Measurement, node string, second int) *measure.Measurement {
	m.Calls = append(m.Calls, &measure.Call{Node: node, Second: second})
	return m
}

func withReset(m *measure.Measurement, node string, second int) *measure.Measurement {
	m.Resets = append(m.Resets, measure.NodeSecond{Node: node, Second: second})
	return m
}

func TestJudge(t *testing.T) {
	failover := func(seconds int) *measure.Measurement {
		return run(phase{1, "m1 m2 m"}, phase{seconds, "m1 - m"}, phase{400 - seconds, "m1 - m2"})
	}
	// The wait of all guests follows the other phases.
	after := func(wait int, waiting, running string, before ...phase) *measure.Measurement {
		return run(append(before, phase{wait, waiting}, phase{400 - wait, running})...)
	}
	blackout := []phase{{1, "m1 m2 m"}, {60, "x x x"}}
	coldStart := []phase{{1, "m1 m2 m"}, {200, "m1 m2 x"}, {60, "- - x"}}
	afterBlackout := []phase{{1, "m1 m2 m"}, {60, "x x x"}, {30, "m1 m2 m"}, {60, "- - -"}}
	pairBlackout := func(seconds int) []phase { return []phase{{1, "m1 m2"}, {seconds, "x x"}} }
	pairOutage := []phase{{1, "m1 m2"}, {20, "c1 x"}}
	const unclean = "accepted cost " + uncleanWait
	survivor := func(absence int) []phase { return []phase{{1, "m1 m2"}, {200, "m12 -"}, {absence, "- -"}} }
	rebootsAfter := func(up ...phase) []phase { return slices.Concat(survivor(300), up, []phase{{10, "- -"}}) }
	steady := func(nodes string) *measure.Measurement { return run(phase{200, nodes}) }
	for name, test := range map[string]struct {
		native, perl *measure.Measurement
		want         string
	}{
		"at the tolerance":                   {failover(120), failover(100), "no worse"},
		"beyond the tolerance":               {failover(121), failover(100), "slower"},
		"a call":                             {withCall(failover(100), "node2", 90), failover(100), "needs an administrator"},
		"a call where Perl does not recover": {withCall(failover(100), "node2", 90), failover(400), "no worse"},
		"the same guest stays down":          {failover(400), failover(400), "no worse"},
		"a guest stays down":                 {failover(400), failover(100), "stays down"},
		"a double run on both stacks":        {&measure.Measurement{DoubleRuns: 1}, &measure.Measurement{DoubleRuns: 1}, "double run"},

		"both reset":                           {withReset(steady("m1 m2"), "node1", 60), withReset(steady("m1 m2"), "node1", 50), "no worse"},
		"Perl has no watchdog at the reset":    {withReset(steady("m1 m2"), "node1", 60), steady("u1 m2"), "no worse"},
		"Perl has no watchdog on another node": {withReset(steady("m1 m2"), "node1", 60), steady("m1 u2"), "another reset"},
		"a node without guests is reset":       {withReset(steady("m m12"), "node1", 60), steady("u m12"), "another reset"},

		"quorum ends for good, and Perl has no watchdog": {
			withReset(run(phase{60, "- c12 -"}, phase{140, "- c -"}), "node2", 60), steady("- u12 -"), "hit in another state",
		},
		"quorum returns, and the guests do not": {
			withReset(run(phase{60, "- c12 -"}, phase{140, "m m -"}), "node2", 60), steady("- u12 -"), "stays down",
		},

		"the last node finishes its shutdown": {run(phase{60, "d12 -"}, phase{140, "- -"}), steady("d12 -"), "accepted cost " + shutdownEnds},
		"it is back, and in maintenance":      {run(phase{60, "d12 -"}, phase{9, "- -"}, phase{131, "t -"}), steady("d12 -"), "accepted cost " + shutdownEnds},
		"it is back, and starts no guest":     {run(phase{60, "d12 -"}, phase{9, "- -"}, phase{131, "m -"}), steady("d12 -"), "stays down"},
		"it is not shut down with Perl":       {run(phase{60, "d12 -"}, phase{140, "- -"}), steady("m12 -"), "stays down"},
		"it crashes during its shutdown":      {run(phase{60, "d12 -"}, phase{140, "x -"}), steady("d12 -"), "stays down"},
		"it stops its guests, and stays on":   {run(phase{60, "d12 -"}, phase{140, "c -"}), steady("d12 -"), "stays down"},
		"other nodes could run its guests":    {run(phase{60, "d12 m m"}, phase{140, "- m m"}), steady("d12 m m"), "stays down"},

		"a guest had already moved to the lost node": {failover(110), run(phase{1, "m12 m m"}, phase{400, "m12 - m"}), "hit in another state"},
		"and takes more than one failover":           {failover(250), run(phase{1, "m12 m m"}, phase{400, "m12 - m"}), "slower"},

		"a shutdown ends the quorum before a start": {
			run(phase{4, "m m -"}, phase{60, "- c -"}, phase{200, "- m12 m"}), run(phase{15, "m m12 -"}, phase{49, "- c12 -"}, phase{200, "- m12 m"}), "hit in another state",
		},
		"a disarm comes before a start": {
			run(phase{4, "m m m"}, phase{80, "f f f"}, phase{200, "m1 m2 m"}),
			run(phase{8, "m m m"}, phase{6, "m1 m2 m"}, phase{80, "f1 f2 f"}, phase{190, "m1 m2 m"}), "hit in another state",
		},
		"a disarm comes before a start that is late": {
			run(phase{4, "m m m"}, phase{80, "f f f"}, phase{200, "m1 m2 m"}),
			run(phase{14, "m1 m2 m"}, phase{80, "f1 f2 f"}, phase{190, "m1 m2 m"}), "slower",
		},
		"guests stay down after that disarm": {
			run(phase{4, "m m m"}, phase{80, "f f f"}, phase{30, "m m m"}, phase{170, "m1 m2 m"}),
			run(phase{8, "m m m"}, phase{6, "m1 m2 m"}, phase{80, "f1 f2 f"}, phase{190, "m1 m2 m"}), "slower",
		},
		"running guests end without quorum": {
			run(phase{4, "m m12 -"}, phase{60, "- c -"}, phase{200, "- m12 m"}), run(phase{15, "m m12 -"}, phase{49, "- c12 -"}, phase{200, "- m12 m"}), "slower",
		},

		"another node reboots during a fencing": {
			run(phase{1, "m1 m2 m m m"}, phase{60, "m1 x m m m"}, phase{10, "m1 x - m m"}, phase{100, "m1 x m m m"}, phase{100, "m1 x m2 m m"}),
			run(phase{1, "m1 m2 m m m"}, phase{130, "m1 x m m m"}, phase{140, "m1 x m2 m m"}), unclean,
		},
		"another node reboots after a shutdown": {
			run(phase{1, "m1 m2 m m m"}, phase{60, "m1 - m m m"}, phase{10, "m1 - - m m"}, phase{100, "m1 - m m m"}, phase{100, "m1 - m2 m m"}),
			run(phase{1, "m1 m2 m m m"}, phase{130, "m1 - m m m"}, phase{140, "m1 - m2 m m"}), "slower",
		},
		"a slow failover without a join": {run(phase{1, "m1 m2 m"}, phase{125, "m1 x m"}, phase{275, "m1 x m2"}), failover(100), "slower"},

		"a cold start beside a dead node":  {after(120, "m m -", "m1 m2 -", coldStart...), after(10, "m m -", "m1 m2 -", coldStart...), "slower"},
		"a blackout":                       {after(120, "m m -", "m1 m2 -", blackout...), after(10, "m m -", "m1 m2 -", blackout...), unclean},
		"and the wait exceeds its timeout": {after(200, "m m -", "m1 m2 -", blackout...), after(10, "m m -", "m1 m2 -", blackout...), "slower"},
		"and all nodes return":             {after(120, "m m m", "m1 m2 m", blackout...), after(10, "m m m", "m1 m2 m", blackout...), "slower"},
		"a cold start after their return":  {after(120, "m m -", "m1 m2 -", afterBlackout...), after(10, "m m -", "m1 m2 -", afterBlackout...), "slower"},

		"one node of a pair boots late": {
			withCall(after(120, "m -", "m12 -", pairBlackout(200)...), "node2", 290), after(10, "m -", "m12 -", pairBlackout(200)...), "hazard " + peerContinuedAlone,
		},
		"one node of a pair boots soon": {
			withCall(after(120, "m -", "m12 -", pairBlackout(60)...), "node2", 150), after(10, "m -", "m12 -", pairBlackout(60)...), "accepted cost " + bootsAlone,
		},
		"a short outage as the peer dies": {after(120, "m1 x", "m12 x", pairOutage...), after(90, "m1 x", "m12 x", pairOutage...), unclean},
		"and a call after it": {
			withCall(after(120, "m1 x", "m12 x", pairOutage...), "node2", 110), after(90, "m1 x", "m12 x", pairOutage...), "needs an administrator",
		},
		"the survivor reboots during its wait": {
			after(120, "m -", "m12 -", rebootsAfter(phase{50, "m -"})...),
			after(10, "m -", "m12 -", rebootsAfter(phase{10, "m -"}, phase{40, "m12 -"})...), "hazard " + peerConfirmedMeanwhile,
		},
		"the survivor reboots after its wait": {
			after(120, "m -", "m12 -", rebootsAfter(phase{120, "m -"}, phase{10, "m12 -"})...),
			after(10, "m -", "m12 -", rebootsAfter(phase{10, "m -"}, phase{120, "m12 -"})...), "slower",
		},
		"the survivor is back soon": {after(120, "m -", "m12 -", survivor(30)...), after(10, "m -", "m12 -", survivor(30)...), "slower"},
		"the survivor is back late": {
			after(120, "m -", "m12 -", survivor(300)...), after(10, "m -", "m12 -", survivor(300)...), "hazard " + peerConfirmedMeanwhile,
		},
		"and calls the administrator": {
			withCall(after(120, "m -", "m12 -", survivor(300)...), "node2", 600), after(10, "m -", "m12 -", survivor(300)...), "needs an administrator",
		},

		"a node without a watchdog is lost": {
			withCall(run(phase{1, "m1 u2 m"}, phase{90, "m1 - m"}, phase{100, "m1 - m2"}), "node2", 60), failover(100), "hazard " + unprotectedGuest,
		},
		"it has none only with Perl": {
			withCall(failover(100), "node2", 60), run(phase{1, "m1 u2 m"}, phase{90, "m1 - m"}, phase{100, "m1 - m2"}), "needs an administrator",
		},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, test.want, judge(test.native, test.perl, 0, nil).Outcome())
		})
	}
}
