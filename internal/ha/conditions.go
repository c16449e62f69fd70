package ha

import (
	"cmp"
	"maps"
)

// Conditions is what an LRM has observed of the network links, the storages and the replication jobs of its node.
// Something without an entry is unknown, which is neither a fault nor a confirmation. No safety rule depends on the
// conditions. The fields are sorted by their JSON keys.
type Conditions struct {
	// Disks has the local services whose own disks were tested, because a storage of theirs seems to have failed.
	Disks map[SID]Disk `json:"disks,omitempty"`
	// Files has the files and devices that HA guests need and that each node has for itself. It is indexed by the path or the ID of
	// the volume, as the configuration of the guest has it.
	Files map[string]Condition `json:"files,omitempty"`
	// Links is indexed by the name of a bridge, or by the ID of the unit or address that needs the link. The bridge of
	// a VLAN tag and the network device of a guest have an entry only while they have a fault of their own.
	Links map[string]Condition `json:"links,omitempty"`
	// Replicas is indexed by the VMID of a local guest, and then by the target node of its replication job.
	Replicas map[string]map[string]Replica `json:"replicas,omitempty"`
	// ReplicationFault says why no replication job can run on the node, as a clause.
	ReplicationFault string `json:"replication_fault,omitempty"`
	// Storages is indexed by the ID of a storage, or by the ID of the unit that needs a mounted file system.
	Storages map[string]Condition `json:"storages,omitempty"`
}

// GuestLinkKey returns the key in [Conditions.Links] for a network device of a guest, such as "net0". No bridge can have
// such a name.
func GuestLinkKey(vmid, device string) string { return vmid + "/" + device }

// Condition is the state of one link or storage. The zero value means that it works.
type Condition struct {
	// Fault says what is wrong, as a short clause such as "eno1 has no carrier". It stays the same while the fault
	// does, because every change causes a status write.
	Fault string `json:"fault,omitempty"`
	// Since is the wall-clock time at which the fault was first seen. It is displayed, and tells one fault from the next.
	Since Epoch `json:"since,omitempty"`
}

// Replica is the state of one replication job.
type Replica struct {
	Error    string `json:"error,omitempty"`     // of the last run
	Failures int    `json:"failures,omitempty"`  // the number of consecutive failed runs
	LastSync Epoch  `json:"last_sync,omitempty"` // the start of the last successful run; 0 if there was none
	Running  bool   `json:"running,omitempty"`
}

// Empty reports whether nothing is known.
func (c Conditions) Empty() bool {
	return len(c.Disks)+len(c.Files)+len(c.Links)+len(c.Replicas)+len(c.Storages) == 0 && c.ReplicationFault == ""
}

// HasFault reports whether any link or storage has a fault.
func (c Conditions) HasFault() bool {
	for _, conditions := range []map[string]Condition{c.Links, c.Storages} {
		for _, condition := range conditions {
			if condition.Fault != "" {
				return true
			}
		}
	}
	return false
}

// NewestFault returns when the most recent of the current faults began, or 0 if there is none.
func (c Conditions) NewestFault() (since Epoch) {
	for _, conditions := range []map[string]Condition{c.Links, c.Storages} {
		for _, condition := range conditions {
			since = max(since, condition.Since)
		}
	}
	for _, disk := range c.Disks {
		since = max(since, disk.Since)
	}
	return since
}

// Clone returns a copy that shares nothing with c.
func (c Conditions) Clone() Conditions {
	clone := Conditions{Links: maps.Clone(c.Links), Replicas: maps.Clone(c.Replicas), Storages: maps.Clone(c.Storages)}
	clone.Disks = maps.Clone(c.Disks)
	clone.Files = maps.Clone(c.Files)
	clone.ReplicationFault = c.ReplicationFault
	for guest, replicas := range clone.Replicas {
		clone.Replicas[guest] = maps.Clone(replicas)
	}
	return clone
}

// Merge adds the entries of other to c.
func (c *Conditions) Merge(other Conditions) {
	c.Disks = merged(c.Disks, other.Disks)
	c.Files = merged(c.Files, other.Files)
	c.Links = merged(c.Links, other.Links)
	c.Replicas = merged(c.Replicas, other.Replicas)
	c.ReplicationFault = cmp.Or(other.ReplicationFault, c.ReplicationFault)
	c.Storages = merged(c.Storages, other.Storages)
}

func merged[K comparable, V any](into, from map[K]V) map[K]V {
	if into == nil && len(from) > 0 {
		return maps.Clone(from)
	}
	maps.Copy(into, from)
	return into
}

// normalized replaces empty maps with nil, as writing and reading the status would.
func (c Conditions) normalized() Conditions {
	var normal Conditions
	normal.Merge(c)
	return normal
}
