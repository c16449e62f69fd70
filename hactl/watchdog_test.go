package hactl

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/testbed/kit/golden"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// idleDog is a watchdog that fails its drill, because a test has to go on.
type idleDog struct {
	armed                           drill.Armed
	results                         []drill.Result
	deviceErr, resultsErr, readyErr error
	settings                        string
	drills                          int
}

func (d *idleDog) Device() (drill.Armed, error) { return d.armed, d.deviceErr }

func (d *idleDog) Results() ([]drill.Result, error) { return d.results, d.resultsErr }

func (d *idleDog) Ready() (drill.Armed, error) { return d.armed, d.readyErr }

func (d *idleDog) Run() (drill.Result, error) {
	d.drills++
	return drill.Result{Alive: 121, Survived: true}, nil
}

func (d *idleDog) Problems() []wdconfig.Problem {
	_, problems := wdconfig.Parse([]byte(d.settings))
	return problems
}

// drillLab is a cluster whose only service is on another node.
func drillLab() (*Memory, *idleDog) {
	m := lab()
	m.place("node2", "")
	dog := &idleDog{armed: drill.Armed{Driver: "iTCO_wdt", Timeout: 10, Reset: 20, Why: "it counts twice"}}
	m.Dog = dog
	return m, dog
}

func (m *Memory) place(node, target string) {
	m.Files["ha/manager_status"] = string((&ha.ManagerStatus{
		MasterNode: "node2", Timestamp: ha.Epoch(testTime.Unix()),
		ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": {State: ha.Started, Node: node, Target: target}},
	}).Encode())
}

func TestWatchdogCommands(t *testing.T) {
	m, dog := drillLab()
	var session strings.Builder
	run := func(call, input string) {
		a := m.callIn(t.Context(), Stdio{In: strings.NewReader(input)}, strings.Fields(call)...)
		fmt.Fprintf(&session, "$ ha-manager %s\n%s%s[exit %d]\n\n", call, a.stdout, a.stderr, a.exit)
	}
	run("watchdog status", "")
	run("watchdog drill", "y")
	run("watchdog drill", "")
	require.Zero(t, dog.drills)
	run("watchdog drill", "yes")
	run("watchdog drill --yes", "")
	require.Equal(t, 2, dog.drills)
	dog.results = []drill.Result{
		{Began: testTime, Driver: "iTCO_wdt", Timeout: 10, Alive: 19.1, Gone: 19.3},
		{Began: testTime, Driver: "iTCO_wdt", Timeout: 10, Alive: 2, Gone: 2.2},
		{Began: testTime, Driver: "iTCO_wdt", Timeout: 10, Alive: 121, Gone: 121.2, Survived: true},
	}
	dog.armed.NoPromise = "a drill did not reset it"
	run("watchdog status", "")
	dog.deviceErr = drill.ErrNoMultiplexer
	run("watchdog status", "")
	golden.Golden(t, "testdata/watchdog.txt", []byte(session.String()))
}

// onRead is the administrator who says yes after something has happened.
type onRead func()

func (happen onRead) Read(p []byte) (int, error) {
	happen()
	return copy(p, "yes\n"), io.EOF
}

func TestDrillIsRefusedIfHarmful(t *testing.T) {
	for want, change := range map[string]func(*Memory, *idleDog){
		"guests run":              func(_ *Memory, d *idleDog) { d.readyErr = errors.New("guests run") },
		"are on this node":        func(m *Memory, _ *idleDog) { m.place("node1", "") },
		"on their way":            func(m *Memory, _ *idleDog) { m.place("node2", "node1") },
		"has no quorum":           func(m *Memory, _ *idleDog) { m.HasQuorum = false },
		"2 of 3 nodes would be m": func(m *Memory, _ *idleDog) { m.Offline = []string{"node3"} },
		"1 of 2 nodes would be m": func(m *Memory, _ *idleDog) { m.NodeNames = m.NodeNames[:2] },
	} {
		m, dog := drillLab()
		a := m.callIn(t.Context(), Stdio{In: onRead(func() { change(m, dog) })}, "watchdog", "drill")
		require.Contains(t, a.stderr, want, "while the question was open")
		a = m.call("watchdog", "drill", "--yes")
		require.Contains(t, a.stderr, want)
		require.Equal(t, cli.ExitFailed, a.exit)
		require.Zero(t, dog.drills)
	}
}

// A drain leaves the master where it is, so the watchdog of its node stays in use.
func TestDrillOnTheMaster(t *testing.T) {
	const advice = "run 'systemctl stop pve-ha-crm' first"
	for name, c := range map[string]struct{ master, serviceNode, want string }{
		"drained":        {"node1", "node2", advice},
		"with a service": {"node1", "node1", drill.ErrInUse.Error()},
		"another master": {"node2", "node2", drill.ErrInUse.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			m, dog := drillLab()
			dog.readyErr = drill.ErrInUse
			m.Files["ha/manager_status"] = string((&ha.ManagerStatus{
				MasterNode: c.master, Timestamp: ha.Epoch(testTime.Unix()),
				ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": {State: ha.Started, Node: c.serviceNode}},
			}).Encode())
			a := m.call("watchdog", "drill", "--yes")
			require.Contains(t, a.stderr, c.want)
			require.Equal(t, cli.ExitFailed, a.exit)
			require.Zero(t, dog.drills)
		})
	}
}

func TestLintOfTheWatchdog(t *testing.T) {
	m, dog := drillLab()
	require.NotContains(t, m.call("lint").stdout, wdconfig.File)
	dog.settings = "export WATCHDOG_GRACE=5\n#WATCHDOG_MODULE=ipmi_watchdogWATCHDOG_PROFILE=fast\n"
	dog.armed.NoPromise = "a drill did not reset it"
	out := m.call("lint").stdout
	require.Contains(t, out, wdconfig.File+":1: the line is ignored")
	require.Contains(t, out, wdconfig.File+":2: WATCHDOG_PROFILE is ignored")
	require.Contains(t, out, "to reset this node in time: a drill did not reset it")
	dog.resultsErr = errors.New("damaged")
	require.Contains(t, m.call("lint").stdout, drill.DefaultFiles.Record+": damaged")
}
