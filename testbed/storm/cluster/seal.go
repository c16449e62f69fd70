package cluster

import (
	"fmt"
	"strconv"
	"time"

	"pveha/internal/ha"
	"pveha/node/barrier/seal"
	"pveha/testbed/storm/scenario"
)

// This file is pve-ha-seal.service. Only the native LRM wants that unit, so it does not run in a boot with the Perl
// stack or without daemons.

// BootID returns the ID of the current boot, or of the last one.
func (n *Node) BootID() string { return fmt.Sprintf("%08x", n.Boots) }

// IsOfThisBoot reports whether the LRM of the node has written a status since its last boot.
func (n *Node) IsOfThisBoot(status *ha.LRMStatus) bool { return status.Boot == n.BootID() }

func (n *Node) sealHost() seal.Host {
	return seal.Host{Boot: n.BootID(), Now: ha.Instant(n.Clocks.Up() / time.Second), Ring: strconv.Itoa(n.local.ring)}
}

// openSeal is called just before corosync starts in a boot. corosync then stores a new ring ID (exec/totemsrp.c).
func (n *Node) openSeal() {
	lrmStarts := n.Cluster.Loop.Now() >= n.Units.stoppedUntil[NameLRM]
	if lrmStarts && n.Units.installed[NameLRM] != scenario.Perl {
		n.local.handedOverIn = n.Boots
		if _, err := seal.Open(n.local, n.sealHost()); err != nil {
			n.logf("seal", "%v", err)
		}
	}
	n.local.ring++
}

// closeSeal is called at the end of a clean shutdown. The unit is active if it was started in this boot, or with a
// native LRM that has left a handover.
func (n *Node) closeSeal() {
	if n.local.handedOverIn != n.Boots {
		return
	}
	if _, err := seal.Close(n.local, n.sealHost()); err != nil {
		n.logf("seal", "%v", err)
	}
}
