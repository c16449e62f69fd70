//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/testbed/kit/golden"
)

// exported is the record of TestHistoryOfAFailover. It is written with -update.
const exported = "testdata/failover.history"

// replays checks that the core decides as the master in an export did.
func replays(t *testing.T, file string) {
	t.Helper()
	out, err := exec.Command(filepath.Join(os.Getenv(binVariable), "pve-ha-tester"), "replay", file).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Regexp(t, `not played: 0; decisions: [1-9]\d*, different: 0`, string(out))
	t.Logf("%s: %s", filepath.Base(file), out)
}

// A node loses its network, is reset, and comes back. It knows nothing of what happened meanwhile
// until it can ask the others.
func TestHistoryOfAFailover(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "vm:101": "n2", "vm:102": "n3", "ct:200": "n1", "ct:201": "n2", "ct:202": "n3"})
	c.awaitRefreshes()
	master, node := c.master(), c.victim(false)
	guest := guestOn(node)
	c.recovers(node, (*cluster).Cut, fence.BySelfFencing)
	c.settle()
	target, reset := c.place(guest), c.Node(node).WatchdogFired()
	c.logs(other(master, node), "4 fenced node '%s' (by self-fencing timeout)", node)
	c.logs(other(master, node), "5 recovered service '%s' from node '%s' to node '%s'", guest, node, target)
	require.Len(t, c.clusterLog(master), 3)
	require.NoError(t, c.Mend(node))
	booted := time.Now()
	require.NoError(t, c.Boot(node))
	c.settle()

	require.Contains(t, c.showsDown(node, timeline.CauseWatchdog), "eth0")
	c.neverShows(node, timeline.Fenced)
	require.True(t, slices.ContainsFunc(c.history(node), func(l timeline.Line) bool {
		return l.What == timeline.Gap && l.Time.Before(reset) && l.Until.After(booted) && l.FilledBy == nil
	}), "no gap is named:\n%s", c.run(node, "ha-manager", "history"))

	c.connectSSH()
	for _, name := range names {
		c.historyShows(name, node, "lost "+node+" (unknown)", "fenced "+node+" (promise)", "down "+node+" (watchdog)", "joined "+node)
		c.historyShows(name, guest, fmt.Sprintf("moved %s %s>%s (recovery)", guest, node, target))
	}
	require.Equal(t, slices.Sorted(slices.Values([]string{master, other(master, node)})), c.historyShows(node, node, "gap "+node)[0].FilledBy)
	why := c.history(node, "--why", guest)
	require.True(t, slices.ContainsFunc(why, func(l timeline.Line) bool { return l.What == timeline.Fenced }), "%v", why)
	t.Logf("%s tells:\n%s", node, c.run(node, "ha-manager", "history"))

	c.run(node, "ha-manager", "history", "--export", "/var/tmp/failover")
	file := c.Node(node).Disk("var/tmp/failover")
	if golden.Updating() {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		golden.Golden(t, exported, data)
	}
	replays(t, file)
	replays(t, exported)

	require.NoError(t, c.Files.Stop(node))
	c.showsDown(node, timeline.CauseWatchdog) // without pmxcfs
}

// A link that is down has nothing to do with the reset that follows the death of an LRM.
func TestHistoryOfAKilledLRMWithADeadLink(t *testing.T) {
	t.Parallel()
	c := newCluster(t, spread)
	node := c.victim(false)
	require.NoError(t, c.Node(node).Link(false)) // corosync has another
	c.historyShows(node, node, "link "+node)
	killed := time.Now()
	c.killForGood(node, "pve-ha-lrm")
	c.awaitLine(node, "watchdog-mux", "watchdog expired", killed)
	c.run(node, "systemctl", "restart", "--no-block", "pve-ha-lrm") // too late
	c.eventually("the reset", func() (bool, error) { return !c.Node(node).On(), nil })
	c.wasReset(node, killed)
	require.NoError(t, c.Node(node).Link(true))
	require.NoError(t, c.Boot(node))

	text := c.showsDown(node, timeline.CauseWatchdog)
	require.Contains(t, text, "pve-ha-lrm had died")
	require.NotContains(t, text, "eth0")
	c.eventually("the line in the journal", func() (bool, error) {
		at, err := c.Node(node).Said("pve-ha-lrm", ", as pve-ha-lrm had died without a stack trace, so it was probably killed\n", killed)
		return !at.IsZero(), err
	})
	c.settle()
}

// The node is switched on again, gets its guest back, and at once loses its power again.
func TestHistoryOfANodeFencedTwice(t *testing.T) {
	t.Parallel()
	c := newFenced(t, "hardware", "", oneBMC)
	master, node := c.master(), c.victim(false)
	guest := guestOn(node)
	c.connectSSH()
	c.prefer(guest, node, master)
	for range 2 {
		cut := time.Now()
		c.Node(node).PowerCut()
		c.returns(guest, node, c.elsewhere(guest, node, cut))
		c.settle()
	}
	down, fenced := "down "+node+" (unknown)", "fenced "+node+" (device)"
	lines := c.historyShows(master, node, fenced, down, fenced, down)
	t.Logf("MEASURED from fence to fence: %.0f s", lines[2].Time.Sub(lines[0].Time).Seconds())
	away, back := fmt.Sprintf("moved %s %s>%s (recovery)", guest, node, master), fmt.Sprintf("moved %s %s>%s (failback)", guest, master, node)
	c.historyShows(master, guest, away, back, away, back)
}

// An LRM of the Perl stack publishes no timeout and records nothing.
func TestHistoryOfAFenceByLock(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	c.usePerl("n3", "pve-ha-lrm")
	c.run("n3", "systemctl", "stop", "pve-ha-crm")
	c.start(spread)
	c.awaitRefreshes()
	c.recovers("n3", losePower, fence.ByLock)
}

// A master of the Perl stack records nothing. The files tell what it did.
func TestHistoryUnderAPerlMaster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	for _, name := range names {
		c.usePerl(name, "pve-ha-crm")
	}
	c.start(spread)
	master, node := c.master(), c.victim(false)
	guest, third := guestOn(master), other(master, node)
	c.moves(guest, node, third, "migrate", guest, node)
	cut := time.Now()
	c.Node(node).PowerCut()
	c.elsewhere(guest, node, cut)
	c.settle()
	c.historyShows(third, node, "lost "+node+" (unknown)", "fenced "+node+" (lock)")
	c.historyShows(third, guest,
		fmt.Sprintf("moved %s %s>%s (command by root on %s)", guest, master, node, third),
		fmt.Sprintf("moved %s %s>%s (recovery)", guest, node, c.place(guest)))
}

// moves runs ha-manager on a node, and waits until a guest has come to a target.
func (c *cluster) moves(guest, target, node string, args ...string) {
	c.t.Helper()
	began := time.Now()
	c.run(node, append([]string{"ha-manager"}, args...)...)
	c.returns(guest, target, began)
	c.awaitStatus("the end of the move", func(s *ha.ManagerStatus) bool { return c.astray(s, guest) == nil })
	c.judge()
}

// Every node tells the same cause of each move, whichever was master and wherever it was asked for.
func TestHistoryOfMoves(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "vm:101": "n2"})
	c.connectSSH()
	c.moves("vm:100", "n3", "n2", "migrate", "vm:100", "n3")
	c.moves("vm:100", "n1", "n3", "relocate", "vm:100", "n1")
	c.moves("vm:100", "n3", "n1", "crm-command", "node-maintenance", "enable", "n1")
	c.moves("vm:100", "n1", "n1", "crm-command", "node-maintenance", "disable", "n1")
	c.moves("vm:100", "n3", "n1", "rules", "add", "node-affinity", "home", "--resources", "vm:100", "--nodes", "n3")
	c.moves("vm:100", "n2", "n1", "rules", "set", "node-affinity", "home", "--nodes", "n2", "--strict", "1")
	for _, name := range names {
		c.historyShows(name, "vm:100",
			"moved vm:100 n1>n3 (command by root on n2)", "moved vm:100 n3>n1 (command by root on n3)",
			"moved vm:100 n1>n3 (maintenance)", "moved vm:100 n3>n1 (return)",
			"moved vm:100 n1>n3 (rule)", "moved vm:100 n3>n2 (rule)")
	}
}

func TestHistoryOfFailedStarts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "vm:101": "n2"})
	c.connectSSH()
	require.NoError(t, c.Ledger.SetBehaviour("vm:100", "fail start"))
	c.run("n1", "ha-manager", "set", "vm:100", "--max_restart", "0")
	send("KILL")(c, "n1", "vm:100")
	c.awaitStatus("the error", func(s *ha.ManagerStatus) bool { return s.ServiceStatus["vm:100"].State == ha.Error })
	c.historyShows("n2", "vm:100", "start-failed vm:100 n1", "moved vm:100 n1>n3 (failed-start)", "start-failed vm:100 n3", "error vm:100 n3")
	c.logs("n2", "3 service 'vm:100' went into state error on node 'n3': see 'ha-manager history vm:100'")
}

func TestHistoryOfABalance(t *testing.T) {
	t.Parallel()
	c := bootCluster(t)
	for _, name := range names { // as pvestatd does
		require.NoError(t, c.Files.Node(name).IPC().SetStatus("kv/static-info", []byte(`{"cpus":4,"memory":4294967296}`)))
	}
	c.start(map[string]string{"vm:100": "n1", "vm:101": "n1", "vm:102": "n2", "vm:103": "n2", "vm:104": "n2"})
	settings := func(crs string) {
		require.NoError(t, c.Node("n1").Files().Write("datacenter.cfg", []byte("crs: ha=static,"+crs+"\n")))
	}
	c.run("n1", "ha-manager", "set", "vm:102", "--state", "stopped")
	c.awaitStatus("the stop", func(s *ha.ManagerStatus) bool { return s.ServiceStatus["vm:102"].State == ha.Stopped })
	settings("ha-rebalance-on-start=1")
	c.awaitCRM("switching scheduler mode from 'basic' to 'static'")
	c.moves("vm:102", "n3", "n1", "set", "vm:102", "--state", "started")
	c.historyShows(c.master(), "vm:102", "moved vm:102 n2>n3 (start)")

	c.moves("vm:102", "n2", "n1", "migrate", "vm:102", "n2")
	settings("ha-auto-rebalance=1,ha-auto-rebalance-hold-duration=1")
	guest := ""
	c.eventually("a guest on the empty node", func() (bool, error) {
		if i := slices.IndexFunc(c.guests, func(g string) bool { return c.place(g) == "n3" }); i >= 0 {
			guest = c.guests[i]
		}
		return guest != "", nil
	})
	c.settle()
	lines := slices.DeleteFunc(c.history(c.master(), "--why", guest), func(l timeline.Line) bool { return l.What != timeline.Moved })
	require.Len(t, lines, 1)
	require.Equal(t, fmt.Sprintf("moved %s n2>n3 (%s)", guest, history.CauseBalance), brief(lines[0]))
}
