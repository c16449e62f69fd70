package commands

import (
	"context"
	"slices"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/internal/inert"
)

// addPackages lists the packages of some nodes. Nodes with the same packages share a list.
func addPackages(p *cmdline.Page, nodes []record.UpdatedNode) {
	var listed []string
	for _, first := range nodes {
		if len(first.Packages) == 0 || slices.Contains(listed, first.Node) {
			continue
		}
		var names, items []string
		for _, other := range nodes {
			if slices.Equal(other.Packages, first.Packages) {
				names = append(names, other.Node)
			}
		}
		for _, pkg := range first.Packages {
			items = append(items, inert.Line(pkg.String()))
		}
		p.List("Updates of "+strings.Join(names, ", "), items)
		listed = append(listed, names...)
	}
}

// plannedUpdates returns what a plan would install.
func plannedUpdates(plan *drain.Plan) (nodes []record.UpdatedNode) {
	for _, turn := range plan.Nodes {
		nodes = append(nodes, record.UpdatedNode{Node: turn.Node, Packages: turn.Packages})
	}
	return nodes
}

// storedLists is an apt that fetches no package lists.
type storedLists struct{ drain.Apt }

func (s storedLists) Updates(ctx context.Context, node string, _ bool) (drain.Updates, error) {
	return s.Apt.Updates(ctx, node, false)
}
