package drain_test

import "testing"

// The advice after a failed drill has to work in the order in which it is given.
func TestAdviceAfterADrillWithSwappedBMCs(t *testing.T) {
	const clearing = "fence device clear ipmi"
	withCluster(t, 3, func(c *cluster) {
		c.addBMCs("node1", "node3", "node2")
		c.says(1, "fence drill node2 --dry-run", "node2 is not drained")
		c.says(0, "node drain node2")
		c.says(255, "fence drill node2 --yes", "Correct it, and repeat the drill. When that passes, run 'ha-manager "+clearing+"'")
		c.addBMCs("node1", "node2", "node3")
		c.says(0, "fence drill node2 --yes", "Device 'ipmi' is proven for node2")
		c.says(0, clearing)
	})
}
