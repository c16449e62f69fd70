package storm

import (
	"slices"
	"time"
)

// These events of a node's life cycle may overlap in any order. Each leaves the effect of the others in place.

// disconnect takes the network of a node away for a while.
func (n *node) disconnect(d time.Duration) {
	n.disconnections++
	n.leave(networkLoss)
	n.c.later(d, func() {
		n.disconnections--
		n.isolated = n.disconnections > 0
		n.c.relink()
	})
}

// keepOff lets nothing switch a node on for a while. It then boots, as soon as it is off.
func (n *node) keepOff(d time.Duration) {
	n.keptOff++
	n.c.later(d, func() {
		n.keptOff--
		n.c.retry(func() bool {
			n.switchOn()
			return !n.power || n.units.shutdown == ""
		})
	})
}

// losePower cuts the power of a node for a while, even if the node is off or about to boot.
func (n *node) losePower(d time.Duration) {
	n.keepOff(d)
	n.switchOff("power cut")
}

// shutDownFor shuts a node down cleanly, and switches it on again after a while.
func (n *node) shutDownFor(d time.Duration) {
	n.keepOff(d)
	n.units.goDown(shutdown)
}

// retire shuts a node down cleanly. It stays off until "revive".
func (n *node) retire() {
	n.dead = true
	n.units.goDown(shutdown)
}

// addToCluster is "pvecm add". It waits until all other nodes are members.
func (n *node) addToCluster() {
	n.c.retry(func() bool {
		if n.c.emu.AddNode(n.name) != nil {
			return false
		}
		n.c.note(n.name, "is added to the cluster")
		n.revive()
		return true
	})
}

// deleteFromCluster is "pvecm delnode". It waits until this node is off and all others are members. The administrator
// sees that first, and then types the command.
func (n *node) deleteFromCluster() {
	const typing = 20 // seconds
	shownOffline := 0
	n.dead = true
	n.c.retry(func() bool {
		member := n.c.quorate()
		if n.power || member == nil || slices.Contains(member.emu.Online(), n.name) {
			shownOffline = 0
			return false
		}
		shownOffline++
		if shownOffline <= typing || n.c.emu.DeleteNode(n.name) != nil {
			return false
		}
		n.c.note(n.name, "is deleted from the cluster")
		return true
	})
}

// spareNodes returns the nodes that are outside the cluster until an event adds them.
func (h *History) spareNodes() (spare []string) {
	seen := map[string]bool{}
	for _, e := range h.Events {
		changesList := e.Verb == "add-node" || e.Verb == "delete-node"
		if !changesList || len(e.Args) != 1 || seen[e.Args[0]] {
			continue
		}
		seen[e.Args[0]] = true
		if e.Verb == "add-node" {
			spare = append(spare, e.Args[0])
		}
	}
	return spare
}
