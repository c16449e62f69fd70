package hactl

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/hactl/profile"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/testbed/kit/golden"
)

// profileLab is a cluster with corosync's defaults, whose nodes have been observed for twelve quiet days.
type profileLab struct {
	*Memory
	lrms     map[string]*ha.LRMStatus
	recorded []history.Config
}

func newProfileLab() *profileLab {
	l := &profileLab{Memory: lab(), lrms: map[string]*ha.LRMStatus{}}
	l.Files[store.CorosyncFile] = "totem {\n  token: 3650\n  token_coefficient: 0\n}\n"
	now := ha.Epoch(testTime.Unix())
	manager := &ha.ManagerStatus{
		MasterNode: "node1", Timestamp: now, Proofs: &ha.Proofs{}, Promise: ha.LockLifetime, Watchdog: ha.DefaultTimeouts,
		NodeStatus: map[string]ha.NodeState{},
	}
	for _, node := range l.NodeNames {
		manager.NodeStatus[node] = ha.NodeOnline
		report := &ha.WatchdogReport{
			Inherited: "default", Running: ha.DefaultTimeouts.String(), Timeout: 10, Reset: 10, Observed: 12 * 86400, MaxStall: 11,
		}
		l.lrms[node] = &ha.LRMStatus{
			State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: now, Promise: ha.LockLifetime, Watchdog: ha.DefaultTimeouts,
			Guests:  map[ha.SID]ha.Presence{},
			Fitness: ha.Fitness{Watchdog: &ha.Condition{}, Report: &ha.NodeReport{Watchdog: report}},
		}
	}
	l.Files[store.ManagerStatusFile] = string(manager.Encode())
	return l
}

func (l *profileLab) report(node string) *ha.WatchdogReport {
	return l.lrms[node].Fitness.Report.Watchdog
}

// bootsFast gives a node the timeouts of the fast profile.
func (l *profileLab) bootsFast(node string) {
	l.report(node).Inherited = "fast"
	l.report(node).Running = ha.FastTimeouts.String()
	l.lrms[node].Watchdog = ha.Timeouts{Client: 29, Device: 5}
}

func (l *profileLab) run(t *testing.T, arguments string) answer {
	t.Helper()
	for node, lrm := range l.lrms {
		l.Files[store.LRMStatusFile(node)] = string(lrm.Encode())
	}
	env := l.Env()
	env.Record = func(e history.Event, _ string) { l.recorded = append(l.recorded, *e.Config) }
	var stdout, stderr bytes.Buffer
	exit := Run(t.Context(), env, Stdio{Out: &stdout, Err: &stderr}, strings.Fields("watchdog profile "+arguments))
	return answer{stdout.String(), stderr.String(), exit}
}

func TestWatchdogProfileFromDefaultToFastAndBack(t *testing.T) {
	l := newProfileLab()
	var session strings.Builder
	show := func(arguments string) {
		a := l.run(t, arguments)
		fmt.Fprintf(&session, "$ ha-manager watchdog profile %s\n%s%s[exit %d]\n\n", arguments, a.stdout, a.stderr, a.exit)
	}
	show("")
	show("fast --dry-run")
	l.report("node2").Observed = 2 * 86400
	l.report("node3").MaxStall = 27
	show("fast")
	show("fast --accept observation")
	show("fast --accept obsrvation")
	require.NotContains(t, l.Files, store.WatchdogProfileFile)
	require.Empty(t, l.recorded)

	show("fast --accept observation,forecast:node3")
	require.Equal(t, "fast\n", l.Files[store.WatchdogProfileFile])
	l.report("node1").Inherited = "fast"
	l.bootsFast("node2")
	l.bootsFast("node3")
	show("fast")
	l.report("node3").Overrides = "WATCHDOG_PROFILE=fast"
	show("default")
	show("--json")
	golden.Golden(t, "testdata/watchdog-profile.txt", []byte(session.String()))
	require.Equal(t, []history.Config{
		{File: store.WatchdogProfileFile, Set: map[string]string{"profile": "fast", "accepted": "observation:node2,forecast:node3"}},
		{File: store.WatchdogProfileFile, Set: map[string]string{"profile": "default"}},
	}, l.recorded)
}

func TestObjectionsToTheFastProfile(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*profileLab)
		want   string
	}{
		"a stall that is too long": {func(l *profileLab) { l.report("node2").MinStall, l.report("node2").MaxStall = 37, 47 }, "forecast:node2"},
		"just under a week":        {func(l *profileLab) { l.report("node2").Observed = profile.LeastObservation - 1 }, "observation:node2"},
		"never observed":           {func(l *profileLab) { l.report("node2").Observed = 0 }, "observation:node2"},
		"offline":                  {func(l *profileLab) { l.Offline = []string{"node2"} }, "observation:node2"},
		"a stale status":           {func(l *profileLab) { l.lrms["node2"].Timestamp -= 300 }, "observation:node2"},
		"no report":                {func(l *profileLab) { l.lrms["node2"].Fitness.Report = nil }, "observation:node2"},
		"an earlier release":       {func(l *profileLab) { l.lrms["node2"].Fitness = ha.Fitness{} }, "cannot-follow:node2"},
		"an unreliable device":     {func(l *profileLab) { l.report("node2").Unreliable = true }, "cannot-follow:node2"},
		"contradictory settings":   {func(l *profileLab) { l.report("node2").Overrides = "WATCHDOG_GRACE=20" }, "cannot-follow:node2"},
		"fencing by the lock":      {func(l *profileLab) { l.Files[store.FenceOptionsFile] = "promises: 0\n" }, "no-gain"},
		"a slow corosync":          {func(l *profileLab) { l.Files[store.CorosyncFile] = "totem {\n  token: 20000\n}\n" }, "no-gain"},
		"a stop on isolation": {
			func(l *profileLab) { l.Files[store.FenceOptionsFile] = "on-isolation: stop\n" }, "isolation:node1,isolation:node2,isolation:node3",
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newProfileLab()
			c.change(l)
			refused := l.run(t, "fast")
			require.Equal(t, cli.ExitProblem, refused.exit, refused.stdout)
			require.Contains(t, refused.stderr, "'--accept "+c.want+"'")
			require.NotContains(t, l.Files, store.WatchdogProfileFile)
			require.Zero(t, l.run(t, "default").exit, "nothing speaks against the default")
			require.Zero(t, l.run(t, "fast --accept "+c.want).exit)
			require.Equal(t, "fast\n", l.Files[store.WatchdogProfileFile])
		})
	}
}

func TestWatchdogProfileAllowsForASlowDevice(t *testing.T) {
	l := newProfileLab()
	l.report("node2").Reset = 20
	l.lrms["node2"].Watchdog.Device = 20
	require.Regexp(t, `node2\W+116 s -> 58 s`, l.run(t, "fast --dry-run").stdout)
}

func TestWatchdogProfileReplacesADamagedFile(t *testing.T) {
	l := newProfileLab()
	l.Files[store.WatchdogProfileFile] = "fsat\x1b\n"
	require.Contains(t, l.run(t, "").stderr, `/etc/pve/ha/go-watchdog-profile:1: the profile is "fsat\x1b"`)
	require.Zero(t, l.run(t, "fast").exit)
	require.Equal(t, "fast\n", l.Files[store.WatchdogProfileFile])
}

func TestWatchdogProfileBeforeTheFirstResource(t *testing.T) {
	l := newProfileLab()
	clear(l.Files)
	l.Files[store.CorosyncFile] = newProfileLab().Files[store.CorosyncFile]
	for node, lrm := range l.lrms {
		lrm.State, lrm.Promise, lrm.Watchdog = ha.LRMWaitForAgentLock, 0, ha.Timeouts{}
		l.report(node).Observed = 0
	}
	a := l.run(t, "fast --accept observation")
	require.Zero(t, a.exit, a.stderr)
	require.Equal(t, len(l.lrms), strings.Count(a.stdout, "106 s -> 53 s"), a.stdout)
}

func TestNoRebootIsOfferedToANodeThatCannotStoreTheProfile(t *testing.T) {
	l := newProfileLab()
	l.Files[store.WatchdogProfileFile] = "fast\n"
	l.report("node2").CopyFailure = "no space left on device"
	out := l.run(t, "fast").stdout
	require.Contains(t, out, "node2: its LRM cannot copy the profile to its disk: no space left on device")
	require.Contains(t, out, "cluster reboot --nodes node3,node1\n")
}
