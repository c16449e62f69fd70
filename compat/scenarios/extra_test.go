package scenarios

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/simulator"
	"pveha/testbed/kit/corpus"
	"pveha/testbed/kit/sample"
)

// soonerMatters are the scenarios in which extra rounds change the order of events,
// because something ends sooner.
var soonerMatters = map[string]string{
	"static-mode-service-deleted-while-disarmed":         "a deleted service is forgotten before an LRM wakes up for it",
	"rnd-01020-disarm":                                   "a deleted service is forgotten before an LRM wakes up for it",
	"post520-09071-disdef":                               "that a new service waits for proof is said before the frozen ones are thawed",
	"rnd-01345-disarm":                                   "a deleted service is forgotten before an LRM looks at it",
	"disarm-freeze-then-everything-changes-then-arm":     "a new service is taken in before the frozen ones are thawed",
	"disarm-ignore-then-everything-changes-then-arm":     "a new service is taken in before another is stopped",
	"rnd-01141-disarm":                                   "a new service is taken in before the frozen ones are thawed",
	"rnd-01295-disarm":                                   "a deleted service is forgotten before an LRM wakes up for it",
	"post520-09148-cmdfb":                                "a service moves on before an LRM starts it",
	"groups-lrm-restarting":                              "an LRM has restarted before the groups are tried",
	"rnd-01149-dynamic":                                  "a result is read before the next change of the configuration",
	"rnd-01187-group":                                    "a result is read before the next change of the configuration",
	"rnd-01214-affinity":                                 "a result is read before the next change of the configuration",
	"post520b-09235-mpin":                                "the master ends before it sees the end of a maintenance",
	"deleted-while-migrating-during-deferred-disarm":     "a deleted service is forgotten before an LRM wakes up for it",
	"migrate-policy-whole-cluster-shuts-down":            "the master goes down before it sees that the others gave up their maintenance",
	"migrate-policy-whole-cluster-reboots-with-locks":    "the nodes have rebooted before the power fails",
	"lrm-ends-when-its-file-system-fails-in-maintenance": "the LRM leaves its maintenance before the next regular round repeats an error",
}

// bySource returns the log lines of each daemon, in order, without the times.
func bySource(log []byte) map[string]string {
	said := map[string]string{}
	for line := range strings.Lines(string(withoutDelays(log))) {
		fields := strings.Fields(line)
		if len(fields) < 3 || !strings.Contains(fields[2], "/") {
			continue // the simulator itself
		}
		from := fields[2]
		_, text, _ := strings.Cut(line, from)
		said[from] += fields[0] + text
	}
	return said
}

// Events cause extra rounds, which the recordings do not have. Extra rounds may only
// make things happen sooner: every daemon must log the same lines in the same order. So
// extra rounds must not count as rounds, use up retries, or repeat warnings.
func TestExtraRoundsChangeNothingButTheTime(t *testing.T) {
	all, runs := recordings(t)
	cases := sample.Of(all, slices.Collect(maps.Keys(soonerMatters))...)
	var mu sync.Mutex
	differs := map[string]string{}
	parallel(len(cases), func(i int) {
		c := cases[i]
		without := runs[c.Path].native()
		if without.err != nil {
			return // a recording that ends with an error
		}
		var with bytes.Buffer
		assert.NoError(t, Play(c, &with, simulator.Options{Extra: func() int { return 2 }}), c.Name)
		want, got := bySource(without.log), bySource(with.Bytes())
		mu.Lock()
		defer mu.Unlock()
		for from := range want {
			if want[from] != got[from] {
				differs[c.Name] += corpus.Diff(c.Name+" "+from, "with extra rounds", []byte(want[from]), []byte(got[from]))
			}
		}
	})
	require.Greater(t, len(all), 50*len(soonerMatters), "a handful of exceptions")
	for name, diff := range differs {
		assert.NotEmpty(t, soonerMatters[name], diff)
	}
	for name := range soonerMatters {
		assert.NotEmpty(t, differs[name], "%s does not differ any more", name)
	}
}
