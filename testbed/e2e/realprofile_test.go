//go:build e2e && real

package e2e

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/profile"
	"pveha/testbed/e2e/bed"
)

// TestRealWatchdogProfile goes from the default profile to the fast one and back, and loses a node at each stage.
func TestRealWatchdogProfile(t *testing.T) {
	t.Parallel()
	setup := drainSetup{inHA: map[string]string{"vm:101": "n1", "vm:102": "n2", "vm:103": "n3"}}
	c := setup.applyTo(bootReal(t, bed.Real{Nodes: names, Prepare: installPvesh}))
	c.awaitProfile()
	c.fails("n1", "watchdog profile fast", `n2 . 106 s -> 53 s .*--accept observation:n1,observation:n2,observation:n3`)
	require.Contains(t, c.succeeds("n1", "watchdog profile fast --accept observation"), "cluster reboot --nodes n2,n3,n1")
	c.awaitProfile("n1", "n2", "n3")
	c.rebootAll("n1", "")
	c.requireRestored()
	c.awaitProfile()
	fast := c.failOver("n2", "with the fast profile")

	// On the way back, n2 has long timeouts and the others have short ones. Each is cut off, so only its watchdog ends its guests.
	c.succeeds("n1", "watchdog profile default")
	c.succeeds("n1", "cluster reboot --nodes n2")
	c.awaitProfile("n1", "n3")
	found, _ := c.manager("n2", "doctor")
	require.Contains(t, found, "it is not in use on n1, n3 yet")
	slow := c.failOver("n2", "halfway, with the default profile")
	require.Less(t, fast.Seconds(), 0.75*slow.Seconds())
	c.failOver("n3", "halfway, with the fast profile")

	c.awaitProfile("n1") // any boot applies it
	c.succeeds("n2", "cluster reboot --nodes n1")
	c.awaitProfile()
	c.judge()
}

// awaitProfile waits until exactly these nodes need a boot for the cluster's profile, and the others use it.
func (c *drainCluster) awaitProfile(pending ...string) {
	c.t.Helper()
	c.eventually("the profile, except on "+strings.Join(pending, ","), func() (bool, error) {
		out, err := c.manager("n1", "watchdog profile --json")
		if err != nil {
			return false, err
		}
		var plan profile.Plan
		if err := json.Unmarshal([]byte(out), &plan); err != nil {
			return false, err
		}
		return slices.Equal(plan.In(profile.Pending), pending) && len(plan.In(profile.Applied))+len(pending) == len(names), nil
	})
}

// failOver cuts a node off, and returns how long its guests took to start elsewhere. The node then boots, and gets a guest.
func (c *drainCluster) failOver(node, stage string) time.Duration {
	c.t.Helper()
	c.populate()
	c.awaitProtected(c.guests...)
	guests, failed := c.guestsOn(node), time.Now()
	require.NoError(c.t, c.Node(node).Drop(bed.Everything, failed))
	_, last := c.restarted(guests, node, failed)
	c.measured("%s: %.1f s", stage, last.Sub(failed).Seconds())
	c.spared(failed, node)
	require.NoError(c.t, c.Node(node).Pass(time.Now()))
	c.revive(node)
	return last.Sub(failed)
}
