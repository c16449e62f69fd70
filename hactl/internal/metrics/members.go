package metrics

import (
	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/risks"
)

// The reports about the etcd members. On Proxmox VE there are none.

var memberMetrics = []metric{
	{"member_up", Gauge, "id", quorum, "On etcd, 1 if the member of an online node or of a witness votes.", func(r *Reading, out *samples) {
		for _, m := range r.Cluster.Corosync.StoreMembers() {
			if m.State != "" {
				out.flag(!m.Failed(), nodeID(m.Name))
			}
		}
	}},
	{"member_disk_low", Gauge, "id", quorum, "On etcd, 1 if the disk of a member is full or nearly full.", func(r *Reading, out *samples) {
		for _, m := range r.Cluster.Corosync.StoreMembers() {
			if m.Disk != "" {
				out.flag(m.LacksSpace(), nodeID(m.Name))
			}
		}
	}},
}

func (c *Monitor) acceptsForMember(check string, m hacfg.StoreMember) bool {
	if m.Witness {
		return c.accepts(check, risks.NoSubject)
	}
	return c.accepts(check, m.Name)
}

func (c *Monitor) acceptedMemberRisks(out *samples) {
	for _, m := range c.Corosync.StoreMembers() {
		for _, check := range []string{risks.MemberDown, risks.MemberDisk} {
			if c.acceptsForMember(check, m) {
				out.add(1, check, nodeID(m.Name))
			}
		}
	}
}
