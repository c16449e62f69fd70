package commands

import (
	"context"
	"maps"
	"slices"

	"pveha/hactl/internal/cli"
	"pveha/hactl/outlook"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// modelOf returns the model of a cluster for a report that can do without it, or nil.
func modelOf(ctx context.Context, q *cli.Query, s *snapshot.Snapshot) *whatif.Model {
	predictor, _ := q.Quietly().PredictorOf(ctx, s) // doctor reports the error
	model, _ := predictor.(*whatif.Model)
	return model
}

// lossesOf returns the lost nodes, and what will happen to their services.
func lossesOf(ctx context.Context, q *cli.Query, s *snapshot.Snapshot) []outlook.Loss {
	ctx, closeModel := context.WithCancel(ctx) // a watch calls this again and again
	defer closeModel()
	return outlook.Losses(s, func() *whatif.Model { return modelOf(ctx, q, s) })
}

// hasGoDaemons reports whether the master or any LRM is known to be of pve-ha-go.
func hasGoDaemons(s *snapshot.Snapshot) bool {
	isGoNode := func(node string) bool { return s.Stack(node) == snapshot.GoStack }
	return s.Manager.TracksProtection() || slices.ContainsFunc(slices.Collect(maps.Keys(s.LRMs)), isGoNode)
}

// isForeseen reports whether the outlook for a service goes beyond its current delay.
func isForeseen(losses []outlook.Loss, sid ha.SID) bool {
	loss := outlook.Of(losses, sid)
	return loss != nil && loss.Outcomes[0].Result != outlook.Unknown
}

// lossLines returns the lines of "status" about lost nodes.
func lossLines(s *snapshot.Snapshot, losses []outlook.Loss) (lines []statusLine) {
	for _, loss := range losses {
		lines = append(lines, statusLine{"lost", loss.Headline()})
		for _, outcome := range loss.Outcomes {
			lines = append(lines, statusLine{"outlook", outcome.Sentence(s.Now.Location())}, statusLine{"remedy", outcome.Remedy})
		}
	}
	return lines
}
