package snapshot

import (
	"context"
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

// readStoreFaults sets StoreFaults and StoreFaultsErr. It needs Now, Corosync and the statuses.
func (s *Snapshot) readStoreFaults(ctx context.Context, source Source) {
	surveyor, isKnown := source.(ConditionSource)
	if !isKnown {
		return
	}
	conditions, members, err := surveyor.StoreConditions(ctx)
	maps.DeleteFunc(conditions, func(node string, c hang.Condition) bool {
		return c == hang.Detached && !s.HasOldStatus(node) // its pmxcfs may just be starting or stopping
	})
	s.StoreFaults = hang.Describe(conditions, members, s.Corosync)
	s.StoreFaultsErr = err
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
