package cli

import (
	"context"

	"pveha/hactl/snapshot"
)

// ReadNames adds the names of the guests to a snapshot, if the cluster has any.
func (q *Query) ReadNames(ctx context.Context, s *snapshot.Snapshot) {
	if q.Properties != nil {
		s.ReadNames(ctx, q.Properties)
	}
}
