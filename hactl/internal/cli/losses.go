package cli

import (
	"context"

	"pveha/hactl/snapshot"
)

// LossPredictor is [Query.PredictorOf] for a command that says whether the loss of a node would be survived.
func (q *Query) LossPredictor(ctx context.Context, s *snapshot.Snapshot) (Predictor, error) {
	return q.PredictorOf(ctx, s)
}
