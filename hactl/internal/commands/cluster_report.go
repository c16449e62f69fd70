package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// newClusterReport describes the shutdown of the cluster or its start, or returns nil.
func newClusterReport(ctx context.Context, q *cli.Query, s *snapshot.Snapshot) *ClusterReport {
	c := s.Manager.Cluster()
	if c == nil {
		return nil
	}
	return &ClusterReport{
		Phase: c.Phase, StartAtBoot: c.AtBoot, WaitingFor: c.Awaits,
		Since: int64(c.Since), By: shutdownUser(ctx, q, c), MaySwitchOff: isShutDown(s),
	}
}

// isShutDown reports whether a shutdown of the cluster is complete, so that the loss of the quorum resets no node.
func isShutDown(s *snapshot.Snapshot) bool {
	c := s.Manager.Cluster()
	if c == nil || c.Phase != ha.ClusterOff {
		return false
	}
	return !slices.ContainsFunc(s.ManagedNodes(), func(node string) bool {
		isUp := s.Online[node] || node == s.Node
		return isUp && (s.LRMDamaged(node) || isWatchdogOpen(s, node))
	})
}

// noteShutdownUser stores who has asked for a shutdown, which its deadline identifies. The command itself cannot name the
// user, because an older master would not understand it.
func noteShutdownUser(ctx context.Context, e *cli.Edit, command ha.Command) {
	line := fmt.Appendf(nil, "%d %s\n", command.Deadline, e.User())
	_ = e.Editor.Write(ctx, store.ShutdownUserFile, line) // the shutdown works without it
}

// shutdownUser returns who has asked for this shutdown, or "" if that is not known.
func shutdownUser(ctx context.Context, q *cli.Query, c *ha.Cluster) string {
	line, err := q.Read(ctx, store.ShutdownUserFile)
	user, isThisShutdown := strings.CutPrefix(string(line), fmt.Sprintf("%d ", c.Deadline))
	if err != nil || !isThisShutdown {
		return ""
	}
	return strings.TrimSpace(user)
}
