package observer

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/pve"
	"pveha/hactl/whatif"
	"pveha/hactl/whatif/whatiftest"
	"pveha/internal/clock"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/node"
	"pveha/pmxcfsio"
)

// change is a line of a live recording: a file with its new content, or a step of the experiment.
type change struct {
	T          float64
	File, Step string
	Data       *string
}

// The recordings lack the members. These are the steps that change them, with the seconds until they do: corosync
// needs about six to drop a node, and the watchdog seventy to reset one.
var memberSteps = map[string]struct {
	after float64
	state string
}{
	"partition node2 (watchdog enforcing)": {6, "node2 0"}, "boot node2 again": {3, "node2 1"},
	"power cut of the master node1": {6, "node1 0"}, "boot node1 again": {3, "node1 1"},
	"actually node2": {76, "node2 0"}, "recovered": {6, "node2 1"},
}

// live returns a recording of the Perl stack on real corosync and pmxcfs.
func live(t *testing.T, name string) (changes []change) {
	t.Helper()
	text, err := os.ReadFile("../compat/testdata/live/" + name + ".jsonl")
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		var c change
		require.NoError(t, json.Unmarshal([]byte(line), &c))
		if step, ok := memberSteps[c.Step]; ok {
			c = change{T: c.T + step.after, File: "member", Data: &step.state}
		}
		if c.File != "" && c.File != "locks" {
			changes = append(changes, c)
		}
	}
	slices.SortStableFunc(changes, func(a, b change) int { return int(1000 * (a.T - b.T)) })
	return changes
}

// stage is a directory in the place of /etc/pve, and the clock of the recording.
type stage struct {
	clock.System
	*testing.T
	root    string
	now     float64
	online  map[string]json.Number
	writes  map[string]int
	guest   string // the configuration of each
	master  *pve.CRM
	events  []history.Event
	asleep  func() bool // the observer does not look now; may be nil
	version int
}

func (s *stage) Now() time.Time      { return time.UnixMilli(int64(1000 * s.now)) }
func (s *stage) Boot() time.Duration { return time.Duration(s.now * float64(time.Second)) }

func newStage(t *testing.T) *stage {
	s := &stage{T: t, root: t.TempDir(), writes: map[string]int{"starttime": 1}, online: map[string]json.Number{"node1": "1", "node2": "1", "node3": "1"}}
	require.NoError(t, os.Symlink("nodes/node3", filepath.Join(s.root, "local")))
	s.write(".rrd", "")
	s.apply(change{File: "member", Data: new("node3 1")})
	fs, err := pmxcfsio.NewReadOnly(s.root, nil)
	require.NoError(t, err)
	s.master, err = pve.New(pve.Config{Config: node.Config{Node: "node3", Files: &versionCache{Store: node.Pmxcfs{FS: fs}}, Clock: s, StateDir: t.TempDir()}})
	require.NoError(t, err)
	t.Cleanup(s.master.Close)
	return s
}

func (s *stage) write(name, text string) {
	path := filepath.Join(s.root, name)
	require.NoError(s, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(s, os.WriteFile(path, []byte(text), 0o640))
}

func (s *stage) apply(c change) {
	s.version++
	var parts []string
	switch {
	case c.Data == nil:
		require.NoError(s, os.RemoveAll(filepath.Join(s.root, c.File)))
	case c.File == "member":
		name, state, _ := strings.Cut(*c.Data, " ")
		s.online[name] = json.Number(state)
		for name, state := range s.online {
			parts = append(parts, fmt.Sprintf(`%q:{"id":%s,"online":%s}`, name, name[4:], state))
		}
		s.write(".members", `{"nodename":"node3","version":1,"cluster":{"name":"lab","version":1,"nodes":3,"quorate":1},"nodelist":{`+strings.Join(parts, ",")+"}}")
	case c.File == "guests":
		for path := range strings.FieldsSeq(*c.Data) {
			part := strings.Split(strings.TrimSuffix(path, ".conf"), "/")
			parts = append(parts, fmt.Sprintf(`%q:{"node":%q,"type":%q,"version":1}`, part[2], part[0], strings.TrimSuffix(part[1], "-server")))
			old, _ := filepath.Glob(filepath.Join(s.root, "nodes", "*", part[1], part[2]+".conf"))
			for _, name := range old {
				require.NoError(s, os.Remove(name))
			}
			s.write("nodes/"+path, s.guest)
		}
		s.write(".vmlist", fmt.Sprintf(`{"version":%d,"ids":{%s}}`, s.version, strings.Join(parts, ",")))
	default:
		s.write(c.File, *c.Data)
	}
	if !strings.HasPrefix(c.File, "nodes/") {
		s.writes[strings.Replace(c.File, "guests", "vmlist", 1)]++
		text, err := json.Marshal(s.writes)
		require.NoError(s, err)
		s.write(".version", string(text))
	}
}

// play lets a comparer look when the daemon would, and returns the report.
func (s *stage) play(changes []change) *Report {
	c := newObserver(s.master, "boot", func(e history.Event) {
		e.Time, e.By = history.At(s.Now()), "node3/observer"
		s.events = append(s.events, e)
	})
	due, mustSample := changes[0].T+1, false
	look := func(at float64) {
		s.now, due = at, at+1
		if s.asleep == nil || !s.asleep() {
			next, err := c.Look()
			require.NoError(s, err)
			due = at + float64(next)
		}
	}
	for i, next := range changes {
		for due < next.T {
			look(due)
		}
		s.now = next.T
		s.apply(next)
		if next.File == store.CommandsFile && (s.asleep == nil || !s.asleep()) {
			require.NoError(s, c.LookAtQueue())
		}
		// What was recorded at one time has no order.
		mustSample = mustSample || next.File == store.ManagerStatusFile || next.File == "member"
		if mustSample && (i+1 == len(changes) || changes[i+1].T > next.T) {
			mustSample = false
			look(next.T)
		}
	}
	return NewReport("node3", s.events, s.Now())
}

func kindsOf(r *Report) (kinds []string) {
	for _, d := range r.Listed {
		kinds = append(kinds, d.Kind)
	}
	return slices.Compact(kinds)
}

func TestLiveRecordings(t *testing.T) {
	for name, kinds := range map[string][]string{"live-1": {"answer from before a disarm"}, "live-2": nil} {
		r := newStage(t).play(live(t, name))
		t.Log(name, "\n", r.Text())
		require.Empty(t, r.Findings)
		require.Empty(t, r.NotCompared)
		require.Equal(t, kinds, kindsOf(r))
		require.Greater(t, r.Same, 20)
	}
}

// edited replaces a text in the statuses of the master from a second of the recording on.
func edited(t *testing.T, changes []change, from, until float64, old, forged string) []change {
	t.Helper()
	count := 0
	for i, c := range changes {
		if at := c.T - changes[0].T; at >= from && at < until && c.Data != nil && (c.File == store.ManagerStatusFile || c.File == "guests") {
			count += strings.Count(*c.Data, old)
			changes[i].Data = new(strings.ReplaceAll(*c.Data, old, forged))
		}
	}
	require.Positive(t, count)
	return changes
}

func TestReportFindsAForgedDecision(t *testing.T) {
	r := newStage(t).play(edited(t, live(t, "live-1"), 31, 32, `"target":"node2"`, `"target":"node3"`))
	require.NotEmpty(t, r.Findings)
	require.Equal(t, history.Difference{
		Subject: "vm:100", Before: "started on node1, running", Perl: "migrate on node1 to node3", Native: "migrate on node1 to node2",
	}, r.Findings[0].Difference)
	require.Contains(t, r.Text(), "pve-ha-observer history --local --export findings.history --since 2026-11-21T21:56:57Z")
}

func TestRecoveriesAreTimed(t *testing.T) {
	var got []string
	for _, c := range newStage(t).play(live(t, "live-2")).Recoveries {
		got = append(got, fmt.Sprint(c.Node, c.SIDs, c.Perl, c.Native))
	}
	// The third node was reset before it left, and its lock was that much older.
	require.Equal(t, []string{"node2[vm:100 vm:101] 174 98", "node1[ct:200 vm:100 vm:101] 166 98", "node2[ct:200 vm:100 vm:101] 57 98"}, got)
}

func TestUnseenDecisionsAreNotCompared(t *testing.T) {
	whole := newStage(t).play(live(t, "live-1"))
	for why, sleep := range map[string][2]float64{
		"a status of the master may have been missed": {25, 52}, // a migration from its command to its end
		"the status was found too late":               {40, 48},
		"a command came and went between two looks":   {51.4, 61.17},
	} {
		s, changes := newStage(t), live(t, "live-1")
		if strings.Contains(why, "command") { // it is given just before the round
			i := slices.IndexFunc(changes, func(c change) bool { return c.Data != nil && *c.Data == "relocate ct:200 node1\n" })
			changes[i].T = changes[0].T + 61
			slices.SortStableFunc(changes, func(a, b change) int { return int(1000 * (a.T - b.T)) })
			sleep = [2]float64{60.9, 61.1}
		}
		s.asleep = func() bool { return s.now > changes[0].T+sleep[0] && s.now < changes[0].T+sleep[1] }
		r := s.play(changes)
		require.Contains(t, fmt.Sprint(r.NotCompared), why)
		require.Less(t, r.Same, whole.Same, why)
		require.Empty(t, r.Findings, why)
	}
}

// onTwoNodes is a storage that node1 lacks.
const onTwoNodes = "nfs: tank\n\texport /tank\n\tserver 192.0.2.1\n\tpath /mnt/pve/tank\n\tcontent images\n\tnodes node2,node3\n"

func TestKindsOfNoScenario(t *testing.T) {
	for kind, files := range map[string][2]string{
		"two quorums":             {"corosync.conf", "quorum {\n  provider: corosync_votequorum\n  two_node: 1\n}\n"},
		"node that does not suit": {"storage.cfg", onTwoNodes},
	} {
		s := newStage(t)
		s.guest = "scsi0: tank:100/vm-100-disk-0.qcow2\n"
		s.write("storage.cfg", strings.ReplaceAll(onTwoNodes, "node2,", "node1,node2,"))
		s.write(files[0], files[1])
		changes := live(t, "live-2")
		r := s.play(slices.DeleteFunc(changes, func(c change) bool { return c.T > 1795299366+200 }))
		require.Equal(t, []string{kind}, kindsOf(r))
		require.Empty(t, r.Findings, kind)
	}
}

// In the recording, the guests of the lost master were started elsewhere 180 seconds after the cut.
func TestPredictionGoesByThePerlMaster(t *testing.T) {
	s, changes := newStage(t), live(t, "live-2")
	s.guest = "scsi0: tank:100/vm-100-disk-0.qcow2\n"
	s.write("storage.cfg", onTwoNodes)
	s.play(slices.DeleteFunc(changes, func(c change) bool { return c.T > 1795299366+14 }))
	snapshot, err := whatiftest.Take(s.master)
	require.NoError(t, err)
	r, err := snapshot.WithPerlMasters().Fail("node2")
	require.NoError(t, err)
	require.EqualValues(t, 180, r.Fencing[0].Seconds)
	require.Greater(t, r.Seconds, int64(180))
	require.Equal(t, []string{
		"vm:100, vm:101: only a master of pve-ha-go would choose node3, where it can start",
		"with pve-ha-go on all nodes, the recovery would be over after 108 s",
	}, whatif.Summarize(r.Problems, func(k whatif.Kind) bool { return k == whatif.Better }))
}
