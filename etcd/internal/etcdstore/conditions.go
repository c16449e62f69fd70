package etcdstore

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
)

// A machine stays online through the other members while its own is down, so its heartbeat says nothing
// about its vote. The attendant therefore publishes the condition of its member under these keys.
const (
	memberStateKey = "member-state"
	memberDiskKey  = "member-disk"
)

// ReportMember sets the condition of the local member, which the next heartbeat publishes.
func (a *Attendant) ReportMember(state hacfg.MemberState, disk hacfg.DiskState) {
	a.s.mu.Lock()
	defer a.s.mu.Unlock()
	values := decodePublished([]byte(a.published))
	values[memberStateKey] = string(state)
	values[memberDiskKey] = string(disk)
	encoded, _ := json.Marshal(values) // cannot fail for strings
	a.published = string(encoded)
}

func decodePublished(encoded []byte) map[string]string {
	var values map[string]string
	if json.Unmarshal(encoded, &values) != nil || values == nil {
		return map[string]string{}
	}
	return values
}

// UsesPreferredMember reports whether the store is connected to its first endpoint. In the attendant this
// shows that the local member works, because a failed heartbeat ends the connection.
func (s *Store) UsesPreferredMember() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.session != nil && s.session.preferred
}

// StoreMembers returns the conditions of the members from the replica, which may be stale.
func (s *Store) StoreMembers() []hacfg.StoreMember {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replica.storeMembers()
}

// storeMembers lists the online machines that have reported, and the offline witnesses. Nodes come first,
// sorted by name.
func (r *replica) storeMembers() (members []hacfg.StoreMember) {
	online := onlineNodes(r.keys[onlineKey])
	for _, keys := range []string{nodeKeys, witnessKeys} {
		for _, name := range slices.Sorted(maps.Keys(r.records(keys))) {
			m := hacfg.StoreMember{Name: name, Witness: keys == witnessKeys}
			if online[name] {
				values := decodePublished(r.keys[publishedKeys+name].value)
				m.State = hacfg.MemberState(values[memberStateKey])
				m.Disk = hacfg.DiskState(values[memberDiskKey])
			} else if m.Witness {
				m.State = hacfg.MemberOffline
			}
			if m.State != "" || m.Disk != "" {
				members = append(members, m)
			}
		}
	}
	return members
}

// describeMembers returns the blocks "member" of the synthetic corosync.conf.
func (r *replica) describeMembers() string {
	var blocks strings.Builder
	for _, m := range r.storeMembers() {
		fmt.Fprintf(&blocks, "  member {\n    name: %s\n    witness: %t\n    state: %s\n    disk: %s\n  }\n", m.Name, m.Witness, m.State, m.Disk)
	}
	return blocks.String()
}
