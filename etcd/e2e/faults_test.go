//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// failover loses the node of web, which is the master or not, and lets it return.
func failover(t *testing.T, harm func(*cluster, string) error, reset bool, mend func(c *cluster, node string) error) {
	t.Parallel()
	for name, master := range map[string]bool{"node": false, "master": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, node := serving(t, master)
			c.recovers(node, harm)
			if fired := c.Node(node).WatchdogFired(); reset {
				require.True(t, !fired.IsZero() && fired.Before(c.noted(web, "started")), "its watchdog has reset it before")
			}
			require.True(t, c.loggedAnywhere("took the lock of node '"+node+"' before it expired (by self-fencing timeout)"))
			require.NotEqual(t, node, c.protected(db))
			require.Contains(t, c.run(c.master(), "ha-manager history --why unit:"+web), "unit:"+web+" recovered from "+node)
			require.NoError(t, mend(c, node))
			c.returns(node)
		})
	}
}

func TestPowerCut(t *testing.T) { failover(t, powerCut, false, (*cluster).Mend) }

func TestNetworkCut(t *testing.T) { failover(t, networkCut, true, (*cluster).Mend) }

func TestOneWayCut(t *testing.T) {
	failover(t, func(c *cluster, node string) error { return c.Node(node).Drop(bed.Sent, time.Now()) }, true,
		func(c *cluster, node string) error { return c.Node(node).Pass(time.Now()) })
}

// outlast waits until the master has written statuses for longer than a node lives without its lock.
func (c *cluster) outlast() {
	first := c.status().Timestamp
	require.NotZero(c.t, first)
	c.eventually("the master goes on", func() bool { return c.status().Timestamp > first.Add(ha.FastTimeouts.SelfFenceTimeout()) })
}

// The leader's node runs web, so it has to outlive its own member.
func TestChangeOfLeaderResetsNoNode(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ harm, mend string }{
		"lost":   {"systemctl mask --runtime pve-ha-member; systemctl kill -s KILL pve-ha-member; systemctl stop pve-ha-member", "systemctl unmask --runtime pve-ha-member; systemctl start pve-ha-member"},
		"frozen": {"systemctl kill -s STOP pve-ha-member", "systemctl kill -s CONT pve-ha-member"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := bare(t).found("")
			leader := c.leader()
			c.run(leader, "ha-manager add unit:"+web)
			c.run(c.other(leader), "ha-manager add unit:"+db)
			c.protected(web)
			c.protected(db)
			master := c.master()
			c.run(leader, test.harm)
			c.outlast()
			require.NotEqual(t, leader, c.leader())
			c.run(leader, test.mend)
			c.eventually("the member follows", func() bool { return strings.Count(c.anywhere("pve-ha-etcd status"), " follower ") == 2 })
			require.Equal(t, master, c.master())
			require.Equal(t, 2, c.starts(web)+c.starts(db))
			c.moves(c.other(leader))
		})
	}
}

func TestRestartOfAllNodes(t *testing.T) {
	t.Parallel()
	t.Run("after a power cut", func(t *testing.T) {
		t.Parallel()
		c, node := serving(t, false)
		for _, n := range c.Nodes() {
			n.PowerCut()
		}
		require.NoError(t, c.PowerOn())
		require.Equal(t, node, c.protected(web))
		c.protected(db)
		c.moves(c.other(node))
	})
	t.Run("by a reboot", func(t *testing.T) {
		t.Parallel()
		c, _ := serving(t, false)
		before := map[string]int{}
		for _, n := range c.Nodes() {
			before[n.Name] = n.Leader()
		}
		c.everywhere("systemd-run --on-active=1 --timer-property=AccuracySec=10ms systemctl reboot")
		// A node that hands its units over can still be online when the others have returned.
		for _, n := range c.Nodes() {
			c.eventually(n.Name+" has rebooted", func() bool {
				leader := n.Leader()
				return leader != 0 && leader != before[n.Name]
			})
		}
		c.eventually("both units were started again", func() bool { return c.starts(web) > 1 && c.starts(db) > 1 })
		c.protected(db)
		c.eventually("all nodes are online", func() bool { return strings.Count(c.anywhere("pve-ha-etcd status"), " online\n") == len(names) })
		c.moves(c.other(c.protected(web)))
	})
}

// smallQuota is full after some writes of fill.
const smallQuota = "--quota 16MiB"

// fill writes a large file until an attendant has had to drop all old revisions.
func (c *cluster) fill() {
	count := 0
	c.eventually("the database was full", func() bool {
		count++
		c.anywhere(fmt.Sprintf("yes '# %d' | head -c 900000 | pve-ha-etcd put %s", count%10, store.FenceOptionsFile)) // it fails at the quota
		return c.loggedAnywhere("dropped its history and cleared the alarm")
	})
	c.eventually("there is room", func() bool {
		_, err := c.Node(c.other("")).Run("sh", "-c", "echo | pve-ha-etcd put "+store.FenceOptionsFile)
		return err == nil
	})
}

func TestFullQuotaResetsNoNode(t *testing.T) {
	t.Parallel()
	c := bare(t).found(smallQuota)
	node := c.serve(false)
	c.fill()
	c.outlast()
	require.Equal(t, 2, c.starts(web)+c.starts(db))
	c.moves(c.other(node))
}

// Both standby CRMs are suspended and lose their connections. When they go on, their watches ask for revisions
// that are gone. One of them then has to replace the master, with what it has missed.
func TestCompactedWatch(t *testing.T) {
	t.Parallel()
	c := bare(t).found(smallQuota)
	c.run(names[0], "ha-manager add unit:"+db)
	c.protected(db)
	master := c.master()
	slaves := func(line string) {
		for _, node := range names {
			if node != master {
				c.run(node, line)
			}
		}
	}
	slaves("systemctl kill -s STOP pve-ha-crm; systemctl restart pve-ha-member")
	c.run(master, "ha-manager add unit:"+web)
	c.protected(web)
	c.fill()
	slaves("systemctl kill -s CONT pve-ha-crm")
	c.outlast()
	c.recovers(master, powerCut)
	c.protected(db)
}

func TestManualConfirmation(t *testing.T) {
	t.Parallel()
	c, node := serving(t, false)
	c.put(store.FenceOptionsFile, "promises: 0\n")
	require.Contains(t, c.refused(c.master(), "ha-manager fence confirm --yes "+node), node)
	c.recovers(node, func(c *cluster, node string) error {
		c.Node(node).PowerCut()
		c.eventually(node+" is missed", func() bool { return c.status().NodeStatus[node] == ha.NodeUnknown })
		c.run(c.master(), "ha-manager fence confirm --yes "+node)
		return nil
	})
	require.True(t, c.loggedAnywhere("(by manual confirmation)"))
}

func TestDeviceFencesAHungNode(t *testing.T) {
	t.Parallel()
	const password = "not-in-any-log"
	c := bare(t).found("")
	devices := fmt.Sprintf("device ipmi fence_ipmilan ip=%s lanplus cipher=3 username=%s password=%s hexadecimal_kg=%s\n", bed.BMCAddress, bed.BMCUser, password, bed.BMCKey)
	for _, node := range names {
		bmc, err := c.AddBMC(node, password)
		require.NoError(t, err)
		devices += fmt.Sprintf("connect ipmi node=%s ipport=%d\n", node, bmc.Port)
	}
	c.put(store.FenceFile, devices)
	c.put(store.FenceOptionsFile, "power-on: 0\npromises: 0\n") // a hung kernel does not reset its node
	c.put(store.DatacenterFile, "fencing: hardware\n")
	c.run(names[0], "ha-manager fence device trust ipmi --yes")
	node := c.serve(false)
	c.recovers(node, func(c *cluster, node string) error { return c.Node(node).Hang() })
	require.True(t, c.loggedAnywhere("(by fence device)"))
	require.False(t, c.Node(node).On())
	require.False(t, c.loggedAnywhere(password))
}
