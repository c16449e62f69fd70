//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// Nodes that return after some time. These tests take longest, because a lock has to
// expire twice in each. So they are in the first file: tests run in the order of their
// files.

// prefer makes a guest prefer the nodes in this order.
func (c *cluster) prefer(guest string, nodes ...string) {
	c.t.Helper()
	list := ""
	for i, node := range nodes {
		list += fmt.Sprintf("%s:%d,", node, len(nodes)-i)
	}
	c.run(c.master(), "ha-manager", "rules", "add", "node-affinity", "home-of-"+guest[3:], "--resources", guest, "--nodes", list[:len(list)-1])
}

// returns waits until a guest is back on a node, and returns when it started to run
// there.
func (c *cluster) returns(guest, node string, since time.Time) time.Time {
	c.t.Helper()
	return c.runs(guest+" is back on "+node, guest, since, func(place string) bool { return place == node })
}

// cutAgain disconnects a node to which a guest has just returned. The guest must not
// run on another node before that node is dead. If the cut comes before the LRM has answered,
// the guest is not protected yet, and the pve-ha-go master waits for the administrator.
func (c *cluster) cutAgain(guest, node string) {
	c.t.Helper()
	cut := time.Now()
	require.NoError(c.t, c.Cut(node))
	c.eventually("the reset of "+node, func() (bool, error) { return !c.Node(node).On(), nil })
	c.awaitStatus("a recovery, or the wait for proof", func(s *ha.ManagerStatus) bool {
		place := c.place(guest)
		return s.AwaitsConfirmation(ha.SID(guest)) || place != "" && place != node
	})
	if status, err := c.status(); err == nil && status.AwaitsConfirmation(ha.SID(guest)) {
		c.run(c.master(), "ha-manager", "fence", "confirm", node, "--yes")
	}
	again := c.elsewhere(guest, node, cut)
	c.judge()
	require.True(c.t, c.wasReset(node, cut).Before(again), "%s was alive when %s was started elsewhere", node, guest)
	c.settle()
}

// protected returns the first time after since at which the LRM of a node had both its
// lock and its watchdog.
func (c *cluster) protected(node string, since time.Time) (at time.Time) {
	c.t.Helper()
	for _, text := range []string{"successfully acquired lock 'ha_agent_" + node + "_lock'", "watchdog active"} {
		c.eventually(node+" says: "+text, func() (bool, error) {
			said, err := c.Node(node).Said("pve-ha-lrm", text, since)
			if said.After(at) {
				at = said
			}
			return !said.IsZero(), err
		})
	}
	return at
}

// The node with the lowest ID returns when its lock was taken longer ago than the
// lifetime of a lock. pmxcfs on this node decides about expiry, and its start restarts
// the lifetime of the old lock.
func TestNodeBackAfterLongProtectsItsGuest(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1"})
	c.prefer("vm:100", "n1", "n2", "n3")
	cut := time.Now()
	c.Node("n1").PowerCut()
	taken := c.elsewhere("vm:100", "n1", cut)
	time.Sleep(time.Until(taken.Add(store.LockLifetime + 5*time.Second)))

	booted := time.Now()
	require.NoError(t, c.Boot("n1"))
	back := c.returns("vm:100", "n1", booted)
	c.cutAgain("vm:100", "n1")

	isProtected := c.protected("n1", booted)
	require.True(t, isProtected.Before(back), "the guest came at %v, lock and watchdog at %v", back, isProtected)
	require.Less(t, isProtected.Sub(booted)-c.Late(booted, isProtected), store.LockLifetime, "the LRM waited for the end of its old lock")
}

// perlUnit makes systemd start a daemon of the Perl stack instead of pve-ha-go.
const perlUnit = `[Service]
Type=simple
PIDFile=
ExecStart=
ExecStart=%s/%s
ExecStop=
Restart=no
`

// usePerl replaces a daemon of a node.
func (c *cluster) usePerl(node, daemon string) {
	c.t.Helper()
	c.run(node, "systemctl", "stop", daemon)
	dir := c.Node(node).Disk("etc/systemd/system/" + daemon + ".service.d")
	require.NoError(c.t, os.MkdirAll(dir, 0o755))
	unit := fmt.Sprintf(perlUnit, bed.PerlDir, map[string]string{"pve-ha-crm": "perl-crm", "pve-ha-lrm": "perl-lrm"}[daemon])
	require.NoError(c.t, os.WriteFile(filepath.Join(dir, "perl.conf"), []byte(unit), 0o644))
	c.run(node, "systemctl", "daemon-reload")
	c.run(node, "systemctl", "start", daemon)
}

// A master of the Perl stack keeps the lock of a node that it has fenced, and moves
// services there as soon as the node is back. From an LRM of the Perl stack they arrive
// at once.
func TestNodeFencedByAPerlMasterProtectsItsGuest(t *testing.T) {
	t.Parallel()
	for name, perlSource := range map[string]bool{"from a Perl LRM": true, "from a pve-ha-go LRM": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, nil)
			c.usePerl("n2", "pve-ha-crm")
			c.usePerl("n3", "pve-ha-crm")
			if perlSource {
				c.usePerl("n2", "pve-ha-lrm")
			}
			c.run("n1", "systemctl", "stop", "pve-ha-crm") // until another node is master
			c.add("vm:100", "n1")
			c.settle()
			c.run("n1", "systemctl", "start", "pve-ha-crm")
			c.prefer("vm:100", "n1", "n2", "n3")

			cut := time.Now()
			c.Node("n1").PowerCut()
			c.elsewhere("vm:100", "n1", cut)
			booted := time.Now()
			require.NoError(t, c.Boot("n1"))
			back := c.returns("vm:100", "n1", booted)
			c.cutAgain("vm:100", "n1")
			if !perlSource {
				isProtected := c.protected("n1", booted)
				require.True(t, isProtected.Before(back), "the guest came at %v, lock and watchdog at %v", back, isProtected)
			}
		})
	}
}

// While the LRM of the best node hangs, a service goes to the second best.
func TestNodeWithAHangingLRMIsNoTarget(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1"})
	c.run("n2", "systemctl", "kill", "-s", "STOP", "pve-ha-lrm")
	// The master checks every ten seconds.
	const silence = (nodestate.SilentAfter + 15) * time.Second
	c.eventually("the LRM is silent", func() (bool, error) {
		status, err := bed.LRMStatus(c.Node("n1").Files(), "n2")
		return err == nil && time.Since(time.Unix(int64(status.Timestamp), 0)) > silence, err
	})
	began := time.Now()
	c.prefer("vm:100", "n2", "n3", "n1")
	c.elsewhere("vm:100", "n1", began)
	require.Equal(t, "n3", c.place("vm:100"))
	c.run("n2", "systemctl", "kill", "-s", "CONT", "pve-ha-lrm")
	c.returns("vm:100", "n2", began)
	c.settle()
}
