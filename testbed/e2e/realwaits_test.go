//go:build e2e && real

package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// TestRealShutdownEndsTheQuorum shuts a node down beside a dead one, which then returns. The timeline begins with that
// return.
func TestRealShutdownEndsTheQuorum(t *testing.T) {
	t.Parallel()
	shutDownUntilTheDeadNodeReturns := func(node string) func(*attended) {
		return func(c *attended) {
			c.loseForGood("n3")
			c.shutDown(node)
			c.attendFor(10 * time.Second)
			c.begin()
			c.powerOn("n3")
			c.awaitGuests()
			assert.Less(c.t, time.Since(c.began), c.failover, "the guests have waited for a node that was shut down")
		}
	}
	for _, e := range []ordinaryEvent{
		{name: "node", play: shutDownUntilTheDeadNodeReturns("n2")},
		{name: "master", play: shutDownUntilTheDeadNodeReturns("n1")},
		{name: "last-node-is-reset", resets: 1, play: func(c *attended) {
			c.loseForGood("n3")
			c.shutDown("n2")
			c.attendUntil("the reset of n1", func() bool { return c.resets > 0 })
			c.begin()
			c.powerOn("n3")
		}},
	} {
		t.Run(e.name, func(t *testing.T) {
			t.Parallel()
			e.run(e.boot(t))
		})
	}
}

// TestRealKillDuringAFailover kills daemons of the master after another node has lost power. The cases without a kill
// give the times to compare with.
func TestRealKillDuringAFailover(t *testing.T) {
	t.Parallel()
	const lrm, crm = "pve-ha-lrm", "pve-ha-crm"
	fast := bed.Real{Nodes: names, Disk: fastProfile}
	for name, tc := range map[string]struct {
		setup bed.Real
		kills [][]string // each 25 seconds after the previous event
		then  func(*attended)
	}{
		"pair-no-kill":          {setup: twoWithQDevice},
		"pair-lrm":              {setup: twoWithQDevice, kills: [][]string{{lrm}}, then: restartSurvivingLRM},
		"pair-lrm-and-crm":      {setup: twoWithQDevice, kills: [][]string{{lrm}, {crm}}},
		"pair-lrm-then-reboot":  {setup: twoWithQDevice, kills: [][]string{{lrm}}, then: rebootSurvivor},
		"fast-profile-no-kill":  {setup: fast},
		"fast-profile-both-die": {setup: fast, kills: [][]string{{lrm, crm}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lost := tc.setup.Nodes[len(tc.setup.Nodes)-1]
			play := func(c *attended) {
				c.unplug(lost)
				for _, daemons := range tc.kills {
					c.attendFor(25 * time.Second)
					c.killDaemons("n1", daemons)
				}
				c.awaitGuests()
				c.failover = time.Since(c.began)
				c.attendFor(time.Minute) // the log is complete by then, and the record of a survivor is settled
				broken, err := c.Node("n1").Said(crm, "took the lock of node '"+lost+"' before it expired", c.began)
				require.NoError(t, err)
				assert.False(t, broken.IsZero(), "the master has not used the self-fencing timeout")
				if tc.then != nil {
					tc.then(c)
				}
			}
			ordinaryEvent{play: play}.run(bootReal(t, tc.setup))
		})
	}
}

func (c *attended) killDaemons(node string, daemons []string) {
	for _, daemon := range daemons {
		c.run(node, killCommand(daemon)...)
		c.mark(daemon + " is killed")
	}
}

// restartSurvivingLRM does not return while the record of the survivor is contested.
func restartSurvivingLRM(c *attended) {
	c.mark("pve-ha-lrm is told to restart")
	c.run("n1", "systemctl", "restart", "pve-ha-lrm")
	c.mark("pve-ha-lrm has restarted")
}

func rebootSurvivor(c *attended) {
	c.mark("n1 is told to reboot")
	c.beginReboot("n1")
	booted := time.Now()
	c.awaitGuests()
	assert.Less(c.t, time.Since(booted), c.failover, "the survivor has waited for its peer")
	lost, err := c.Node("n1").Said("pve-ha-lrm", "the node goes down and has lost its lock", c.began)
	require.NoError(c.t, err)
	assert.Zero(c.t, lost, "the QDevice was stopped before the LRM")
}
