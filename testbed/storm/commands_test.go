package storm

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	crmpve "pveha/crm/pve"
	"pveha/hactl"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	hanode "pveha/node"
	"pveha/node/linkwatch"
	"pveha/testbed/storm/cluster"
	"pveha/watchdogmux/wdconfig"
)

// asked is a scenario in which the administrator calls ha-manager.
type asked struct {
	*simulation
	t *testing.T
	// prepare may change the environment of a call.
	prepare func(env *hactl.Env, stdio *hactl.Stdio)
}

// call is the result of a call of ha-manager.
type call struct {
	out  string // with the standard error
	exit int
}

func newAsked(t *testing.T, text string) *asked {
	t.Helper()
	h, err := Decode(strings.NewReader(text))
	require.NoError(t, err, text)
	c, err := newSimulation(h)
	require.NoError(t, err)
	return &asked{simulation: c, t: t, prepare: func(*hactl.Env, *hactl.Stdio) {}}
}

// atNight is the clock of a process in a time zone in which a scenario begins at 03:13.
type atNight struct{ hactl.Clock }

func (c atNight) Now() time.Time { return c.Clock.Now().In(time.FixedZone("", 5*60*60)) }

// plainHost is a node without a file of watchdog settings.
type plainHost struct{ hactl.Host }

func (plainHost) WatchdogSettings() (wdconfig.Settings, error) { return wdconfig.Settings{}, nil }

// manager calls ha-manager on a node at a second of the scenario.
func (a *asked) manager(at int, node string, args ...string) *call {
	result := &call{exit: -1}
	a.Loop.At(time.Duration(at)*time.Second, func() {
		a.ByName[node].Start(cluster.NameAdmin, func(p *cluster.Process) {
			fs := p.Client()
			env := hactl.NewEnv(hactl.NodeConfig{FS: hanode.Pmxcfs{FS: fs}, Node: node, Root: true, Clock: atNight{p.Clock()}})
			env.Host, env.Watchdog = plainHost{env.Host}, nil
			env.NewPredictor = func(_ context.Context, s *snapshot.Snapshot) (hactl.Predictor, error) {
				master, err := crmpve.New(crmpve.Config{Config: hanode.Config{
					Node: node, Files: hanode.Pmxcfs{FS: fs}, Clock: p.Clock(), StateDir: "/nonexistent", Links: linkwatch.Config{Off: true},
				}})
				if err != nil {
					return nil, err
				}
				return whatif.New(s, master)
			}
			var out strings.Builder
			stdio := hactl.Stdio{Out: &out, Err: &out}
			a.prepare(&env, &stdio)
			exit := hactl.Run(context.Background(), env, stdio, args)
			*result = call{out.String(), exit}
		})
	})
	return result
}

// at does something at a second of the scenario.
func (a *asked) at(second int, do func()) { a.Loop.At(time.Duration(second)*time.Second, do) }

// run plays the scenario, which must break no invariant.
func (a *asked) run() *Result {
	a.t.Helper()
	result, err := a.play()
	require.NoError(a.t, err)
	require.Nil(a.t, result.Violation)
	return result
}

func (c *call) report(t *testing.T) *whatif.Report {
	t.Helper()
	var r whatif.Report
	require.NoError(t, json.Unmarshal([]byte(c.out), &r), c.out)
	return &r
}
