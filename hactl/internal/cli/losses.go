package cli

import (
	"context"

	"pveha/hactl/ceph"
	"pveha/hactl/drain"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
)

// Ceph is the Ceph cluster whose daemons run on the nodes. [ceph.Client] implements it.
type Ceph interface {
	drain.Ceph
	Losses(ctx context.Context, storages map[string]ceph.Storage, losses [][]string) []map[string]ceph.Impact
}

// LossPredictor is [Query.PredictorOf] for a command that says whether the loss of a node would be survived. Each call
// of its Each or Fail may wait some seconds for Ceph.
func (q *Query) LossPredictor(ctx context.Context, s *snapshot.Snapshot) (Predictor, error) {
	predictor, err := q.PredictorOf(ctx, s)
	model, isModel := predictor.(*whatif.Model)
	if !isModel || q.Ceph == nil {
		return predictor, err
	}
	judge := func(storages map[string]ceph.Storage, losses [][]string) []map[string]ceph.Impact {
		return q.Ceph.Losses(ctx, storages, losses)
	}
	return model.WithRedundancy(judge), nil
}
