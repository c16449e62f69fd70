package record

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
	"pveha/internal/ha"
)

// full has every key of the format.
var full = &Record{
	Version: 1, ID: "node1-1795296549000", Kind: Reboot, State: Halted, By: "root", Began: 1795296549, Canceling: true,
	Options: Options{Stop: []ha.SID{"vm:110"}, CopyDisks: true, Timeout: 900},
	Driver:  Driver{Node: "node1", Boot: "0c9ad9a4-5cd5-4a0e-a0a1-3f0f1b1c2d3e", Term: 2, Seen: 1795296600},
	Online:  []string{"node1", "node2", "node3"}, Done: []string{"node2"}, Left: []string{"node1"},
	Turn: Turn{
		Node: "node3", Phase: Draining, Boot: "7e1b5c3a-9d2f-4b6e-8c0a-1f2e3d4c5b6a", Maintenance: true, Storages: []string{"local"},
		Ceph: ceph.Daemons{OSDs: []int{2, 5}, Monitors: []string{"node3"}}, Flagged: []int{2, 5},
		Guests: []Guest{
			{SID: "vm:100", Mark: "a", Managed: true, Target: "node1", State: Up},
			{SID: "vm:101", Managed: true, State: Stopped},
			{SID: "vm:110", State: Stopped},
			{SID: "ct:200", Target: "node2", State: Up},
		},
		Tasks: []Task{
			{Action: Migrate, SID: "ct:200", Node: "node3", Target: "node2", LocalDisks: true, Runs: true},
			{Action: Shutdown, SID: "vm:110", Node: "node3", Timeout: 180},
		},
	},
	Waiting: []string{"HA is disarmed"}, Steps: []Step{{Number: 7, Time: 1795296590, Text: "node3 is being drained"}},
}

func TestParse(t *testing.T) {
	// A cluster is upgraded during its reboot, so every later release has to read this file. Never regenerate it.
	stored, err := os.ReadFile("testdata/version1.json")
	require.NoError(t, err)
	text := string(stored)
	require.Equal(t, text, string(full.Encode()))
	beginning, _, _ := strings.Cut(text, `"kind"`)

	for name, variant := range map[string]string{
		"as it was written": text,
		"saved on Windows":  "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n"),
		"with a newer key":  strings.Replace(text, `"id"`, `"later": 1, "id"`, 1),
	} {
		t.Run(name, func(t *testing.T) {
			r, err := Parse("go-drain", []byte(variant))
			require.NoError(t, err)
			require.Equal(t, full, r)
		})
	}
	for name, test := range map[string]struct{ text, want string }{
		"empty":           {"", "go-drain line 1: unexpected end"},
		"cut off":         {beginning, "go-drain line 4: unexpected end"},
		"a wrong type":    {strings.Replace(text, "1795296549,", `"today",`, 1), "go-drain line 7: "},
		"no version":      {"{}", "it has no version"},
		"a newer version": {`{"version": 4, "turn": []}`, "format 4, which needs a newer release"},
		"another phase":   {strings.Replace(text, `"phase": "drain"`, `"phase": "nap"`, 1), `"nap" is no phase`},
		"a bad node":      {strings.Replace(text, `"target": "node1"`, `"target": "-x y"`, 1), `"-x y" is not a valid node name`},
		"a bad guest":     {strings.Replace(text, `"vm:100"`, `"vm:../1"`, 1), `"vm:../1" is no guest`},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Parse("go-drain", []byte(test.text))
			require.ErrorContains(t, err, test.want)
		})
	}
}

func TestManualSteps(t *testing.T) {
	require.Equal(t, []string{
		"ceph osd unset-group noout osd.2 osd.5",
		"ha-manager crm-command node-maintenance disable node3",
		"ha-manager set vm:101 --state started",
		"pvesh create /nodes/node3/qemu/110/status/start",
		"pvesh create /nodes/node2/lxc/200/migrate --target node3 --restart 1",
	}, full.ManualSteps())
}

func TestAddStep(t *testing.T) {
	var r Record
	for range 3 * maxSteps {
		r.AddStep(0, "step")
	}
	require.Len(t, r.Steps, maxSteps)
	require.Equal(t, 3*maxSteps, r.LastStep())
}
