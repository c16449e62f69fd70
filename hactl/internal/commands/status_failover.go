package commands

import (
	"cmp"
	"context"
	"slices"

	"pveha/crm/placement"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
)

// FailoverReport describes the failovers of the last hour.
type FailoverReport struct {
	Nodes           []FencedNode `json:"nodes" doc:"The nodes that were fenced, the latest first."`
	QuorumDependsOn []string     `json:"quorum_depends_on" doc:"The online nodes whose loss would now end the quorum. This counts only votes; doctor predicts the rest."`
}

// FencedNode is a node that was fenced recently.
type FencedNode struct {
	Node   string `json:"node" doc:"Name of the node."`
	Time   int64  `json:"time" doc:"When it was last fenced, in seconds since 1970."`
	Online bool   `json:"online" doc:"Whether it is back."`
}

// newFailoverReport returns nil unless a node was fenced recently. It runs no simulation, because the web interface
// asks for the status every few seconds.
func newFailoverReport(ctx context.Context, q *cli.Query, s *snapshot.Snapshot) *FailoverReport {
	var nodes []FencedNode
	for node, fenced := range s.Manager.Fenced {
		if placement.FencingsMatter(fenced, s.Epoch()) {
			nodes = append(nodes, FencedNode{Node: node, Time: int64(slices.Max(fenced.Times)), Online: s.Online[node]})
		}
	}
	if nodes == nil || !s.Quorate {
		return nil
	}
	slices.SortFunc(nodes, func(a, b FencedNode) int { return cmp.Or(cmp.Compare(b.Time, a.Time), cmp.Compare(a.Node, b.Node)) })
	isQDeviceSilent := s.Corosync.QDevice && q.Machine != nil && q.Machine(ctx).QDeviceSilent()
	return &FailoverReport{Nodes: nodes, QuorumDependsOn: doctor.QuorumDependsOn(s, isQDeviceSilent)}
}
