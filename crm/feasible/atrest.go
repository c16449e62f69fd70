package feasible

import (
	"pveha/internal/ha"
	"pveha/internal/platform"
)

var guestRow = rowKind{[2]string{"pve-vm-9.0/", "pve2.3-vm/"}, 4}

// guestStatus is the column of a guest's line with "stopped", "running" or another state of QEMU.
const guestStatus = 2

// WhyMayRun returns "" if a guest is known to be stopped with no task working on it, and otherwise the
// reason to suspect a guest. It requires a recent pvestatd report that is newer than since, and an unlocked
// configuration on the node.
func (c *Cluster) WhyMayRun(sid ha.SID, node string, since ha.Epoch) string {
	if sid.Guestless() {
		return c.whyMayRunByLRM(sid, node, since)
	}
	row, sent := c.row(guestRow, sid.Name())
	if sent <= since || !c.isRecent(sent) {
		return platform.Text("pvestatd has not reported that its {guest} is stopped")
	}
	if row[guestStatus] != "stopped" {
		return platform.Sprintf("pvestatd reports its {guest} as %.40q", row[guestStatus])
	}
	switch g := c.config(sid, node); {
	case g.err != nil:
		return platform.Sprintf("the configuration of its {guest} cannot be read: %v", g.err)
	case g.current["lock"] != "":
		return platform.Sprintf("its {guest} is locked (%.40s)", g.current["lock"])
	}
	return ""
}
