package storm

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/golden"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/internal/vtime"
	"pveha/testbed/storm/scenario"
)

// fenceBed is a cluster of four nodes that a test drives by hand.
type fenceBed struct {
	*simulation
	t      *testing.T
	config fence.Config
}

// setup is the same for all nodes.
type setup struct {
	profile  string // see WatchdogProfiles
	crm, lrm scenario.Stack
	mode     hacfg.FencingMode
	device   bool
}

var withBMCs = setup{"default", scenario.Native, scenario.Native, hacfg.FencingHardware, true}

// start returns a cluster whose guests run.
func (s setup) start(t *testing.T) fenceBed {
	b := s.boot(t)
	b.pass(2 * time.Minute)
	return b
}

// boot returns a cluster whose nodes were just switched on.
func (s setup) boot(t *testing.T) fenceBed { return s.bootAs(t, uneventful(time.Hour)) }

func (s setup) bootAs(t *testing.T, h *scenario.Scenario) fenceBed {
	devices := "device bmc fence_storm kind=bmc\n"
	for i, node := range h.NodeNames() {
		h.CRM[i], h.LRM[i], h.Watchdogs[node] = s.crm, s.lrm, faults.WatchdogProfiles[s.profile]
		if s.device {
			devices += "connect bmc node=" + node + " plug=1\n"
		}
	}
	h.Files = []scenario.File{{Name: store.DatacenterFile, Text: "fencing: " + string(s.mode) + "\n"}, {Name: store.FenceFile, Text: devices}}
	c, err := newSimulation(h)
	require.NoError(t, err)
	t.Cleanup(c.Loop.Close)
	b := fenceBed{c, t, c.Fencing}
	c.Loop.After(time.Second, c.everySecond)
	return b
}

func (b fenceBed) log() string { return (&Result{Journal: b.Journal}).Log() }

func (b fenceBed) runFor(d time.Duration, stop func() bool) {
	b.t.Helper()
	b.Loop.Run(b.Loop.Now()+d, stop)
	require.Nil(b.t, b.Loop.Defect())
	require.Nil(b.t, b.audit.Violations(), b.log())
}

func (b fenceBed) pass(d time.Duration) { b.runFor(d, func() bool { return false }) }

// until runs the cluster until a text is logged, and returns how many seconds that took.
func (b fenceBed) until(text string) float64 {
	b.t.Helper()
	begin, next, found := b.Loop.Now(), len(b.Journal), false
	b.runFor(10*time.Minute, func() bool {
		for ; next < len(b.Journal); next++ {
			found = found || strings.Contains(b.Journal[next].String(), text)
		}
		return found
	})
	require.True(b.t, found, "%q is not in:\n%s", text, b.log())
	return (b.Loop.Now() - begin).Seconds()
}

func (b fenceBed) master() *cluster.Node   { return b.ByName[b.audit.Status().MasterNode] }
func (b fenceBed) standby() *cluster.Node  { return b.Nodes[b.master().ID%len(b.Nodes)] }
func (b fenceBed) isolate(n *cluster.Node) { b.SetLinks([]string{strconv.Itoa(n.ID)}) }

const acknowledged = "fencing: acknowledged"

// pollInterval is the time between two polls of the members by a CRM, in seconds.
const pollInterval = 2

// lastRefresh returns when a node last refreshed its agent lock.
func (b fenceBed) lastRefresh(n *cluster.Node) time.Duration {
	at, held := b.Locks.AgentLock(n)
	require.True(b.t, held, n.Name)
	return at
}

func (b fenceBed) lastManagerRefresh() time.Duration {
	return b.Locks.Held[store.LockPath(store.ManagerLock)].Refreshed
}

// awaitRefresh runs the cluster until a node has refreshed its agent lock.
func (b fenceBed) awaitRefresh(n *cluster.Node) {
	before := b.lastRefresh(n)
	b.runFor(time.Minute, func() bool { return b.lastRefresh(n) != before })
}

// requireFencedByTimeout cuts the power of a node. It must be fenced when corosync has dropped
// it and its self-fencing timeout has run out, and at most one poll later. The second on top is for the calls
// of the master.
func (b fenceBed) requireFencedByTimeout(n *cluster.Node, why string, args ...any) {
	b.t.Helper()
	due := b.config.Corosync.Detection(len(b.Nodes)).Seconds() + float64(b.audit.SelfFenceTimeout(n)+fence.Margin)
	n.CutPower(time.Hour)
	took := b.until(acknowledged)
	require.True(b.t, took > due-1 && took <= due+pollInterval+1,
		"%s: fenced after %.1f s, due after %.1f\n%s", fmt.Sprintf(why, args...), took, due, b.log())
}

// fenceAndCompare cuts a node off, and checks the estimate against what the daemons then do.
func (b fenceBed) fenceAndCompare(victim func(fenceBed) *cluster.Node) string {
	n := victim(b)
	text, err := n.Emu.IPC().Config(store.LRMStatusFile(n.Name))
	require.NoError(b.t, err)
	status, err := ha.ParseLRMStatus("", text)
	require.NoError(b.t, err)
	e := b.config.Estimate(n.Name, b.audit.Status(), status)

	b.isolate(n)
	// The last refresh is up to a round old. The master sees it, or the free lock, up to a poll late.
	sooner, later := 11.0, pollInterval+1.0
	if b.Scenario.CRM[0] == scenario.Perl {
		later = 21 // one round asks pmxcfs to expire the lock, and the next one takes it
	}
	if n == b.master() && e.Method == fence.ByLock {
		later += pollInterval + 1 // two locks have to expire, and each is taken a poll after it was asked to
	}
	if e.Method == fence.ByDevice || e.Method == fence.ByBoth {
		later = 2 + 4*2*cluster.AgentTime.Seconds() // four calls for a lost master
	}
	took, journal := b.until(acknowledged), b.log()
	require.True(b.t, took >= float64(e.Seconds)-sooner && took <= float64(e.Seconds)+later, "%s, and it took %.1f s\n%s", e, took, journal)
	for _, early := range []fence.Method{fence.BySelfFencing, fence.ByDevice} {
		require.Equal(b.t, e.Method == early, strings.Contains(journal, fmt.Sprintf("node '%s' before it expired (by %s)", n.Name, early.Name())), journal)
	}
	require.Equal(b.t, e.Method == fence.ByDevice || e.Method == fence.ByBoth, strings.Contains(journal, "confirms that node"), journal)
	if e.Fallback != e.Seconds {
		return fmt.Sprintf("%d %s (%d)", e.Seconds, e.Method, e.Fallback)
	}
	return fmt.Sprintf("%d %s", e.Seconds, e.Method)
}

// The table in docs/design/fencing.md has the estimate for each case; -update writes it. Every
// combination is played on a cluster, in simulated time, and must give the cells of its case.
func TestSecondsUntilFenced(t *testing.T) {
	var cases []string
	cells := map[string]string{}
	for _, mode := range []hacfg.FencingMode{hacfg.FencingWatchdog, hacfg.FencingHardware, hacfg.FencingBoth} {
		for _, device := range []bool{false, true} {
			for _, profile := range []string{"default", "fast", "perl"} {
				for _, lrm := range []scenario.Stack{scenario.Native, scenario.Perl} {
					native, perl := setup{profile, scenario.Native, lrm, mode, device}, setup{profile, scenario.Perl, lrm, mode, device}
					t.Run(fmt.Sprint(native), func(t *testing.T) {
						row := native.start(t).fenceAndCompare(fenceBed.standby)
						require.Equal(t, row, native.start(t).fenceAndCompare(fenceBed.master), "our master is the lost node")
						require.Equal(t, "120 lock", perl.start(t).fenceAndCompare(fenceBed.standby), "under a Perl master")
						if name := native.fencingCase(); cells[name] == "" {
							cases, cells[name] = append(cases, name), row
						}
						require.Equal(t, cells[native.fencingCase()], row)
					})
				}
			}
		}
	}
	table := "| Devices in use | Self-fencing timeout | Seconds, and `proof` |\n|---|---|---|\n"
	for _, name := range cases {
		table += "| " + name + " | " + cells[name] + " |\n"
	}
	golden.Section(t, "../../docs/design/fencing.md", "proofs", table)
}

// fencingCase returns the first two cells of the row for a setup.
func (s setup) fencingCase() string {
	timeout := s.profile + " timeouts"
	if s.profile == "perl" || s.lrm == scenario.Perl {
		timeout = "none"
	}
	switch {
	case !s.device || !s.mode.UsesDevices():
		return "none | " + timeout
	case s.mode == hacfg.FencingBoth:
		return "`fencing: both` | any"
	}
	return "`fencing: hardware` | " + timeout
}

// A standby CRM that has not yet seen a refresh tries for the manager lock every second. It must
// keep watching meanwhile.
func TestMasterThatIsLostInItsFirstRoundIsReplacedInTime(t *testing.T) {
	for age := time.Second; age < 9*time.Second; age += 700 * time.Millisecond {
		b := setup{"default", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.boot(t)
		b.until("=> master")
		b.pass(age)
		b.master().CutPower(time.Hour)
		due := b.config.Corosync.Detection(len(b.Nodes)).Seconds() + float64(b.audit.Status().PublishedTimeouts().SelfFenceTimeout()+fence.Margin)
		require.LessOrEqual(t, b.until("=> master"), due+pollInterval, "lost after %s", age)
	}
}

// A node may refresh its lock and die right after the master has looked. The master's next
// write then hangs until corosync has dropped the node, which must not delay the fencing. Here it
// happens at each call of a round in turn.
func TestRefreshJustBeforeAWriteHangsIsSeenInTime(t *testing.T) {
	for call := 1; call <= cluster.TrapInterval; call++ {
		b := setup{"default", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
		n, master := b.standby(), b.master().CRM
		b.pass((b.lastManagerRefresh() + 19*time.Second - b.Loop.Now()) % (10 * time.Second)) // a second before a round
		suspended, resumed := false, false
		master.Trap(call, func(p *cluster.Process) {
			suspended = true
			p.Wait(vtime.Never, func() bool { return resumed })
		})
		b.runFor(time.Minute, func() bool { return suspended })
		require.True(t, suspended)
		b.awaitRefresh(n)
		resumed = true
		b.requireFencedByTimeout(n, "at call %d of the master", call)
	}
}

// The time of the last refresh makes no difference.
func TestFastNodeIsFencedInTime(t *testing.T) {
	for _, victim := range []func(fenceBed) *cluster.Node{fenceBed.standby, fenceBed.master} {
		for offset := time.Duration(0); offset < 10*time.Second; offset += 700 * time.Millisecond {
			b := setup{"fast", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
			b.pass(offset)
			b.awaitRefresh(victim(b))
			b.requireFencedByTimeout(victim(b), "%s after %s", victim(b).Name, offset)
		}
	}
}

// In both cases another node might take the lock between the check and the removal.
func TestManagerLockIsLeftToExpire(t *testing.T) {
	for name, test := range map[string]struct {
		device  bool
		after   time.Duration // the last refresh
		trouble func(*cluster.Node)
	}{
		"shortly before it does": {false, 92 * time.Second, func(n *cluster.Node) { n.CRM.Freeze(22 * time.Second) }},
		"if messages are late":   {true, 10 * time.Second, func(n *cluster.Node) { n.Lag(3 * time.Second) }},
	} {
		t.Run(name, func(t *testing.T) {
			b := setup{"default", scenario.Native, scenario.Native, hacfg.FencingHardware, test.device}.start(t)
			master, refreshed := b.master(), b.lastManagerRefresh()
			master.CutPower(time.Hour)
			b.pass(refreshed + test.after - b.Loop.Now())
			for _, n := range b.Nodes {
				if n != master {
					test.trouble(n)
				}
			}
			b.until("=> master")
			require.Greater(t, b.Loop.Now()-refreshed, store.LockLifetime, b.log())
		})
	}
}

// Writes hang on all nodes while corosync drops one.
func TestFastNodesSurviveTheLossOfAnother(t *testing.T) {
	for offset := time.Duration(0); offset < 10*time.Second; offset += 700 * time.Millisecond {
		b := setup{"fast", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
		b.pass(offset)
		b.standby().CutPower(time.Hour)
		b.until(acknowledged)
		require.NotContains(t, b.log(), "about to expire")
	}
}

// This number is in docs/design/fencing.md.
func TestFastNodesSurviveAHangOfTwelveSeconds(t *testing.T) {
	b := setup{"fast", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
	for range 30 {
		for _, n := range b.Nodes {
			n.Stall(12 * time.Second)
		}
		b.pass(30700 * time.Millisecond)
	}
	require.NotContains(t, b.log(), "goes off")
}

// The master has to wait for the lock of the configuration until it expires.
func TestFastMasterSurvivesACommandThatDiedWithItsLock(t *testing.T) {
	b := setup{"fast", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
	n := b.standby()
	require.NoError(t, n.Emu.Mkdir(store.LockPath("domain-ha")))
	require.NoError(t, n.Emu.Write(store.CommandsFile, []byte("stop vm:100 0\n")))
	b.until("vm:100 is stopped")
	require.NotContains(t, b.log(), "goes off")
}

// pmxcfs lets a lock expire by the wall clock of the first node. A master that waits for the
// lock of the configuration fences no node.
func TestLockOfACommandEndsThoughTheClockIsSetBack(t *testing.T) {
	b := withBMCs.start(t)
	n := b.standby()
	require.NoError(t, n.Emu.Mkdir(store.LockPath("domain-ha")))
	require.NoError(t, n.Emu.Write(store.CommandsFile, []byte("stop vm:100 0\n")))
	b.pass(10 * time.Second)
	b.Nodes[0].StepClock(-time.Hour)
	require.Greater(t, 10+b.until("got crm command"), float64(ha.LockLifetime))
}

func TestRestartOfPmxcfsIsNotFenced(t *testing.T) {
	b := withBMCs.start(t)
	b.standby().ClusterUnits.EndFiles(2*time.Second, true)
	b.pass(time.Minute)
	b.master().ClusterUnits.EndFiles(2*time.Second, true)
	b.pass(time.Minute)
	require.NotContains(t, b.log(), "fencing:")
}

func TestNodeThatWasShutDownStaysOff(t *testing.T) {
	b := withBMCs.start(t)
	n := b.standby()
	n.Units.GoDown(cluster.Shutdown)
	b.until("goes off: shutdown")
	require.Less(t, b.until(acknowledged), float64(nodestate.FenceDelay)/2, "it has said that its guests are stopped")
	b.pass(time.Minute)
	require.False(t, n.Power)
}

func TestNodeIsSwitchedOnAfterItsGuestsWereTaken(t *testing.T) {
	b := withBMCs.start(t)
	n := b.standby()
	b.isolate(n)
	b.until("bmc: switches on")
	require.Zero(t, ha.CountActiveServices(b.audit.Status().ServiceStatus, n.Name))
}

func TestNextMasterAsksTheDeviceAgain(t *testing.T) {
	b := withBMCs.start(t)
	n, first := b.standby(), b.master()
	b.isolate(n)
	b.until("bmc: switches off")
	first.CRM.Terminate()
	b.until("=> master")
	b.until("confirms that node '" + n.Name)
	b.until("bmc: switches on")
}

// The next holder of the manager lock may have longer timeouts, or be of the Perl stack.
func TestMasterWithdrawsItsSelfFenceTimeoutBeforeItResigns(t *testing.T) {
	b := withBMCs.start(t)
	for _, n := range b.Nodes {
		if n != b.master() {
			n.CRM.Freeze(time.Minute)
		}
	}
	require.NotZero(t, b.audit.Status().Promise)
	b.master().CRM.Terminate()
	b.until("has removed priv/lock/ha_manager_lock")
	require.Zero(t, b.audit.Status().Promise)
}

func TestSelfFenceTimeoutEndsWithItsBoot(t *testing.T) {
	b := setup{"fast", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
	n := b.standby()
	n.Watchdog = faults.WatchdogProfiles["perl"]
	n.Units.GoDown(cluster.Reboot)
	b.until(n.Name + ": is switched on")
	b.until(n.Name + "/guest: ")
	b.isolate(n)
	b.until(acknowledged)
	require.NotContains(t, b.log(), "before it expired")
}

func TestNodeThatIsOffNeedsNoDelay(t *testing.T) {
	for _, victim := range []func(fenceBed) *cluster.Node{fenceBed.standby, fenceBed.master} {
		b := withBMCs.start(t)
		victim(b).CutPower(time.Hour)
		took := b.until(acknowledged)
		require.Less(t, took, b.config.Corosync.Detection(len(b.Nodes)).Seconds()+2+2*cluster.AgentTime.Seconds(), b.log())
		require.Equal(t, 1, strings.Count(b.log(), "confirms that node"), b.log())
		require.NotContains(t, b.log(), "switching off")
	}
}

func TestLostMasterIsSwitchedOffOnce(t *testing.T) {
	b := withBMCs.start(t)
	b.isolate(b.master())
	b.until("on again")
	require.Contains(t, b.log(), acknowledged)
	require.Equal(t, 1, strings.Count(b.log(), "switching off node"), b.log())
}

// A node that joins makes the token timeout longer.
func TestFastTimeoutsGrowWithCorosyncConf(t *testing.T) {
	b := setup{"fast", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
	n := b.standby()
	before := b.audit.SelfFenceTimeout(n)
	text, err := n.Emu.IPC().Config(store.CorosyncFile)
	require.NoError(t, err)
	grown := strings.Replace(string(text), "nodelist {", "nodelist {\nnode {\nname: new\nnodeid: 9\n}", 1) + "totem {\ntoken_coefficient: 650\n}\n"
	require.NoError(t, n.Emu.Write(store.CorosyncFile, []byte(grown)))
	b.pass(25 * time.Second)
	require.Greater(t, b.audit.SelfFenceTimeout(n), before)
	require.Contains(t, b.log(), fmt.Sprintf("writes can hang for %.0f s, which needs", hacfg.ParseCorosync([]byte(grown)).Hang(0).Seconds()))
}
