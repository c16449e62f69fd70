package snapshot

import (
	"context"
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/hang"
)

// Take is [Read] for "status" and the commands like it. It prints the warnings of the Perl command, and fails at the
// first file that this command could not do without. A status file that cannot be parsed is only listed in Damaged.
func Take(ctx context.Context, files Files, node string, now func() time.Time) (*Snapshot, error) {
	s := Read(ctx, files.Source, node, now)
	if f := s.StoreFault(node); f.Condition == hang.Hung && s.TimedOut() {
		return nil, hungError{f}
	}
	if s.LacksMembers() {
		return nil, s.MembersErr
	}
	if s.QuorumErr != nil {
		return nil, cannot("ask for quorum", s.QuorumErr)
	}
	if s.ManagerDamaged() {
		if s.MembersErr != nil {
			return nil, s.MembersErr
		}
		s.Manager.NodeStatus = map[string]ha.NodeState{}
		for node := range s.Online {
			s.Manager.NodeStatus[node] = "" // ha.NodeUnknown would say that it is lost
		}
	}
	needed := []string{store.ManagerStatusFile, store.ResourcesFile, GuestList, store.RulesFile}
	if s.HasMaster() {
		needed = append(needed, store.DatacenterFile, store.CorosyncFile)
	}
	for _, name := range needed {
		if err := s.ReadErr(name); err != nil {
			return nil, err
		}
		if name == store.ResourcesFile || name == store.DatacenterFile {
			files.warn(name, s.Problems[name])
		}
	}
	for _, node := range slices.Sorted(maps.Keys(s.Manager.NodeStatus)) {
		name := store.LRMStatusFile(node)
		if err := s.ReadErr(name); err != nil {
			return nil, err
		}
		if s.Contents[name] == nil {
			files.warnOfMissing(name)
		}
	}
	return s, nil
}
