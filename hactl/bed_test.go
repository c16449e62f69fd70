package hactl

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/store"
)

// testTime is the current time, unless a test sets a different one.
var testTime = time.Unix(1_795_296_549, 0).UTC()

// lab returns a cluster of three nodes with some guests.
func lab() *Memory {
	return &Memory{
		Time: testTime, NodeName: "node1", HasQuorum: true,
		NodeNames: []string{"node1", "node2", "node3"},
		GuestList: map[string]store.Guest{
			"100": {Node: "node1", Type: "qemu"}, "101": {Node: "node2", Type: "qemu"},
			"102": {Node: "node3", Type: "qemu"}, "200": {Node: "node3", Type: "lxc"},
		},
		Files: map[string]string{
			"ha/resources.cfg":  "vm: 100\n\nvm: 101\n\nct: 200\n\n",
			"ha/manager_status": managerJSON(testTime, `"vm:100":{"node":"node1","state":"started","running":1,"uid":"a"}`),
		},
	}
}

func managerJSON(written time.Time, services string) string {
	return fmt.Sprintf(`{"master_node":"node1","timestamp":%d,"node_status":{"node1":"online","node2":"online","node3":"online"},"service_status":{%s}}`,
		written.Unix(), services)
}

// answer is the result of a call.
type answer struct {
	stdout, stderr string
	exit           int
}

func (m *Memory) call(args ...string) answer { return m.callIn(context.Background(), Stdio{}, args...) }

// callIn makes a call with the given streams.
func (m *Memory) callIn(ctx context.Context, stdio Stdio, args ...string) answer {
	var stdout, stderr bytes.Buffer
	if stdio.Out == nil {
		stdio.Out = &stdout
	}
	stdio.Err = &stderr
	env := m.Env()
	if slices.Contains(args, "--check") {
		env.NewPredictor = m.givenLosses
	}
	exit := Run(ctx, env, stdio, args)
	return answer{stdout.String(), stderr.String(), exit}
}

// losses is a snapshot with given answers. The tests of the program have a real one.
type losses struct {
	cli.Predictor
	m *Memory
}

func (losses) Imbalance() (float64, bool) { return 0.25, true }

func (l losses) Each() (reports []*whatif.Report, err error) {
	for _, node := range l.m.NodeNames {
		if l.m.Exports.LossesErr == nil && !slices.Contains(l.m.Offline, node) {
			reports = append(reports, &whatif.Report{Failed: []string{node}, Quorate: node != l.m.Exports.Fatal})
		}
	}
	return reports, l.m.Exports.LossesErr
}

func (m *Memory) givenLosses(context.Context, *snapshot.Snapshot) (cli.Predictor, error) {
	return losses{m: m}, nil
}

// noWriter fails the test if a command changes anything.
type noWriter struct{ t *testing.T }

func (w noWriter) MakeDir(context.Context, string) error {
	w.t.Error("a directory was made")
	return nil
}

func (w noWriter) Write(_ context.Context, name string, _ []byte) error {
	w.t.Errorf("%s was written", name)
	return nil
}

func (w noWriter) Locked(context.Context, func(string), func(context.Context) error) error {
	w.t.Error("a lock was taken")
	return nil
}

func (w noWriter) LockedFile(ctx context.Context, _ string, waiting func(string), body func(context.Context) error) error {
	return w.Locked(ctx, waiting, body)
}

func (w noWriter) Remove(_ context.Context, name string) error {
	w.t.Errorf("%s was removed", name)
	return nil
}

func TestReadersChangeNothing(t *testing.T) {
	for _, c := range program.Commands {
		if _, reads := c.Action.(cli.Reader); !reads {
			continue
		}
		m := lab()
		before := maps.Clone(m.Files)
		env := m.Env()
		env.Editor = noWriter{t}
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		args := append([]string(nil), strings.Fields(c.Words)...)
		for range c.Args {
			args = append(args, "vm:100")
		}
		Run(ctx, env, Stdio{Out: &bytes.Buffer{}, Err: &bytes.Buffer{}}, args)
		require.Equal(t, before, m.Files, c.Words)
	}
}
