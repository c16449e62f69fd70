package snapshot

import (
	"context"
	"errors"
	"maps"
	"slices"

	"pveha/internal/store"
	"pveha/node/hang"
)

// ConditionSource is a [Source] that knows on which nodes pmxcfs does not work.
type ConditionSource interface {
	// StoreConditions returns those nodes, and the membership to which that refers. After an error some may be missing.
	StoreConditions(ctx context.Context) (map[string]hang.Condition, store.Members, error)
}

// readStoreFaults sets StoreFaults and StoreFaultsErr. It needs Now, Corosync, the members and the statuses.
func (s *Snapshot) readStoreFaults(ctx context.Context, source Source) {
	conditions := s.memberlessNodes()
	var members store.Members
	if surveyor, isKnown := source.(ConditionSource); isKnown {
		var surveyed map[string]hang.Condition
		surveyed, members, s.StoreFaultsErr = surveyor.StoreConditions(ctx)
		maps.DeleteFunc(surveyed, func(node string, c hang.Condition) bool {
			return c == hang.Detached && !s.HasOldStatus(node) // its pmxcfs may just be starting or stopping
		})
		maps.Copy(conditions, surveyed)
	}
	s.StoreFaults = hang.Describe(conditions, members, s.Corosync)
}

// memberlessNodes returns the nodes whose pmxcfs lists every node as offline. Other nodes report that in their status.
func (s *Snapshot) memberlessNodes() map[string]hang.Condition {
	conditions := map[string]hang.Condition{}
	if s.LacksMembers() {
		conditions[s.Node] = hang.Memberless
	}
	for node, lrm := range s.LRMs {
		if node != s.Node && lrm.Answer.Memberless && s.Online[node] && !s.HasOldStatus(node) {
			conditions[node] = hang.Memberless
		}
	}
	return conditions
}

// LacksMembers reports whether the local pmxcfs lists every node as offline, so that nothing is known of the others.
func (s *Snapshot) LacksMembers() bool {
	_, isMemberless := errors.AsType[memberlessError](s.MembersErr)
	return isMemberless
}

// StoreFault returns what is wrong with the pmxcfs of a node, or the zero value.
func (s *Snapshot) StoreFault(node string) hang.Fault {
	for _, f := range s.StoreFaults {
		if f.Node == node {
			return f
		}
	}
	return hang.Fault{}
}

// HungMembers returns the faults that block all nodes once the membership changes.
func (s *Snapshot) HungMembers() []hang.Fault {
	return slices.DeleteFunc(slices.Clone(s.StoreFaults), func(f hang.Fault) bool { return !f.Condition.Endangers() })
}

// HasOldFiles reports whether a known fault keeps changes from this node. The age of a status then says nothing about
// its daemon.
func (s *Snapshot) HasOldFiles() bool {
	local := s.StoreFault(s.Node).Condition
	isBlockedByMember := local == hang.Blocked && len(s.HungMembers()) > 0
	return local == hang.Hung || local == hang.Detached || isBlockedByMember
}

// hungError is the error of a report on a node whose pmxcfs hangs.
type hungError struct{ fault hang.Fault }

func (e hungError) Error() string { return e.fault.Text + ". " + e.fault.Remedy }
func (hungError) Unwrap() error   { return store.ErrTimeout }

// memberlessError is the error of a report on a node whose pmxcfs lists every node as offline.
type memberlessError struct{ fault hang.Fault }

func (e memberlessError) Error() string { return e.fault.Text + ". " + e.fault.Remedy }
