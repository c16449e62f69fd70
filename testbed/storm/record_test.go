package storm

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/replay"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/node/recorder"
	"pveha/testbed/kit/golden"
	"pveha/testbed/kit/sample"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/scenario"
)

func record(t testing.TB, h *scenario.Scenario) []history.Event {
	t.Helper()
	r, err := Record(h)
	require.NoError(t, err)
	require.Nil(t, r.Violation)
	return r.Events
}

// Whatever happens to a cluster, the inputs that its masters record lead to their decisions again.
func TestRecordedRoundsReplay(t *testing.T) {
	played, skipped := 0, 0
	for seed := range sample.Size(uint64(40)) {
		profile := faults.Profile{Mode: []faults.Mode{faults.AllNative, faults.Mixed}[seed%2]}
		for _, round := range replay.Play(record(t, profile.Random(seed))) {
			require.Empty(t, round.Differences, "%s, seed %d, at %v", profile, seed, round.Time.Time().Sub(cluster.Epoch))
			if round.Skipped != nil {
				skipped++
			} else {
				played++
			}
		}
	}
	t.Logf("%d rounds played, %d not", played, skipped)
	require.Greater(t, played, 20*skipped)
}

// The saved scenarios reach states that random ones rarely do.
func TestRoundsOfSavedScenariosReplay(t *testing.T) {
	scenarios := savedScenarios(t)
	names := slices.Sorted(maps.Keys(scenarios))
	if testing.Short() {
		names = []string{"clean-shutdown-while-disarmed"} // its master decides by the acknowledgement of a superseded command
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, err := Record(scenarios[name])
			require.NoError(t, err)
			for _, round := range replay.Play(r.Events) {
				require.Empty(t, round.Differences, "at %v", round.Time.Time().Sub(cluster.Epoch))
			}
		})
	}
}

// night is three nodes, of which one is cut off for a while. Then the administrator moves a guest, and puts a
// node into maintenance.
func night(master scenario.Stack) *scenario.Scenario {
	h := &scenario.Scenario{Seed: 1, End: 22 * time.Minute, Watchdogs: map[string]ha.Timeouts{}}
	// The Perl master is on the node that is cut off, so that its history has a takeover.
	h.Master = map[scenario.Stack]string{scenario.Native: "node3", scenario.Perl: "node2"}[master]
	for i := range 3 {
		h.CRM, h.LRM = append(h.CRM, master), append(h.LRM, scenario.Native)
		h.Watchdogs[scenario.NodeName(i)] = ha.DefaultTimeouts
	}
	for i, sid := range []ha.SID{"vm:100", "vm:101", "vm:102", "ct:200", "ct:201"} {
		h.Guests = append(h.Guests, scenario.Guest{SID: sid, Node: scenario.NodeName((i + 1) % 3), State: ha.RequestStarted})
	}
	h.Files = []scenario.File{{Name: store.RulesFile, Text: "node-affinity: home\n\tnodes node2\n\tresources vm:100\n\tcomment the password is hunter2\n"}}
	h.Events = []scenario.Event{
		{At: 4 * time.Minute, Verb: "cut", Args: []string{"2"}},
		{At: 9 * time.Minute, Verb: "cut"},
		{At: 13 * time.Minute, Verb: "command", Args: []string{"migrate", "vm:102", "node2"}},
		{At: 15 * time.Minute, Verb: "guest-crash", Args: []string{"vm:101"}},
		{At: 17 * time.Minute, Verb: "command", Args: []string{"enable-node-maintenance", "node3"}},
		{At: 19 * time.Minute, Verb: "command", Args: []string{"disable-node-maintenance", "node3"}},
	}
	return h
}

func historyOf(lines []timeline.Line) string {
	var text strings.Builder
	for _, l := range lines {
		fmt.Fprintf(&text, "%s %s\n", l.Time.UTC().Format(time.TimeOnly), l.Text)
	}
	return text.String()
}

func TestHistoryOfNight(t *testing.T) {
	for _, master := range []scenario.Stack{scenario.Native, scenario.Perl} {
		events := record(t, night(master))
		lines := timeline.Build(events)
		alone := slices.DeleteFunc(slices.Clone(events), func(e history.Event) bool { return e.By.Node() != "node2" })
		golden.Golden(t, "testdata/night-"+string(master)+".golden", []byte(historyOf(lines)+
			"\nwhy ct:200\n"+historyOf(timeline.Why(lines, "ct:200"))+"\nwhy vm:100\n"+historyOf(timeline.Why(lines, "vm:100"))+
			"\nvm:100, as node2 alone has it\n"+historyOf(timeline.About(timeline.Build(alone), "vm:100"))))
	}
}

// stored puts events through a recorder for each node, and returns what these have, and their sizes.
func stored(t testing.TB, events []history.Event) (read []history.Event, sizes map[string]int64) {
	t.Helper()
	root, sizes := t.TempDir(), map[string]int64{}
	open, times := map[history.Source]*recorder.Recorder{}, map[history.Source]*time.Time{}
	for _, e := range events {
		if e.Kind == history.KindStop {
			continue
		}
		if e.Kind == history.KindStart && open[e.By] != nil {
			open[e.By].Close()
		}
		if e.Kind == history.KindStart {
			now := new(e.Time.Time())
			times[e.By] = now
			open[e.By] = recorder.Open(recorder.Config{Dir: filepath.Join(root, e.By.Node()), Source: e.By, Now: func() time.Time { return *now }, Patience: time.Minute})
			continue
		}
		*times[e.By] = e.Time.Time()
		open[e.By].Record(e)
	}
	for _, r := range open {
		r.Close()
	}
	files, err := filepath.Glob(filepath.Join(root, "*", "*.rec"))
	require.NoError(t, err)
	for _, name := range files {
		info, err := os.Stat(name)
		require.NoError(t, err)
		node := filepath.Base(filepath.Dir(name))
		if sizes[node] == 0 {
			some, err := recorder.Read(filepath.Dir(name), recorder.Filter{})
			require.NoError(t, err)
			read = append(read, some...)
		}
		sizes[node] += info.Size()
	}
	require.False(t, slices.ContainsFunc(read, func(e history.Event) bool { return e.Kind == history.KindLoss }))
	return read, sizes
}

func TestStoredNightReplaysAndHasNoComment(t *testing.T) {
	events, _ := stored(t, record(t, night(scenario.Native)))
	var export bytes.Buffer
	require.NoError(t, recorder.Export(&export, events))
	require.Contains(t, export.String(), "node-affinity: home")
	require.NotContains(t, export.String(), "hunter2")
	rounds := replay.Play(events)
	require.NotEmpty(t, rounds)
	for _, round := range rounds {
		require.NoError(t, round.Skipped)
		require.Empty(t, round.Differences)
	}
}

func since(events []history.Event, d time.Duration) []history.Event {
	return slices.DeleteFunc(slices.Clone(events), func(e history.Event) bool { return e.Time < history.At(cluster.Epoch.Add(d)) })
}

// A master of the Perl stack renews every order in every round.
func TestIdleClusterRecordsNothing(t *testing.T) {
	for _, master := range []scenario.Stack{scenario.Native, scenario.Perl} {
		h := night(master)
		h.Events, h.End, h.LRM[0] = nil, 30*time.Minute, master
		if !testing.Short() {
			h.End = 24*time.Hour + scenario.QuietStart
		}
		events := record(t, h)
		require.NotEmpty(t, events)
		require.Empty(t, since(events, scenario.QuietStart), master)
	}
}

// BenchmarkRecordOfAFailover measures the bytes that the loss of a node with 100 of 300 guests adds.
func BenchmarkRecordOfAFailover(b *testing.B) {
	h := night(scenario.Native)
	h.Guests, h.Files, h.Events, h.End = nil, nil, nil, 10*time.Minute
	for i := range 300 {
		h.Guests = append(h.Guests, scenario.Guest{SID: ha.SID(fmt.Sprint("vm:", 100+i)), Node: scenario.NodeName(i % 3), State: ha.RequestStarted})
	}
	for b.Loop() {
		_, before := stored(b, record(b, h))
		failed := *h
		failed.Events, failed.End = []scenario.Event{{At: h.End, Verb: "leave", Args: []string{"node2", cluster.PowerLoss}}}, 2*h.End
		events, after := stored(b, record(b, &failed))
		require.Len(b, slices.DeleteFunc(timeline.Build(events), func(l timeline.Line) bool { return l.Cause != history.CauseRecovery }), 100)
		one, other := after["node1"]-before["node1"], after["node3"]-before["node3"]
		b.ReportMetric(float64(max(one, other)), "bytes/master")
		b.ReportMetric(float64(min(one, other)), "bytes/other")
	}
}

// A master of the Perl stack records no refusal.
func TestReturnFromMaintenanceIsNotReportedAsACommandThatWasRefused(t *testing.T) {
	h := night(scenario.Perl)
	h.Events = []scenario.Event{
		{At: 5 * time.Minute, Verb: "command", Args: []string{"enable-node-maintenance", "node3"}},
		{At: 10 * time.Minute, Verb: "command", Args: []string{"disable-node-maintenance", "node3"}},
		{At: 10*time.Minute + time.Second, Verb: "command", Args: []string{"migrate", "vm:101", "node3"}},
	}
	require.Regexp(t, `vm:101 migrates from node\d to node3, probably because node3 is back from maintenance`, historyOf(timeline.Build(record(t, h))))
}

// withoutUIDs returns the events as they are if some nodes have a release before 0.19.
func withoutUIDs(events []history.Event, nodes []string) []history.Event {
	events = slices.Clone(events)
	for i := range events {
		e := &events[i]
		if !slices.Contains(nodes, e.By.Node()) {
			continue
		}
		e.Previous = 0
		if e.ServiceChange != nil {
			change := *e.ServiceChange
			change.FromUID, change.ToUID, change.Reason = "", "", nil
			e.ServiceChange = &change
		}
	}
	return events
}

func TestNightReadsTheSameWithRecordsOfOlderReleases(t *testing.T) {
	for _, master := range []scenario.Stack{scenario.Native, scenario.Perl} {
		events := record(t, night(master))
		for _, older := range []string{"node1", "node2", "node3", "node1 node2", "node1 node3", "node2 node3", "node1 node2 node3"} {
			require.Equal(t, historyOf(timeline.Build(events)), historyOf(timeline.Build(withoutUIDs(events, strings.Fields(older)))), "%s master, older: %s", master, older)
		}
	}
}
