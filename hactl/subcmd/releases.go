package subcmd

import (
	"context"
	"errors"

	"pveha/internal/release"
)

// Releases returns the releases of the nodes, as far as they are known.
func (q *Query) Releases(ctx context.Context) (release.Cluster, error) {
	nodes, err := q.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	known := release.Cluster{}
	for _, node := range nodes {
		known[node] = q.ReleaseOf(ctx, node)
	}
	return known, nil
}

// ReleaseOf returns the release of a node, as far as it is known.
func (q *Query) ReleaseOf(ctx context.Context, node string) release.Node {
	info, _ := q.Cluster.KV(ctx, node, "version-info")
	lrm, err := q.Quietly().LRMStatus(ctx, node)
	if err != nil {
		return release.Of(info, "")
	}
	return release.Of(info, lrm.Daemons())
}

// RequireFeature fails if a node of the cluster is too old for a feature. Such a
// node would drop the setting, or do the opposite.
func (q *Query) RequireFeature(ctx context.Context, f release.Feature) error {
	nodes, err := q.Releases(ctx)
	if err != nil {
		return err
	}
	if len(nodes.Lack(f)) == 0 {
		return nil
	}
	return errors.New(nodes.Warning(f))
}
