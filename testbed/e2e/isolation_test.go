//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/notify"
)

// stopOnIsolation sets that, and lets every node keep its notifications in /run/notified.
func (c *cluster) stopOnIsolation() {
	c.run("n1", "mkdir", "-p", "/etc/pve/ha")
	require.NoError(c.t, c.Node("n1").Files().Write(store.FenceOptionsFile, []byte("on-isolation: stop\n")))
	for _, n := range c.Nodes() {
		require.NoError(c.t, os.MkdirAll(filepath.Dir(n.Disk(notify.DefaultProgram)), 0o755))
		require.NoError(c.t, os.WriteFile(n.Disk(notify.DefaultProgram), []byte("#!/bin/sh\n(cat; echo) >>/run/notified\n"), 0o755))
	}
}

// release takes a guest out of HA. It runs on.
func (c *cluster) release(guest string) {
	c.run("n1", "ha-manager", "remove", guest)
	c.guests = slices.DeleteFunc(c.guests, func(other string) bool { return other == guest })
	c.awaitStatus(guest+" is gone", func(s *ha.ManagerStatus) bool { return s.ServiceStatus[ha.SID(guest)] == nil })
}

// started checks how often a guest has been started, and that it runs.
func (c *cluster) started(guest string, times int) {
	c.t.Helper()
	starts, err := c.Ledger.Starts(guest)
	require.NoError(c.t, err)
	require.Equal(c.t, times, starts, "starts of %s", guest)
	require.NotEmpty(c.t, c.place(guest), "%s does not run", guest)
}

// awaitStop waits until a node has stopped its guests in place of a reset, and returns when that was.
func (c *cluster) awaitStop(node string, since time.Time) (at time.Time) {
	c.t.Helper()
	c.eventually(node+" stops its guests", func() (bool, error) {
		require.True(c.t, c.Node(node).On() && c.Node(node).WatchdogFired().IsZero(), "%s was reset", node)
		var err error
		at, err = c.Node(node).Said("pve-ha-lrm", "and is not reset", since)
		return !at.IsZero(), err
	})
	return at
}

// notifiedOfReturn checks that a node has sent one notification about its stop.
func (c *cluster) notifiedOfReturn(node string) {
	c.t.Helper()
	const words = `"subject":"node '`
	var notified string
	c.eventually("the notification of "+node, func() (bool, error) {
		notified, _ = c.Node(node).Run("cat", "/run/notified")
		return strings.Contains(notified, words+node+"' had lost the cluster"), nil
	})
	require.Equal(c.t, 1, strings.Count(notified, words+node+"' had lost the cluster"), notified)
}

// startTask starts a process with the title of a task that has no ID, in a unit named after its type.
func (c *cluster) startTask(node, taskType string) {
	title := "task UPID:" + node + ":0000A1B2:0001C3D4:6950AA00:" + taskType + "::root@pam:"
	c.run(node, "systemd-run", "--unit", taskType, "bash", "-c", "exec -a '"+title+"' sleep infinity")
}

// All nodes lose each other, and the guests of one are busy.
func TestLostNetworkStopsGuestsAndNoNode(t *testing.T) {
	t.Parallel()
	c := bootCluster(t)
	c.stopOnIsolation()
	c.start(map[string]string{"vm:100": "n1", "ct:200": "n1", "vm:101": "n2", "vm:900": "n1"})
	c.release("vm:900")
	require.NoError(t, c.Node("n1").Files().Write(configOf("n2", "vm:101"), []byte("lock: backup\nname: vm101\n")))
	require.NoError(t, c.Ledger.SetBehaviour("vm:102", "slow 600")) // a task that would start it after the stop
	c.add("vm:102", "n1")
	c.startTask("n2", "vzdump")
	c.startTask("n2", "vncshell")
	c.awaitRefreshes()
	c.awaitRefreshes()
	require.Contains(t, c.run("n1", "ha-manager", "fence", "status"), "the resources survive an outage of about 45 s")
	require.Contains(t, c.run("n2", "pgrep", "-af", "^task UPID"), ":vzdump:")

	cut := time.Now()
	for _, node := range names {
		require.NoError(t, c.Cut(node))
	}
	c.awaitStop("n1", cut)
	c.awaitStop("n2", cut)
	for _, guest := range c.guests {
		require.Empty(t, c.place(guest), guest)
	}
	tasks, _ := c.Node("n1").Run("pgrep", "-af", "guest-action|pve-ha-lrm worker|lxc-start")
	require.Empty(t, tasks)
	tasks = c.run("n2", "pgrep", "-af", "^task UPID")
	require.NotContains(t, tasks, ":vzdump:")
	require.Contains(t, tasks, ":vncshell:")
	require.Regexp(t, `(?m)^isolated n1 \(lost the cluster, and stopped ct:200, vm:100, vm:102 \d+ s ago in place of a reset`, c.run("n1", "ha-manager", "status"))
	report, _ := c.Node("n1").Run("sh", "-c", "ha-manager doctor; true")
	require.Contains(t, report, "this node has lost the cluster, and stopped")
	c.run("n2", "systemctl", "restart", "pve-ha-lrm") // the next one knows of the stop

	require.NoError(t, c.Ledger.SetBehaviour("vm:102", ""))
	for _, node := range names {
		require.NoError(t, c.Mend(node))
	}
	c.settle()
	for guest, starts := range map[string]int{"vm:100": 2, "ct:200": 2, "vm:101": 2, "vm:102": 1, "vm:900": 1} {
		c.started(guest, starts)
	}
	require.Equal(t, "name: vm101\n", c.run("n2", "cat", "/etc/pve/"+configOf("n2", "vm:101")))
	require.NotContains(t, c.run("n1", "ha-manager", "status"), "isolated")
	c.notifiedOfReturn("n1")
	c.notifiedOfReturn("n2")
	require.Contains(t, c.run("n3", "cat", "/etc/pve/.clusterlog"), "node 'n1' had lost the cluster and stopped ct:200, vm:100, vm:102, and is back after")
	reported := c.run("n1", "ha-manager", "history", "--local")
	require.Contains(t, reported, "n1 could not refresh its lock, has stopped ct:200, vm:100, vm:102, and is not reset")
	require.Contains(t, reported, "n1 is back in the cluster")
	for _, n := range c.Nodes() {
		require.Zero(t, n.WatchdogFired(), n.Name)
		reopened, err := n.Said("pve-ha-lrm", "runs here without the agent lock", cut)
		require.NoError(t, err)
		require.Zero(t, reopened, "%s has opened its watchdog for a guest that it had stopped", n.Name)
	}
	t.Log(reported)
}
