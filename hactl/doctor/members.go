package doctor

import "pveha/cfgparse/hacfg"

// The checks of the etcd members. A witness is no node, so a finding about one has no subject.

func failedMembers(x *exam) {
	for _, m := range x.fencing.Corosync.StoreMembers() {
		if m.State == hacfg.MemberOffline {
			x.say("the witness %s is offline, so the cluster lacks its vote", m.Name).do("Start that machine, or see 'systemctl status pve-ha-node' on it")
		} else if m.Failed() {
			x.say("the etcd member on %s is down, so the cluster lacks its vote", m.Name).onMember(m)
		}
	}
}

func memberDisks(x *exam) {
	for _, m := range x.fencing.Corosync.StoreMembers() {
		if m.LacksSpace() {
			x.say("the disk of the etcd member on %s is %s: a member that cannot write stops voting", m.Name, m.Disk).onMember(m)
		}
	}
}

func (f *Finding) onMember(m hacfg.StoreMember) {
	if !m.Witness {
		f.on(m.Name)
	}
}
