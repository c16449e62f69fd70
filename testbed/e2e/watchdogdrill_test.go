//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/watchdogmux/drill"
)

// failedDrill turns the results of a node into those of a watchdog that has not reset it.
const failedDrill = `s/"alive"/"survived":true,"alive"/g`

// TestWatchdogDrillNeedsNoManualStep drills the master, and repeats that after a failure and a repair.
func TestWatchdogDrillNeedsNoManualStep(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t, drainSetup{inHA: spread})
	node := c.master()
	peer := other(node)
	c.succeeds(peer, "node drain "+node)
	require.Equal(t, node, c.master())

	c.run(peer, "systemctl", "stop", "pve-ha-crm")
	c.run(other(node, peer), "systemctl", "stop", "pve-ha-crm")
	began := time.Now()
	out, err := c.manager(node, "watchdog drill --yes")
	require.ErrorContains(t, err, "no other node has become master", out)
	c.awaitLine(node, "pve-ha-crm", "=> master", began)
	c.run(peer, "systemctl", "start", "pve-ha-crm")
	c.run(other(node, peer), "systemctl", "start", "pve-ha-crm")

	c.drillWatchdog(node, "")
	require.NotEqual(t, node, c.master())

	c.run(node, "sed", "-i", failedDrill, drill.DefaultFiles.Record)
	c.run(node, "sync")
	c.Node(node).PowerCut()
	require.NoError(t, c.Boot(node))
	c.awaitQuorum()
	_, err = c.manager(node, "watchdog drill --yes")
	require.ErrorContains(t, err, "has refused its device")
	c.drillWatchdog(node, "--repaired")
	require.Regexp(t, `before the repair, NO RESET.*\ndrill .* reset after`, c.succeeds(node, "watchdog status"))

	c.succeeds(peer, "node return "+node)
	c.settle()
	c.judge()
}

// drillWatchdog returns when the node has been reset, and has booted.
func (c *drainCluster) drillWatchdog(node, options string) {
	c.t.Helper()
	began := time.Now()
	out, err := c.manager(node, "watchdog drill --yes "+options)
	require.True(c.t, c.Node(node).WatchdogFired().After(began), "%s: %v", out, err)
	c.eventually("the reset of "+node, func() (bool, error) { return !c.Node(node).On(), nil })
	require.NoError(c.t, c.Boot(node))
	c.awaitQuorum()
}
