package doctor

import "pveha/cfgparse/hacfg"

// The checks of the etcd members. A witness is no node, so a finding about one has no subject.

func failedMembers(x *checkRun) {
	for _, m := range x.fencing.Corosync.StoreMembers() {
		phrase := "etcd member is " + string(m.State)
		if m.State == hacfg.MemberOffline {
			x.addFinding("the witness %s is offline, so the cluster lacks its vote", m.Name).withPhrase(phrase, m.Name).
				withAdvice("Start that machine, or see 'systemctl status pve-ha-node' on it").onMember(m)
		} else if m.Failed() {
			x.addFinding("the etcd member on %s is down, so the cluster lacks its vote", m.Name).withPhrase(phrase, m.Name).onMember(m)
		}
	}
}

func memberDisks(x *checkRun) {
	for _, m := range x.fencing.Corosync.StoreMembers() {
		if m.LacksSpace() {
			x.addFinding("the disk of the etcd member on %s is %s: a member that cannot write stops voting", m.Name, m.Disk).
				withPhrase("disk of etcd member is "+string(m.Disk), m.Name).onMember(m)
		}
	}
}

func (f *Finding) onMember(m hacfg.StoreMember) {
	if m.Witness {
		f.witness = m.Name
	} else {
		f.onNodes(m.Name)
	}
}
