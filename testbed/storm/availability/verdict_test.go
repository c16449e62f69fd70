package availability

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/storm"
)

func TestJudge(t *testing.T) {
	type run = storm.Measurement
	down := func(first, second int) map[ha.SID]time.Duration {
		return map[ha.SID]time.Duration{"vm:101": time.Duration(first) * time.Second, "vm:102": time.Duration(second) * time.Second}
	}
	reset := []storm.NodeSecond{{Node: "node1", At: time.Minute}}
	unprotected := func(node string, at time.Duration) run {
		return run{Unprotected: map[storm.NodeSecond]bool{{Node: node, At: at}: true}}
	}
	first, second := []ha.SID{"vm:101"}, []ha.SID{"vm:102"}
	call := []*storm.Call{{Node: "node2"}}
	for name, test := range map[string]struct {
		ours, perl run
		want       Grade
	}{
		"at the tolerance":                     {run{Down: down(120, 0)}, run{Down: down(100, 0)}, NoWorse},
		"one guest is slower, another faster":  {run{Down: down(121, 0)}, run{Down: down(100, 100)}, Slower},
		"a call":                               {run{Calls: call}, run{}, NeedsAdministrator},
		"a call where Perl does not recover":   {run{Calls: call}, run{StillDown: first}, NoWorse},
		"the same guest stays down":            {run{StillDown: first}, run{StillDown: first}, NoWorse},
		"another guest stays down":             {run{StillDown: first}, run{StillDown: second}, StaysDown},
		"both reset":                           {run{Resets: reset}, run{Resets: reset}, NoWorse},
		"Perl has no watchdog at the reset":    {run{Resets: reset}, unprotected("node1", time.Minute), NoWorse},
		"Perl has no watchdog at another time": {run{Resets: reset}, unprotected("node1", time.Hour), AnotherReset},
		"Perl has no watchdog on another node": {run{Resets: reset}, unprotected("node2", time.Minute), AnotherReset},
		"a double run on both stacks":          {run{DoubleRuns: 1}, run{DoubleRuns: 1}, DoubleRun},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, test.want, judge(&test.ours, &test.perl).Grade)
		})
	}
}
