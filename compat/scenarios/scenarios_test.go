package scenarios

import (
	"bytes"
	"io"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/crm/decide"
	"pveha/internal/ha"
	"pveha/simulator"
	"pveha/testbed/kit/corpus"
	"pveha/testbed/kit/golden"
	"pveha/testbed/kit/sample"
)

// testdata has the scenarios recorded from the Perl stack.
const testdata = "../testdata"

func TestRecordedScenarios(t *testing.T) {
	cases, runs := recordings(t)
	parallel(len(cases), func(i int) {
		r := runs[cases[i].Path].perl()
		assert.Empty(t, compare(cases[i], r.log, r.err))
	})
	t.Logf("%d scenarios", len(cases))
}

// On a real cluster, daemons communicate only through files. If the text form of a
// status file lost anything, a log would change.
func TestRecordedScenariosOverTheWire(t *testing.T) {
	cases, _ := recordings(t)
	reports := CheckAll(sample.Of(cases), simulator.Options{Wire: true})
	require.NotEmpty(t, reports)
	require.Empty(t, strings.Join(reports, ""))
}

// Two runs of a scenario must give the same bytes, and the recorded ones without any
// exceptions. The test also checks that the scenarios use every edge of the lifecycle,
// so the table has no edge that never occurs in a log of the Perl stack.
func TestRunsRepeatAndTakeEveryEdge(t *testing.T) {
	cases, runs := recordings(t)
	twice := sample.Of(cases)
	parallel(len(twice), func(i int) {
		c := twice[i]
		var second bytes.Buffer
		assert.NoError(t, Play(c, &second, simulator.Options{Perl: Reference}), c.Name)
		golden.Equal(t, c.Name+" again", runs[c.Path].perl().log, second.Bytes())
	})
	taken := map[[2]ha.ServiceState]string{}
	for _, c := range cases {
		first := runs[c.Path].perl()
		assert.NoError(t, first.err, c.Name)
		if strings.Contains(c.Path, "/replay/") {
			golden.Equal(t, c.Name, Reworded(c.Files[Expectation]), first.log)
		}
		for edge := range first.edges {
			taken[edge] = c.Name
		}
	}
	for _, e := range decide.Lifecycle {
		if e.From == ha.Freeze && e.To == ha.Fence {
			continue // the Perl stack cannot confirm the fencing of a frozen service
		}
		if e.From == ha.Error && e.To == ha.RequestStart {
			continue // nor does it have policies
		}
		if e.From == ha.Fence && e.To == ha.Started {
			continue // nor does it withdraw a fencing
		}
		if e.From == ha.RequestStop && e.To == ha.Started {
			continue // nor does a stop wait for a lock there, so that it could be withdrawn
		}
		by := taken[[2]ha.ServiceState{e.From, e.To}]
		assert.NotEmpty(t, by, "no scenario takes the edge from %q to %q", e.From, e.To)
		t.Logf("%-20s -> %-20s %s", e.From, e.To, by)
	}
}

// The limits for balancing are percentages. Setting the defaults explicitly, as the web
// interface does, must not change anything.
func TestDefaultLimitsMayBeGiven(t *testing.T) {
	cases, runs := recordings(t)
	balanced := 0
	for _, c := range cases {
		settings := string(c.Files["datacenter.cfg"])
		const enabled = `"ha-auto-rebalance": 1`
		if !strings.Contains(settings, enabled) || strings.Contains(settings, "threshold") || strings.Contains(settings, "margin") {
			continue
		}
		not := runs[c.Path].native()
		require.NoError(t, not.err, c.Name)
		var given bytes.Buffer
		c.Files = maps.Clone(c.Files)
		c.Files["datacenter.cfg"] = []byte(strings.Replace(settings, enabled,
			enabled+`, "ha-auto-rebalance-threshold": 30, "ha-auto-rebalance-margin": "10"`, 1))
		require.NoError(t, Play(c, &given, simulator.Options{}), c.Name)
		golden.Equal(t, c.Name, not.log, given.Bytes())
		balanced += strings.Count(given.String(), "auto rebalance - ")
	}
	require.Greater(t, balanced, 20)
}

func TestDifferenceIsReported(t *testing.T) {
	c := golden.Cases(t, testdata)[0]
	c.Files[Expectation] = bytes.Replace(c.Files[Expectation], []byte("status change"), []byte("status CHANGE"), 1)
	report := check(c, simulator.Options{})
	require.Contains(t, report, "-info")
	require.Contains(t, report, "status CHANGE")

	delete(c.Files, Expectation)
	require.Contains(t, check(c, simulator.Options{}), "no log.expect to compare with")
}

func TestAccidentalOrderIsOverlooked(t *testing.T) {
	const (
		other = "info     80    node1/crm: got lock 'ha_manager_lock'\n"
		a     = "info    100    node1/crm: removing stale service 'vm:100' (no config)\n"
		b     = "info    100    node1/crm: removing stale service 'vm:101' (no config)\n"
	)
	same := func(x, y string) bool {
		return bytes.Equal(sortUnorderedLines([]byte(x)), sortUnorderedLines([]byte(y)))
	}
	require.True(t, same(other+b+a+other, other+a+b+other))
	require.False(t, same(b+other+a, a+other+b), "lines of different rounds")
	require.False(t, same(other+a, other+b))
	require.False(t, same(a+b, a+b+b))
	require.False(t, same(other+a, a+other))

	const (
		cpu = "warning   702     hardware: overcommitted cpu on 'node3'\n"
		mem = "warning   702     hardware: overcommitted mem on 'node3'\n"
	)
	require.True(t, same(cpu+cpu+mem+other, mem+cpu+other))
	require.False(t, same(cpu+other, other), "that it is too much is none")
	require.False(t, same(cpu+other+cpu, cpu+other))
}

func TestScenarioWithErrorIsReported(t *testing.T) {
	c := corpus.Case{Name: "bad", Path: "dir/bad", Files: map[string][]byte{
		"cmdlist":   []byte(`[["power node9 on"]]`),
		Expectation: nil,
	}}
	require.Equal(t, "dir/bad: cmdlist: step 1: command \"power node9 on\": no such node \"node9\""+
		" (there are [\"node1\" \"node2\" \"node3\"])\n", check(c, simulator.Options{}))
	var input *InputError
	require.ErrorAs(t, Play(c, io.Discard, simulator.Options{}), &input)
}

// Additional files of a scenario with an intended difference: the recorded log, and the
// reason.
const (
	perlLog = "log.perl"
	reason  = "why"
)

// If pve-ha-go intentionally behaves differently from the Perl stack, the scenario has both
// logs and the reason. If they become equal, the exception must be removed.
func TestKnownDifferences(t *testing.T) {
	for _, c := range golden.Cases(t, testdata+"/differs") {
		require.NotEmpty(t, c.Files[reason], "%s: no reason", c.Name)
		require.NotEmpty(t, c.Files[perlLog], "%s: nothing to differ from", c.Name)
		require.NotEqual(t, sortUnorderedLines(c.Files[perlLog]), sortUnorderedLines(c.Files[Expectation]),
			"%s: no difference", c.Name)
	}
	for _, c := range golden.Cases(t, testdata+"/recorded", testdata+"/replay") {
		require.NotContains(t, c.Files, perlLog, c.Name)
	}
}
