//go:build e2e

package e2e

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
)

var fiveNodes = []string{"n1", "n2", "n3", "n4", "n5"}

// awaitLoss waits until n1 has quorum without a node.
func (c *drainCluster) awaitLoss(node string) error {
	return c.Eventually(func() (bool, error) {
		files := c.Files.Node("n1")
		return files.Quorate() && !slices.Contains(files.Online(), node), nil
	})
}

// A rule keeps the guests off the node that dies, so that only its loss can stop the reboot.
func TestClusterRebootWhenAnotherNodeDies(t *testing.T) {
	t.Parallel()
	for name, loss := range map[string]struct {
		nodes   []string
		phase   record.Phase
		noticed bool // the cluster notices it before the driver continues
	}{
		"after the drain":       {nodes: names, phase: record.Verifying},
		"just before the order": {nodes: names, phase: record.Rebooting, noticed: true},
		"with votes to spare":   {nodes: fiveNodes, phase: record.Verifying},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newDrainCluster(t, drainSetup{nodes: loss.nodes, inHA: map[string]string{"vm:101": "n2"}})
			c.run("n1", "ha-manager", "rules", "add", "node-affinity", "pair", "--resources", "vm:101", "--nodes", "n1,n2")
			c.onceIn(loss.phase, func() error {
				c.losesPower("n3")
				if loss.noticed {
					return c.awaitLoss("n3")
				}
				return nil
			})
			c.fails("n1", rebootOfN2, "halted.*n3 has gone offline")
			c.requireHalted()
			require.NoError(t, c.Boot("n3"))
			c.awaitQuorum()
			c.resumes("n1")
		})
	}
}

func TestClusterRebootOfTwoNodesWithoutQDevice(t *testing.T) {
	t.Parallel()
	setup := fewGuests
	setup.nodes = []string{"n1", "n2"}
	c := newDrainCluster(t, setup)
	c.fails("n1", "cluster reboot", "quorum")
	c.fails("n1", "node drain n2", "quorum")
	c.fails("n1", "simulate --reboot n2", "quorum")
	c.requireUnchanged()
}

func TestClusterRebootWithNodeThatIsAlwaysOff(t *testing.T) {
	t.Parallel()
	setup := fewGuests
	setup.nodes = fiveNodes
	c := newDrainCluster(t, setup)
	c.losesPower("n5")
	require.NoError(t, c.awaitLoss("n5"))
	c.settle()

	c.rebootAll("n1", "")
	require.Equal(t, []string{"n2", "n3", "n4", "n1"}, c.reboots())
	c.requireRestored()

	c.losesPower("n4")
	require.NoError(t, c.awaitLoss("n4"))
	c.fails("n1", "cluster reboot", "quorum")
}

// losesPower also stops the watchdog, whose expiry would otherwise look like a reset.
func (c *drainCluster) losesPower(node string) {
	c.Node(node).DisableWatchdog()
	c.Node(node).PowerCut()
}
