package hacfg

// StoreMember is the condition of the etcd member on one machine, from a block "store.member". It is only
// for reports: neither fencing nor the membership depends on it.
type StoreMember struct {
	Name    string // of the node or the witness
	Witness bool
	State   MemberState
	Disk    DiskState
}

// MemberState says whether an etcd member works. It is empty if that is not known.
type MemberState string

// The states of a member.
const (
	MemberUp      MemberState = "up"
	MemberDown    MemberState = "down"    // its machine is online through the other members
	MemberOffline MemberState = "offline" // its machine is an offline witness
)

// DiskState says how much space is left for the database of a member. It is empty if that is not known.
type DiskState string

// The states of a disk.
const (
	DiskOK   DiskState = "ok"
	DiskLow  DiskState = "nearly full"
	DiskFull DiskState = "full"
)

// Failed reports whether the member is known not to vote.
func (m StoreMember) Failed() bool { return m.State == MemberDown || m.State == MemberOffline }

// LacksSpace reports whether the disk is full or nearly full.
func (m StoreMember) LacksSpace() bool { return m.Disk == DiskLow || m.Disk == DiskFull }

func (m *StoreMember) set(key, value string) {
	switch key {
	case "name":
		m.Name = value
	case "witness":
		m.Witness = value == "true"
	case "state":
		m.State = MemberState(value)
	case "disk":
		m.Disk = DiskState(value)
	}
}

// StoreMembers returns the etcd members whose condition is known. It is empty on Proxmox VE.
func (c Corosync) StoreMembers() []StoreMember { return c.members }

// NotVoting returns the machines that are online, but have no vote because their etcd member is down.
func (c Corosync) NotVoting(online func(node string) bool) (machines []string) {
	for _, m := range c.members {
		if m.State == MemberDown && (m.Witness || online(m.Name)) {
			machines = append(machines, m.Name)
		}
	}
	return machines
}

// EffectiveQuorum is [Corosync.Quorum] without the votes of [Corosync.NotVoting].
func (c Corosync) EffectiveQuorum(online func(node string) bool, nodes []string) (votes, needed int) {
	votes, needed = c.Quorum(online, nodes)
	return votes - len(c.NotVoting(online)), needed
}
