package availability

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/storm/measure"
	"pveha/testbed/storm/scenario"
)

// equalStacks returns a comparison in which two guests are down for 100 seconds on both stacks.
func equalStacks() *Comparison {
	one := func() runs {
		return runs{{
			Down:      map[ha.SID]time.Duration{"vm:101": 100 * time.Second, "vm:102": 100 * time.Second},
			Recovered: map[ha.SID]time.Duration{"vm:101": 100 * time.Second, "vm:102": 100 * time.Second},
			Stopping:  map[string]time.Duration{},
		}}
	}
	h := &scenario.Scenario{CRM: []scenario.Stack{scenario.Native}, Guests: []scenario.Guest{{SID: "vm:101"}, {SID: "vm:102"}}}
	return &Comparison{outcome: outcome{scenario: h, perl: one(), native: one()}}
}

func TestVerdictOnEvent(t *testing.T) {
	c := equalStacks()
	c.native[0].Down["vm:101"] += tolerance
	require.Empty(t, c.Failures())

	for failure, worsen := range map[string]func(*measure.Measurement){
		"vm:101 is down for 111 s, with Perl 100 s": func(m *measure.Measurement) {
			m.Down["vm:101"] = 111 * time.Second
			m.Down["vm:102"] = 0
		},
		"vm:102 runs again after 111 s, with Perl 100 s":   func(m *measure.Measurement) { m.Recovered["vm:102"] = 111 * time.Second },
		"the daemons of node1 stop in 11 s, with Perl 0 s": func(m *measure.Measurement) { m.Stopping["node1"] = 11 * time.Second },
		"1 resets in 1 runs, with Perl 0":                  func(m *measure.Measurement) { m.Resets = []string{"node1"} },
		"the administrator is called":                      func(m *measure.Measurement) { m.Calls = []*measure.Call{{}} },
		"a guest runs twice":                               func(m *measure.Measurement) { m.DoubleRuns++ },
		"a guest is still down at the end":                 func(m *measure.Measurement) { m.StillDown = []ha.SID{"vm:101"} },
	} {
		c := equalStacks()
		worsen(c.native[0])
		require.Equal(t, []string{failure}, c.Failures())
	}
}

func TestVerdictOnException(t *testing.T) {
	justified := func() *Comparison {
		c := equalStacks()
		c.Exception = &Exception{Hazard: "split", Calls: 1, Delay: time.Minute}
		c.native[0].Calls = []*measure.Call{{}}
		c.hazard = outcome{perl: runs{{DoubleRuns: 1}}, native: runs{{}}}
		return c
	}
	require.Empty(t, justified().Failures())

	for failure, change := range map[string]func(*Comparison){
		"vm:101 is down for 171 s, with Perl 100 s":                func(c *Comparison) { c.native[0].Down["vm:101"] = 171 * time.Second },
		"the exception is not needed":                              func(c *Comparison) { c.native[0].Calls = nil },
		"2 calls for an administrator, and the exception allows 1": func(c *Comparison) { c.native[0].Calls = []*measure.Call{{}, {}} },
		"the Perl stack runs no guest twice in split":              func(c *Comparison) { c.hazard.perl[0].DoubleRuns = 0 },
		"the wait does not prevent the double run in split":        func(c *Comparison) { c.hazard.native[0].DoubleRuns = 1 },
		"1 resets in 1 runs, with Perl 0":                          func(c *Comparison) { c.native[0].Resets = []string{"node1"} },
	} {
		c := justified()
		change(c)
		require.Equal(t, []string{failure}, c.Failures())
	}
}

func TestVerdictOnUncleanEvent(t *testing.T) {
	accepted := func() *Comparison {
		c := equalStacks()
		c.Unclean = true
		c.hasUncleanWait = true
		c.native[0].Down["vm:101"] += selfFencing
		return c
	}
	require.Empty(t, accepted().Failures())

	for failure, change := range map[string]func(*Comparison){
		"vm:101 is down for 231 s, with Perl 100 s":     func(c *Comparison) { c.native[0].Down["vm:101"] = 231 * time.Second },
		"the wait after an unclean event is not needed": func(c *Comparison) { c.native[0].Down["vm:101"] = 0 },
		"no join follows an unclean event":              func(c *Comparison) { c.hasUncleanWait = false },
		"the administrator is called":                   func(c *Comparison) { c.native[0].Calls = []*measure.Call{{}} },
	} {
		c := accepted()
		change(c)
		require.Equal(t, []string{failure}, c.Failures())
	}
}
