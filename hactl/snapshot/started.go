package snapshot

import (
	"context"

	"pveha/internal/ha"
)

// StartSource is a [Source] that knows since when the store runs on this node.
type StartSource interface {
	// StoreStarted returns that time by the wall clock, or 0 if it is not known.
	StoreStarted(ctx context.Context) ha.Epoch
}

// readStoreStart sets StoreStarted while a node is offline. It leaves out etcd, whose locks do not depend on that time.
func (s *Snapshot) readStoreStart(ctx context.Context, source Source) {
	starts, isKnown := source.(StartSource)
	if !isKnown || s.Corosync.Agreed() {
		return
	}
	for _, online := range s.Online {
		if !online {
			s.StoreStarted = starts.StoreStarted(ctx)
			return
		}
	}
}
