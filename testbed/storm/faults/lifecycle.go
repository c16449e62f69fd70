package faults

import (
	"slices"
	"time"

	"pveha/testbed/storm/cluster"
)

// These events of a node's life cycle may overlap in any order. Each leaves the effect of the others in place.

// disconnect takes the network of a node away for a while.
func (in *Injector) disconnect(n *cluster.Node, d time.Duration) {
	n.Disconnections++
	n.Leave(cluster.NetworkLoss)
	in.later(d, func() {
		n.Disconnections--
		n.StaysCutOff = n.Disconnections > 0
		in.Relink()
	})
}

// keepOff lets nothing switch a node on for a while. It then boots, as soon as it is off.
func (in *Injector) keepOff(n *cluster.Node, d time.Duration) {
	n.KeptOff++
	in.later(d, func() {
		n.KeptOff--
		in.retry(func() bool {
			n.SwitchOn()
			return !n.Power || n.Units.Shutdown == ""
		})
	})
}

// losePower cuts the power of a node for a while, even if the node is off or about to boot.
func (in *Injector) losePower(n *cluster.Node, d time.Duration) {
	in.keepOff(n, d)
	n.SwitchOff("power cut")
}

// shutDownFor shuts a node down cleanly, and switches it on again after a while.
func (in *Injector) shutDownFor(n *cluster.Node, d time.Duration) {
	in.keepOff(n, d)
	n.Units.GoDown(cluster.Shutdown)
}

// retire shuts a node down cleanly. It stays off until "revive".
func (in *Injector) retire(n *cluster.Node) {
	n.StaysOff = true
	n.Units.GoDown(cluster.Shutdown)
}

// addToCluster is "pvecm add". It waits until all other nodes are members.
func (in *Injector) addToCluster(n *cluster.Node) {
	in.retry(func() bool {
		if in.Emu.AddNode(n.Name) != nil {
			return false
		}
		in.Logf(n.Name, "is added to the cluster")
		n.Revive()
		return true
	})
}

// deleteFromCluster is "pvecm delnode". It waits until this node is off and all others are members. The administrator
// sees that first, and then types the command.
func (in *Injector) deleteFromCluster(n *cluster.Node) {
	const typing = 20 // seconds
	shownOffline := 0
	n.StaysOff = true
	in.retry(func() bool {
		member := in.Quorate()
		if n.Power || member == nil || slices.Contains(member.Emu.Online(), n.Name) {
			shownOffline = 0
			return false
		}
		shownOffline++
		if shownOffline <= typing || in.Emu.DeleteNode(n.Name) != nil {
			return false
		}
		in.Logf(n.Name, "is deleted from the cluster")
		return true
	})
}
