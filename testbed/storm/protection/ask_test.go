package protection

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	crmpve "pveha/crm/pve"
	"pveha/hactl"
	"pveha/hactl/doctor"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	hanode "pveha/node"
	"pveha/node/linkwatch"
	"pveha/testbed/storm/cluster"
	"pveha/watchdogmux/wdconfig"
)

// The states of an answer.
const (
	protected   = "protected"
	partial     = "partial"
	unprotected = "unprotected"
	unknown     = "unknown"
	// noAnswer is the state of a command that has failed, or still hangs.
	noAnswer = "no answer"
)

// answer is the key "protection" of "doctor --json".
type answer struct {
	State  string          `json:"state"`
	Reason string          `json:"reason"`
	Losses []announcedLoss `json:"losses"`
}

type announcedLoss struct {
	Node    string `json:"node"`
	Result  string `json:"result"`
	Seconds int    `json:"seconds"`
}

func (l announcedLoss) announced() time.Duration { return time.Duration(l.Seconds) * time.Second }

func (a answer) isAlarm() bool { return a.State == partial || a.State == unprotected }

func (a answer) lossOf(node string) announcedLoss {
	for _, loss := range a.Losses {
		if loss.Node == node {
			return loss
		}
	}
	return announcedLoss{}
}

// call is a call of ha-manager.
type call struct {
	hasEnded bool
	output   string
	exit     int
}

// answer returns that of "doctor --json".
func (c *call) answer() answer {
	var report struct {
		Protection answer `json:"protection"`
	}
	if err := json.Unmarshal([]byte(c.output), &report); err != nil || report.Protection.State == "" {
		return answer{State: noAnswer}
	}
	return report.Protection
}

// manage starts ha-manager on a node. It takes no simulated time unless pmxcfs hangs.
func manage(t *testing.T, n *cluster.Node, args ...string) *call {
	t.Helper()
	machine := machineOf(t, n)
	c := &call{}
	n.Start("ha-manager", func(p *cluster.Process) {
		p.HasNoDelays = true
		var output strings.Builder
		env := environment(p)
		env.Machine = machine
		c.exit = hactl.Run(t.Context(), env, hactl.Stdio{Out: &output, Err: io.Discard}, args)
		c.output = output.String()
		c.hasEnded = true
	})
	return c
}

func environment(p *cluster.Process) hactl.Env {
	files := hanode.Pmxcfs{FS: p.Client()}
	env := hactl.NewEnv(hactl.NodeConfig{FS: files, Node: p.Host.Name, Root: true, Clock: p.Clock()})
	env.Host = plainHost{env.Host}
	env.Agents = installedAgents{}
	env.Watchdog = nil
	env.NewPredictor = func(_ context.Context, s *snapshot.Snapshot) (hactl.Predictor, error) {
		master, err := crmpve.New(crmpve.Config{Config: hanode.Config{
			Node: p.Host.Name, Files: files, Clock: p.Clock(), StateDir: "/nonexistent", Links: linkwatch.Config{Off: true},
		}})
		if err != nil {
			return nil, err
		}
		return whatif.New(s, checkedDevices{master, s})
	}
	return env
}

// machineOf gives a node whose watchdog cannot reset it the files that show this, because doctor examines its own node instead
// of reading that report. No other defect of a machine is simulated, so the other nodes need none.
func machineOf(t *testing.T, n *cluster.Node) func(context.Context) *doctor.Machine {
	t.Helper()
	if n.Driver().Resets() {
		return nil
	}
	root := t.TempDir()
	files := map[string]string{"sys/class/watchdog/watchdog0/identity": n.Driver().Identity, "proc/cmdline": "quiet softdog.soft_noboot=1"}
	for name, text := range files {
		path := filepath.Join(root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(text+"\n"), 0o600))
	}
	return func(context.Context) *doctor.Machine {
		return &doctor.Machine{Root: root, Run: func(string, ...string) (string, error) { return "", nil }}
	}
}

// plainHost is a node without a file of watchdog settings.
type plainHost struct{ hactl.Host }

func (plainHost) WatchdogSettings() (wdconfig.Settings, error) { return wdconfig.Settings{}, nil }

// installedAgents accepts every fence agent without running it.
type installedAgents struct{ *fenceagent.Runner }

func (installedAgents) Describe(context.Context, string) (*fenceagent.Metadata, error) {
	return nil, nil //nolint:nilnil // an agent without a description is used as it is
}

// checkedDevices does what OnlyKnownAgents does for a real prediction, except that it runs no agent.
type checkedDevices struct {
	*crmpve.CRM
	cluster *snapshot.Snapshot
}

func (c checkedDevices) Fencing() (fence.Config, error) {
	config, err := c.CRM.Fencing()
	return c.cluster.FenceDevices.Reliable(config), err
}
