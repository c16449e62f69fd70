package playground

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm"
	"pveha/crm/replay"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	recorded "pveha/internal/history"
	"pveha/node/recorder"
	"pveha/simulator"
)

// failover is the record of three nodes. The network of node2 is cut, it is fenced, and comes back.
const failover = "../../../crm/replay/testdata/failover.history"

func openRecord(t testing.TB, path string) *Record {
	t.Helper()
	r, err := OpenRecord(path)
	require.NoError(t, err)
	return r
}

// changedRecord returns the path of an export with other events than failover has.
func changedRecord(t testing.TB, change func([]recorded.Event) []recorded.Event) string {
	t.Helper()
	data, err := os.ReadFile(failover)
	require.NoError(t, err)
	events, err := recorder.Decode(bytes.NewReader(data), recorder.Filter{})
	require.NoError(t, err)
	var out bytes.Buffer
	require.NoError(t, recorder.Export(&out, change(events)))
	path := filepath.Join(t.TempDir(), "night.history")
	require.NoError(t, os.WriteFile(path, out.Bytes(), 0o644))
	return path
}

// after returns a time shortly after the first such line.
func (r *Record) after(t testing.TB, what timeline.What) recorded.Time {
	t.Helper()
	i := slices.IndexFunc(r.recording.Lines, func(l timeline.Line) bool { return l.What == what })
	require.GreaterOrEqual(t, i, 0, what)
	return recorded.At(r.recording.Lines[i].Time) + 5000
}

// underPerl leaves what LRMs record, with a status that has none of our keys.
func underPerl(t testing.TB) func([]recorded.Event) []recorded.Event {
	return func(events []recorded.Event) []recorded.Event {
		events = slices.DeleteFunc(events, func(e recorded.Event) bool { return e.By != "node1/lrm" })
		files := recorded.Files{}
		for _, e := range events {
			if e.File == nil || e.File.Name != "ha/manager_status" {
				continue
			}
			require.NoError(t, files.Apply(*e.File))
			status, err := ha.ParseManagerStatus(e.File.Name, []byte(files[e.File.Name]))
			require.NoError(t, err)
			status.Proofs, status.Promise, status.Watchdog = nil, 0, ha.Timeouts{}
			for _, s := range status.ServiceStatus {
				s.Guarded = false
			}
			*e.File = recorded.File{Name: e.File.Name, Text: recorded.StatusText(status)}
		}
		return events
	}
}

func TestRecordedSession(t *testing.T) {
	t.Run("moment is explained", func(t *testing.T) {
		for master, path := range map[string]string{"ours": failover, "Perl": changedRecord(t, underPerl(t))} {
			r := openRecord(t, path)
			e, err := r.explain(r.after(t, timeline.Lost)-10000, "vm:100")
			require.NoError(t, err, master)
			require.Equal(t, []string{"node2", "node2"}, []string{e.Node, e.Choice}, master)
			require.Contains(t, strings.Join(e.Nodes[0].Says, " "), "home", "its rule")
			require.Empty(t, e.LastMove, master)
			require.Equal(t, []string{assumed}, e.Assumed)

			e, err = r.explain(r.after(t, timeline.Fenced), "vm:100")
			require.NoError(t, err, master)
			require.Equal(t, "node1", e.Node)
			usable := map[string]bool{}
			for _, v := range e.Nodes {
				usable[v.Node] = v.Usable
			}
			require.Equal(t, map[string]bool{"node1": true, "node2": false, "node3": true}, usable, master)
			require.Equal(t, recorded.CauseRecovery, e.LastMove[len(e.LastMove)-1].Cause, master)
		}
	})

	t.Run("branch takes its own course", func(t *testing.T) {
		for master, path := range map[string]string{"ours": failover, "Perl": changedRecord(t, underPerl(t))} {
			r, dir := openRecord(t, path), t.TempDir()
			l := openLab(t, dir)
			l.playFor(t, 60)
			l.do("service vm:104 stopped")
			at := r.after(t, timeline.Fencing)

			require.NoError(t, l.branch(r, at, []string{"node1", "node3"}))
			require.Contains(t, tree(t, dir)["recordings/1.txtar"], "service vm:104 stopped", "the session is not lost")
			l.until(t, runsOn("vm:100", "node1"))

			require.NoError(t, l.branch(r, at, []string{"node1", "node2", "node3"}))
			require.Contains(t, l.notes[0], assumed)
			for range 30 {
				require.NoError(t, l.Step(1))
				require.True(t, runsOn("ct:200", "node2")(&l.play.history.now), "%s: node2 was never lost", master)
			}
			l.checkRecording()

			require.NoError(t, l.branch(r, at, []string{"node1", "node2"}))
			l.until(t, func(s *state) bool { return len(s.guests["vm:101"].Runs) == 1 })
			require.NotEqual(t, "node3", l.play.history.now.guests["vm:101"].Node)
			want := l.shown()
			die(t, l)
			require.Equal(t, want, openLab(t, dir).shown(), "it is an ordinary session")
		}
	})

	t.Run("failed session is put aside too", func(t *testing.T) {
		dir := t.TempDir()
		l := openLab(t, dir)
		l.playFor(t, 30)
		l.do("service vm:104 stopped")
		l.play.halted = "a fault of the simulator"
		r := openRecord(t, failover)
		require.NoError(t, l.branch(r, r.after(t, timeline.Lost), nil))
		require.Contains(t, tree(t, dir)["recordings/1.txtar"], "service vm:104 stopped")
	})

	t.Run("what a record lacks is said", func(t *testing.T) {
		notesOf := func(path string) string {
			var v recordView
			require.NoError(t, json.Unmarshal(openRecord(t, path).view, &v))
			require.NotEmpty(t, v.Frames[0].Nodes)
			return strings.Join(v.Notes, " ")
		}
		require.Empty(t, notesOf(failover))
		data, err := os.ReadFile(failover)
		require.NoError(t, err)
		require.Contains(t, notesOf(write(t, t.TempDir(), map[string]string{"cut": string(data[:len(data)/3])})+"/cut"), "Parts are missing")
		require.Contains(t, notesOf(changedRecord(t, func(events []recorded.Event) []recorded.Event {
			events[len(events)-1].Time = 1 << 60
			return slices.DeleteFunc(events, func(e recorded.Event) bool { return e.Kind == recorded.KindFile })
		})), "only the timeline")
	})
}

// The rounds are those of a simulated master whose scheduler uses figures.
func TestRecordedSizesAreUsed(t *testing.T) {
	for scheduler, want := range map[string]struct {
		note string
		cpu  float64
	}{"static": {"and loads are assumed", 7.0 / 4}, "dynamic": {"sizes and loads are those that the master knew", 6}} {
		at := openRecord(t, failover).after(t, timeline.Lost)
		files, err := Fresh(3, 2)
		require.NoError(t, err)
		files[fileDatacenter] = []byte(`{"crs": {"ha": "` + scheduler + `"}}`)
		files[fileStatic] = bytes.ReplaceAll(files[fileStatic], []byte(`"maxcpu": 4`), []byte(`"maxcpu": 7`))
		files[fileDynamic] = bytes.ReplaceAll(files[fileDynamic], []byte(`"cpu": 0.5`), []byte(`"cpu": 6`))
		files[fileHardware] = bytes.ReplaceAll(files[fileHardware], []byte(`"maxcpu": 24`), []byte(`"maxcpu": 40`))
		scenario, err := simulator.Parse("sized", files)
		require.NoError(t, err)
		r := openRecord(t, changedRecord(t, func(events []recorded.Event) []recorded.Event {
			events = slices.DeleteFunc(events, func(e recorded.Event) bool { return e.By.Program() == recorded.CRM })
			cluster, err := simulator.New(scenario, simulator.Options{Observer: func() crm.Observer {
				return replay.NewRecorder(func(e recorded.Event) {
					e.By, e.Time = "node1/crm", at
					events = append(events, e)
				})
			}})
			require.NoError(t, err)
			require.NoError(t, cluster.Run())
			return events
		}))
		l := openLab(t, t.TempDir())
		require.NoError(t, l.branch(r, at, nil))
		require.Contains(t, l.notes[0], want.note)
		now := l.play.history.now
		require.Equal(t, []float64{7, want.cpu, 40}, []float64{now.guests["vm:101"].MaxCPU, now.guests["vm:101"].CPU, now.nodes["node3"].MaxCPU})
		require.NoError(t, l.branch(r, at-1, nil))
		require.Contains(t, l.notes[0], assumed, "before the first round")
	}
}

func TestRequestsAboutARecordAreChecked(t *testing.T) {
	d := newDesk(t)
	status, body := d.request("GET", "/api/history", "", nil)
	require.Equal(t, http.StatusBadRequest, status)
	require.Contains(t, body, "without --history")
	r := openRecord(t, failover)
	d.lab.Show(r)
	at, before := r.after(t, timeline.Lost), d.lab.shown()
	for _, test := range []struct{ method, path, body, want string }{
		{"GET", "explain?at=night&service=vm:100", "", "want milliseconds"},
		{"GET", "explain?at=5&service=vm:100", "", "no node with quorum has recorded"},
		{"GET", fmt.Sprintf("explain?at=%d&service=vm:9", at), "", "not managed"},
		{"POST", "branch", `{"at": 5, "up": []}`, "no node with quorum has recorded"},
		{"POST", "branch", fmt.Sprintf(`{"at": %d, "up": ["node9"]}`, at), "was no node of the cluster"},
	} {
		status, body := d.request(test.method, "/api/history/"+test.path, test.body, nil)
		require.Equal(t, http.StatusBadRequest, status, test.path)
		require.Contains(t, body, test.want)
	}
	require.Equal(t, before, d.lab.shown())
}
