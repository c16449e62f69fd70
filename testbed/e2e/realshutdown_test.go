//go:build e2e && real

package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/hactl/timeline"
	"pveha/testbed/e2e/bed"
)

// A node that has stopped its guests and switched itself off needs no time to die.
func TestRealOrderlyPowerOff(t *testing.T) {
	t.Parallel()
	for role, master := range roles {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			c := newReal(t, bed.Real{Nodes: names})
			for turn, policy := range []string{"conditional", "failover"} {
				require.NoError(t, c.Node("n1").Files().Write("datacenter.cfg", []byte("ha: shutdown_policy="+policy+"\n")))
				c.leaves(c.pick(master, turn), policy)
			}
		})
	}
}

// leaves powers a node off, checks that its shutdown completes its fencing, and brings it back.
func (c *cluster) leaves(node, policy string) {
	guests, began := c.guestsOn(node), time.Now()
	c.powerOffSoon(node)
	require.NoError(c.t, c.Node(node).WaitOff(lab.Patience()))
	first, last := c.restarted(guests, node, began)
	left, err := c.Node(other(node)).Said("corosync", "Members left", began)
	require.NoError(c.t, err)
	require.NotZero(c.t, left, "corosync has not seen %s leave", node)
	require.True(c.t, first.After(left), "a guest was started before %s had left", node)
	c.measured("%s with the policy %s: its guests ran %.1f s after it had left the membership", node, policy, last.Sub(left).Seconds())
	c.settle()
	c.eventually("the master tells the proof", func() (bool, error) {
		for _, l := range c.history(c.master(), node) {
			if l.What == timeline.Fenced && l.Time.After(began) {
				require.EqualValues(c.t, fence.ByShutdown, l.Cause, l.Text)
				return true, nil
			}
		}
		return false, nil
	})
	require.Zero(c.t, c.Node(node).WatchdogFired(), "%s was reset", node)
	c.revive(node)
	c.spared(began)
}
