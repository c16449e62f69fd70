package observer

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/hactl/doctor"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/recorder"
	"pveha/testbed/kit/released"
)

// observedNode returns a node of a cluster without services, with its record in dir.
func observedNode(t *testing.T, dir string) Node {
	root := t.TempDir()
	require.NoError(t, os.Symlink("nodes/node3", filepath.Join(root, "local")))
	for name, text := range map[string]string{
		".members": `{"nodename":"node3","version":1,"cluster":{"name":"lab","version":1,"nodes":1,"quorate":1},"nodelist":{"node3":{"id":3,"online":1}}}`,
		".vmlist":  `{"version":1}`,
		".version": `{"starttime":1}`,
		".rrd":     "",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	machine := &doctor.Machine{Root: t.TempDir(), Run: func(string, ...string) (string, error) { return "", exec.ErrNotFound }}
	return Node{Name: "node3", Root: root, Dir: dir, Machine: func(context.Context) *doctor.Machine { return machine }}
}

func call(t *testing.T, n Node, words string) (output string, exit int) {
	var out strings.Builder
	exit = n.Run(t.Context(), hactl.Stdio{Out: &out, Err: t.Output()}, strings.Fields(words))
	return out.String(), exit
}

// The values of these options, and the JSON of all commands but report, are in the lists of ha-manager.
func TestReleasedCommandsAndOptions(t *testing.T) {
	n := observedNode(t, t.TempDir())
	option := regexp.MustCompile(`(?m)^\s+(--?[a-z][a-z-]+)`)
	today := []string{"the record is in " + Dir}
	for _, command := range Borrowed {
		help, exit := call(t, n, "help "+command)
		require.Zero(t, exit, command)
		today = append(today, command)
		for _, match := range option.FindAllStringSubmatch(help, -1) {
			today = append(today, command+" "+match[1])
		}
	}
	released.Offered(t, "observer-options.txt", today)
}

func TestReleasedJSONKeys(t *testing.T) {
	released.Offered(t, "observer-json.txt", released.Keys[Report]("report"))
}

func TestReleasedExitCodes(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("the commands need root")
	}
	var today []string
	note := func(state string, n Node, calls ...string) {
		for _, words := range calls {
			output, exit := call(t, n, words)
			today = append(today, fmt.Sprintf("%s: '%s' exits with %d", state, words, exit))
			if json.Valid([]byte(output)) {
				today = append(today, fmt.Sprintf("%s: '%s' prints JSON", state, words))
			}
		}
	}
	n := observedNode(t, t.TempDir())
	n.EncoderDir = t.TempDir()
	out, err := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", n.EncoderDir, "../hactl/cmd/pve-ha-exposition").CombinedOutput()
	require.NoError(t, err, "%s", out)
	note("without services", n, "", "help", "report --help", "add vm:100", "report --dance", "report", "report --json",
		"lint", "lint --json", "status --check", "status --json", "metrics", "explain vm:100", "simulate --fail node9")
	n.Root = t.TempDir()
	note("without pmxcfs", n, "status --check", "doctor", "metrics")
	released.Dirs(t, "history-observer", func(t *testing.T, dir string) {
		note("with findings", observedNode(t, dir), "report", "report --json", "history --local", "history --local --json")
	})
	released.Offered(t, "observer-exits.txt", today)
}

// The figures are those that the release reported for its record.
func TestReleasedRecordIsReported(t *testing.T) {
	released.Dirs(t, "history-observer", func(t *testing.T, dir string) {
		events, err := recorder.Read(dir, recorder.Filter{NoReplay: true})
		require.NoError(t, err)
		require.NotEmpty(t, events)
		r := NewReport("node3", events, events[len(events)-1].Time.Time())
		require.Equal(t, 74, r.Same)
		require.Equal(t, map[string]int{"a status of the master may have been missed": 1}, r.NotCompared)
		require.Len(t, r.Listed, 5)
		require.Len(t, r.Findings, 2)
		require.Len(t, r.Recoveries, 3)
		require.Contains(t, r.Text(), "migrate on node1 to node3")
	})
}

// In the record, both nodes of a pair lose power, and only node1 returns.
func TestReleasedForecastIsReported(t *testing.T) {
	released.Files(t, "observer-forecast.export", func(t *testing.T, stored []byte) {
		events, err := recorder.Decode(bytes.NewReader(stored), recorder.Filter{})
		require.NoError(t, err)
		r := NewReport("node1", events, events[len(events)-1].Time.Time())
		require.Len(t, r.Interventions, 2)
		require.Equal(t, history.Intervention{
			Node: "node2", SIDs: []ha.SID{"vm:102"}, Perl: 175, SinceQuorum: true, Cause: history.AbsentNodes, Confirm: []string{"node2"},
		}, r.Interventions[1].Intervention)
	})
}

// The first recovery was recorded four seconds after its end.
func TestReleasedRecoveryIsDatedByItsEnd(t *testing.T) {
	released.Files(t, "observer-late-forecast.export", func(t *testing.T, stored []byte) {
		events, err := recorder.Decode(bytes.NewReader(stored), recorder.Filter{})
		require.NoError(t, err)
		r := NewReport("node2", events, events[len(events)-1].Time.Time())
		require.Len(t, r.Recoveries, 3)
		require.Equal(t, 4*time.Second, events[1].Time.Time().Sub(r.Recoveries[0].Time))
	})
}
