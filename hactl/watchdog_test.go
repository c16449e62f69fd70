package hactl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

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
	changes                         []string          // of the units and the record, in their order
	effects                         map[string]func() // of those changes
}

func (d *idleDog) change(ctx context.Context, what string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	d.changes = append(d.changes, what)
	if effect := d.effects[what]; effect != nil {
		effect()
	}
	return nil
}

func (d *idleDog) StartUnit(ctx context.Context, unit string) error {
	return d.change(ctx, "start "+unit)
}

func (d *idleDog) StopUnit(ctx context.Context, unit string) error {
	return d.change(ctx, "stop "+unit)
}

func (d *idleDog) NoteRepair(driver string) error {
	return d.change(context.Background(), "repair "+driver)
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

func (m *Memory) place(node, target string) { m.placeUnder("node2", node, target) }

func (m *Memory) placeUnder(master, node, target string) {
	m.Files["ha/manager_status"] = string((&ha.ManagerStatus{
		MasterNode: master, Timestamp: ha.Epoch(testTime.Unix()),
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
	const stop, start = "stop pve-ha-crm.service", "start pve-ha-crm.service"
	masterLab := func(afterStop func(*Memory)) (*Memory, *idleDog) {
		m, dog := drillLab()
		m.placeUnder("node1", "node2", "")
		m.Files["nodes/node1/lrm_status"] = lrmStatusAt(testTime, ha.ModeMaintenance, ha.LRMMaintenance)
		dog.readyErr = drill.ErrInUse
		dog.effects = map[string]func(){stop: func() {
			dog.readyErr = nil
			afterStop(m)
		}}
		return m, dog
	}
	takeOver := func(m *Memory) { m.placeUnder("node3", "node2", "") }

	t.Run("another node takes over", func(t *testing.T) {
		m, dog := masterLab(takeOver)
		require.Contains(t, m.call("watchdog", "drill", "--yes").stdout, "hands that role over")
		require.Equal(t, []string{stop, start}, dog.changes)
		require.Equal(t, 1, dog.drills)
	})

	t.Run("without services none has to", func(t *testing.T) {
		m, dog := masterLab(func(*Memory) {})
		delete(m.Files, "ha/resources.cfg")
		m.call("watchdog", "drill", "--yes")
		require.Equal(t, []string{stop, start}, dog.changes)
		require.Equal(t, 1, dog.drills)
	})

	t.Run("CRM runs again after a refusal", func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		for _, c := range []struct {
			want      string
			afterStop func(*Memory)
		}{
			{"no other node has become master", func(*Memory) {}},
			{"on their way", func(m *Memory) { m.placeUnder("node3", "node2", "node1") }},
			{"no drill now", func(*Memory) { interrupt() }},
		} {
			m, dog := masterLab(c.afterStop)
			require.Contains(t, m.callIn(ctx, Stdio{}, "watchdog", "drill", "--yes").stderr, c.want)
			require.Equal(t, []string{stop, start}, dog.changes)
			require.Zero(t, dog.drills)
		}
	})

	t.Run("CRM is not stopped in vain", func(t *testing.T) {
		for _, c := range []struct {
			want   string
			change func(*Memory)
		}{
			{"not confirmed", func(*Memory) {}},
			{"are on this node", func(m *Memory) { m.placeUnder("node1", "node1", "") }},
			{"2 of 3 nodes", func(m *Memory) { m.Offline = []string{"node3"} }},
			{"is in use", takeOver},
			{"is in use", func(m *Memory) { m.NodeNames = m.NodeNames[:1] }},
			{"is in use", func(m *Memory) {
				m.Files["nodes/node1/lrm_status"] = lrmStatusAt(testTime, ha.ModeActive, ha.LRMActive)
			}},
		} {
			m, dog := masterLab(takeOver)
			c.change(m)
			require.Contains(t, m.callIn(t.Context(), Stdio{In: strings.NewReader("no")}, "watchdog", "drill").stderr, c.want)
			require.Empty(t, dog.changes)
		}
	})
}

func lrmStatusAt(written time.Time, mode ha.LRMMode, state ha.LRMState) string {
	return fmt.Sprintf(`{"timestamp":%d,"mode":%q,"state":%q}`, written.Unix(), mode, state)
}

func TestDrillNeedsAnotherMaster(t *testing.T) {
	m, dog := drillLab()
	m.Files["ha/manager_status"] = `{"master_node":"node2","timestamp":1}`
	require.Contains(t, m.call("watchdog", "drill", "--yes").stderr, "no other node has become master")
	require.Zero(t, dog.drills)
}

func TestDrillAfterARepair(t *testing.T) {
	for name, c := range map[string]struct {
		driver   string
		readyErr error
	}{
		"slow device":    {"iTCO_wdt", nil},
		"refused device": {"", drill.ErrNoMultiplexer},
		"damaged record": {"iTCO_wdt", drill.ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			m, dog := drillLab()
			dog.armed.Driver, dog.readyErr = c.driver, c.readyErr
			m.call("watchdog", "drill", "--yes")
			require.Equal(t, c.readyErr == nil, dog.drills == 1)
			m.callIn(t.Context(), Stdio{In: strings.NewReader("no")}, "watchdog", "drill", "--repaired")
			m.place("node1", "")
			m.call("watchdog", "drill", "--repaired", "--yes")
			require.Empty(t, dog.changes, "only a drill that can begin outdates the earlier ones")

			m.place("node2", "")
			dog.drills = 0
			dog.effects = map[string]func(){"start watchdog-mux.service": func() {
				m.OnSleep = func() { dog.readyErr = nil } // it takes a moment
			}}
			m.call("watchdog", "drill", "--repaired", "--yes")
			require.Equal(t, []string{"repair " + c.driver, "start watchdog-mux.service"}, dog.changes)
			require.Equal(t, 1, dog.drills)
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
