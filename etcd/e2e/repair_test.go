//go:build e2e

package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func (c *cluster) join(node, through, options string) {
	c.run(node, "pve-ha-etcd join "+options+" "+strings.TrimSpace(c.run(through, "pve-ha-etcd token")))
}

// online waits until a node sees so many machines.
func (c *cluster) online(node string, count int) {
	c.eventually("the machines are online", func() bool {
		out, _ := c.Node(node).Run("pve-ha-etcd", "status")
		return strings.Count(out, " online") == count
	})
}

// foreignWords are those of Proxmox VE. The names of checks and metrics keep theirs.
var foreignWords = regexp.MustCompile(`(?i).*([^\w-](guests?|corosync|pmxcfs|pvecm|qdevice|perl)[^\w-]|/etc/pve/|\b(vm|ct):\d).*`)

// speaksOfEtcd sweeps what the commands print on a node, and what the daemons have logged on all.
func (c *cluster) speaksOfEtcd(node string) {
	sid, all := "unit:"+web, ""
	for _, line := range []string{
		"status", "status --check", "doctor --all", "lint", "explain " + sid, "history", "simulate --each", "simulate --reboot " + node,
		"simulate --maintenance " + node, "fence status", "fence confirm " + node, "watchdog status", "cluster shutdown --dry-run",
		"policy list", "set " + sid + " --state stopped --dry-run", "add nonsense", "explain 100", "metrics", "help", "help new",
	} {
		out := c.run(node, "ha-manager "+line+" 2>&1 </dev/null || true")
		if !strings.HasPrefix(line, "help") && line != "metrics" {
			c.t.Logf("%s\n%s", line, out)
		}
		all += out
	}
	for _, n := range c.Nodes() {
		log, err := n.Log()
		require.NoError(c.t, err)
		all += strings.Join(regexp.MustCompile(`.*(pve-ha-\w+|watchdog-mux)\[.*\n`).FindAllString(log, -1), "")
	}
	require.Contains(c.t, all, "status change", "the journals are in it")
	require.Empty(c.t, foreignWords.FindAllString(all, -1))
}

// node3 is the witness. Each machine is lost in turn, and at last a node reboots.
func TestPairWithWitness(t *testing.T) {
	t.Parallel()
	c := bare(t)
	c.run("node1", "pve-ha-etcd init")
	c.join("node2", "node1", "")
	c.join("node3", "node2", "--witness")
	c.gone["node3"] = true // ha-manager does not run there
	require.Contains(t, c.refused("node3", "ha-manager status"), "witness")
	require.Equal(t, "inactive\ninactive\ninactive\n", c.run("node3", "test ! -e /etc/pve-ha-etcd/ca.key; systemctl is-active pve-ha-crm pve-ha-lrm watchdog-mux || true"))
	c.run("node1", "ha-manager add unit:"+web+"; ha-manager add unit:"+db)
	c.protected(db)
	require.Equal(t, "node1", c.protected(web))
	require.Contains(t, c.refused("node1", "ha-manager relocate unit:"+web+" node3 --wait"), "node3")
	require.Contains(t, c.run("node1", "ha-manager simulate --each"), "node1: survived, with 2 recovered")

	c.Node("node3").PowerCut()
	c.outlast()
	require.Equal(t, 2, c.starts(web)+c.starts(db))
	require.Contains(t, c.refused("node1", "ha-manager doctor"), "the cluster has 2 votes and needs 2")
	require.NoError(t, c.Boot("node3"))
	c.online("node1", 3)

	c.recovers("node1", networkCut)
	require.Equal(t, "node2", c.protected(db))
	require.NoError(t, c.Mend("node1"))
	require.NoError(t, c.Boot("node1"))
	c.gone["node1"] = false
	c.online("node2", 3)
	c.eventually("node1 takes services", func() bool { return c.status().NodeStatus["node1"] == ha.NodeOnline })
	c.recovers("node2", powerCut)
	require.Equal(t, "node1", c.protected(db))
	c.returns("node2")

	// Nobody has set a shutdown policy, or ssh.
	c.run("node2", "systemd-run --on-active=1 --timer-property=AccuracySec=10ms systemctl reboot")
	first, before := c.Node("node2").Leader(), c.starts(web)
	c.eventually("web has run on node1, and is back", func() bool {
		return c.Node("node2").Leader() != first && c.starts(web) == before+2 && c.place(web) == "node2"
	})
	c.protected(web)
	reported := c.run("node1", "ha-manager history 2>&1")
	require.NotContains(t, reported, "is missing")
	require.Contains(t, reported, "shutdown policy", "only node2 has recorded that")
	require.NotContains(t, c.run("node1", "ha-manager history --local"), "shutdown policy")
	c.speaksOfEtcd("node1")
}

func TestBackupIsRestoredOnFreshMachines(t *testing.T) {
	t.Parallel()
	var data []byte
	require.True(t, t.Run("old", func(t *testing.T) {
		c, _ := serving(t, false)
		c.run("node1", "ha-manager rules add node-affinity home --strict 1 --nodes node3 --resources unit:"+db)
		c.put("datacenter.cfg", "max_workers: 2\n")
		c.eventually("the rule holds", func() bool { return c.place(db) == "node3" })
		c.protected(db)
		c.moves("node2")
		c.run("node2", "pve-ha-etcd backup /root/backup")
		var err error
		data, err = os.ReadFile(c.Node("node2").Disk("root/backup"))
		require.NoError(t, err)
	}))

	c := bare(t)
	for _, n := range c.Nodes() {
		require.NoError(t, os.WriteFile(n.Disk("root/backup"), data, 0o600))
	}
	c.gone["node2"], c.gone["node3"] = true, true
	require.Contains(t, c.run("node1", "echo yes | pve-ha-etcd restore /root/backup"), "unit:"+web)
	require.Equal(t, "node1", c.protected(web))
	require.Zero(t, c.starts(db), "its rule is kept")
	require.Contains(t, c.refused("node2", "pve-ha-etcd restore --yes /root/backup"), "'join' here")
	c.join("node2", "node1", "")
	c.join("node3", "node2", "")
	clear(c.gone)
	require.Equal(t, "node3", c.protected(db))
	require.Equal(t, "max_workers: 2\n", c.run("node3", "pve-ha-etcd cat datacenter.cfg"))
	c.recovers("node1", powerCut)
}

// The survivor runs a unit too, so its watchdog resets it. Later both others come back with their old data.
func TestSingleSurvivorContinues(t *testing.T) {
	t.Parallel()
	c := bare(t).found("")
	c.run("node1", "ha-manager add unit:"+db)
	c.run("node2", "ha-manager add unit:"+web)
	c.protected(db)
	c.protected(web)
	c.gone["node1"], c.gone["node2"], c.gone["node3"] = false, true, true
	c.Node("node2").PowerCut()
	require.Contains(t, c.refused("node1", "pve-ha-etcd recover --yes"), "has its quorum")
	c.Node("node3").PowerCut()
	require.NoError(t, c.Node("node1").WaitOff(lab.Patience()))
	require.NoError(t, c.Boot("node1"))
	require.Contains(t, c.refused("node1", "pve-ha-etcd recover </dev/null"), "Have you made sure that the old 'node2', 'node3' are off?")
	c.run("node1", "echo yes | pve-ha-etcd recover")
	require.Equal(t, "node1", c.protected(web))
	require.Equal(t, "node1", c.protected(db))

	starts := c.starts(web) + c.starts(db)
	require.NoError(t, c.PowerOn())
	for _, node := range names[1:] {
		c.eventually(node+" finds that it is replaced", func() bool { return c.logged(node, "this cluster was replaced") })
	}
	c.outlast()
	require.Equal(t, starts, c.starts(web)+c.starts(db))
	for _, node := range names[1:] {
		require.True(t, c.Node(node).WatchdogFired().Before(c.noted(web, "started")), "%s has not held a lock again", node)
		c.run(node, "pve-ha-etcd leave")
		c.join(node, "node1", "")
		c.gone[node] = false
	}
	c.online("node1", 3)
	c.eventually("node2 takes services", func() bool { return c.status().NodeStatus["node2"] == ha.NodeOnline })
	c.moves("node2")
	c.speaksOfEtcd("node2")
}
