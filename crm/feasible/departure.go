package feasible

import (
	"slices"

	"pveha/internal/guestconf"
	"pveha/internal/ha"
)

// LocalDisks describes the disks that a move has to take along.
type LocalDisks struct {
	// Any means that there is such a disk. A live migration then needs the option with-local-disks, even if the
	// disk is replicated.
	Any bool
	// Copied has the storages of those disks that no job replicates to the target, sorted.
	Copied []string
}

// LocalDisks returns the disks of a guest that are known not to be shared.
func (c *Cluster) LocalDisks(q Question) (disks LocalDisks) {
	k := c.check(q)
	job := k.jobToTarget()
	hasReplica := job != nil && job.runs()
	for _, v := range k.volumes() {
		s := k.storage(v.Storage)
		if !v.isDisk() || s == nil || s.shared() != No {
			continue
		}
		disks.Any = true
		if replicated := hasReplica && s.Kind == "zfspool" && k.replicates(v); !replicated {
			disks.Copied = append(disks.Copied, v.Storage)
		}
	}
	slices.Sort(disks.Copied)
	disks.Copied = slices.Compact(disks.Copied)
	return disks
}

// StartsAtBoot reports whether a guest has the setting onboot. Proxmox VE ignores it for templates and for guests in HA.
func (c *Cluster) StartsAtBoot(sid ha.SID, node string) bool {
	settings := c.config(sid, node).current
	return guestconf.IsTrue(settings["onboot"]) && !guestconf.IsTrue(settings["template"])
}
