package hactl

import (
	"context"
	"errors"
	"fmt"

	"pveha/cfgparse/hacfg"
	"pveha/internal/release"
)

// releases returns the releases of the nodes, as far as they are known.
func (q *Query) releases(ctx context.Context) (release.Cluster, error) {
	nodes, err := q.Cluster.Nodes(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list the nodes: %w", err)
	}
	known := release.Cluster{}
	for _, node := range nodes {
		known[node] = q.releaseOf(ctx, node)
	}
	return known, nil
}

// releaseOf returns the release of a node, as far as it is known.
func (q *Query) releaseOf(ctx context.Context, node string) release.Node {
	info, _ := q.Cluster.Published(ctx, node, "version-info")
	lrm, err := q.quietly().lrmStatus(ctx, node)
	if err != nil {
		return release.Of(info, "")
	}
	return release.Of(info, lrm.Daemons())
}

// requireFeature fails if a node of the cluster is too old for a feature. Such a
// node would drop the setting, or do the opposite.
func (q *Query) requireFeature(ctx context.Context, f release.Feature) error {
	nodes, err := q.releases(ctx)
	if err != nil {
		return err
	}
	if len(nodes.Lack(f)) == 0 {
		return nil
	}
	return errors.New(nodes.Warning(f))
}

// requireRuleKept refuses settings of a rule that an old node would drop.
func (q *Query) requireRuleKept(ctx context.Context, p params) error {
	if p.Get("type") != string(hacfg.NodeAffinity) || !p.Has("affinity") {
		return nil
	}
	return q.requireFeature(ctx, release.Avoidance)
}

// requireResourceKept refuses settings of a resource that an old node would drop.
func (q *Query) requireResourceKept(ctx context.Context, p params) error {
	if !p.Has("auto-rebalance") {
		return nil
	}
	return q.requireFeature(ctx, release.Exemption)
}
