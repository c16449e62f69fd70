package storm

import (
	"slices"
	"time"
)

// These events of a node's life cycle may overlap in any order. Each leaves the effect of the others in place.

// disconnect takes the network of a node away for a while.
func (c *injector) disconnect(n *node, d time.Duration) {
	n.disconnections++
	n.leave(networkLoss)
	c.later(d, func() {
		n.disconnections--
		n.isolated = n.disconnections > 0
		c.relink()
	})
}

// keepOff lets nothing switch a node on for a while. It then boots, as soon as it is off.
func (c *injector) keepOff(n *node, d time.Duration) {
	n.keptOff++
	c.later(d, func() {
		n.keptOff--
		c.retry(func() bool {
			n.switchOn()
			return !n.power || n.units.shutdown == ""
		})
	})
}

// losePower cuts the power of a node for a while, even if the node is off or about to boot.
func (c *injector) losePower(n *node, d time.Duration) {
	c.keepOff(n, d)
	n.switchOff("power cut")
}

// shutDownFor shuts a node down cleanly, and switches it on again after a while.
func (c *injector) shutDownFor(n *node, d time.Duration) {
	c.keepOff(n, d)
	n.units.goDown(shutdown)
}

// retire shuts a node down cleanly. It stays off until "revive".
func (c *injector) retire(n *node) {
	n.dead = true
	n.units.goDown(shutdown)
}

// addToCluster is "pvecm add". It waits until all other nodes are members.
func (c *injector) addToCluster(n *node) {
	c.retry(func() bool {
		if c.emu.AddNode(n.name) != nil {
			return false
		}
		c.note(n.name, "is added to the cluster")
		n.revive()
		return true
	})
}

// deleteFromCluster is "pvecm delnode". It waits until this node is off and all others are members. The administrator
// sees that first, and then types the command.
func (c *injector) deleteFromCluster(n *node) {
	const typing = 20 // seconds
	shownOffline := 0
	n.dead = true
	c.retry(func() bool {
		member := c.quorate()
		if n.power || member == nil || slices.Contains(member.emu.Online(), n.name) {
			shownOffline = 0
			return false
		}
		shownOffline++
		if shownOffline <= typing || c.emu.DeleteNode(n.name) != nil {
			return false
		}
		c.note(n.name, "is deleted from the cluster")
		return true
	})
}
