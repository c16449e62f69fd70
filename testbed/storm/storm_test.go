package storm

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/sample"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/scenario"
)

// uneventful returns a scenario of four nodes without any events.
func uneventful(d time.Duration) *scenario.Scenario {
	h := &scenario.Scenario{Seed: 1, End: d, Watchdogs: map[string]ha.Timeouts{}}
	for i := range 4 {
		h.CRM, h.LRM = append(h.CRM, scenario.Native), append(h.LRM, scenario.Native)
		h.Watchdogs[scenario.NodeName(i)] = ha.DefaultTimeouts
		h.Guests = append(h.Guests, scenario.Guest{SID: ha.SID("vm:10" + string(rune('0'+i))), Node: scenario.NodeName(i), State: ha.RequestStarted})
	}
	return h
}

func run(t testing.TB, h *scenario.Scenario) *Result {
	t.Helper()
	r, err := Run(h)
	require.NoError(t, err)
	return r
}

func TestGuestsRunWhereNothingHappens(t *testing.T) {
	h := uneventful(20 * time.Minute)
	h.Events = []scenario.Event{{At: h.End - time.Second, Verb: "settled"}}
	r := run(t, h)
	require.Nil(t, r.Violation)
	require.Equal(t, h.End, r.Time)
	require.Len(t, r.Recovery, 1)
}

func TestRunIsDeterministic(t *testing.T) {
	for _, mode := range faults.Modes {
		for seed := range sample.Size(uint64(3)) {
			h := faults.Profile{Mode: mode}.Random(seed)
			require.Equal(t, run(t, h).Log(), run(t, h).Log(), "%s, seed %d", mode, seed)
		}
	}
}

func TestScenariosAreWrittenAndRead(t *testing.T) {
	h := faults.Profile{Mode: faults.Mixed, Benign: true, Ignored: []string{"I2", "I3"}}.Random(7)
	h.Breaks = "I1"
	h.KnownIssue = &scenario.KnownIssue{Invariant: "I17", Anchor: "a-heading"}
	h.Expected = []string{"vm:100 runs", "changed to 'started'  (node = node1)"}
	var text bytes.Buffer
	require.NoError(t, h.Encode(&text))
	again, err := Decode(strings.NewReader("# a comment\n\n" + text.String()))
	require.NoError(t, err)
	for i := range h.Events {
		if len(h.Events[i].Args) == 0 {
			h.Events[i].Args = []string{}
		}
	}
	require.Equal(t, h, again)
}

func TestScenariosThatMakeNoSense(t *testing.T) {
	for text, want := range map[string]string{
		"":                          "needs nodes and an end",
		"node node1 native":         `line 1: cannot understand "node node1 native"`,
		"known-issue I99 a":         `line 1: there is no invariant "I99"`,
		"expect":                    `line 1: cannot understand "expect"`,
		"seed x":                    "invalid syntax",
		"end never":                 "invalid syntax",
		"file a/b no quotes\nend 3": "invalid syntax",
	} {
		_, err := Decode(strings.NewReader(text))
		require.ErrorContains(t, err, want, text)
	}
	for _, event := range []string{"explode", "stall node9 3", "stall node1", "crash-at node1/crm x"} {
		h := uneventful(time.Minute)
		words := strings.Fields(event)
		h.Events = []scenario.Event{{Verb: words[0], Args: words[1:]}}
		_, err := Run(h)
		require.Error(t, err, event)
	}
}

// BenchmarkStorm measures how many hours of simulated time pass in a minute of CPU
// time.
func BenchmarkStorm(b *testing.B) {
	lived := time.Duration(0)
	for seed := uint64(1); b.Loop(); seed++ {
		lived += run(b, faults.Profile{Mode: faults.AllNative}.Random(seed)).Time
	}
	b.ReportMetric(lived.Hours()/b.Elapsed().Minutes(), "cluster-hours/min")
}

// The real one cannot tell its own old lock from that of another process, and waits until it expires.
func TestResetMakesOnlyPerlLRMWaitForItsOldLock(t *testing.T) {
	for stack, waits := range map[string]bool{"perl": true, "native": false} {
		h, err := Decode(strings.NewReader("node node1 native " + stack + "\nnode node2 native native\nnode node3 native native\n" +
			"guest vm:100 node1 started\nat 200 off node1 1\nat 200 off node2 1\nat 200 off node3 1\n" +
			"at 310 must-run vm:100\nend 311"))
		require.NoError(t, err)
		r := run(t, h)
		require.Equal(t, waits, r.Violation != nil, r.Log())
		h.Events[3].At, h.End = 450*time.Second, 451*time.Second
		require.Nil(t, run(t, h).Violation)
	}
}
