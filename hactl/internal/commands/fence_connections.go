package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/crm/fencecheck"
	"pveha/hactl/fencedrill"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/inert"
)

// ConnectionReport is one device of one node in a [FenceStatusReport].
type ConnectionReport struct {
	fencecheck.Connection
	Drill fencedrill.Method `json:"drill,omitempty"`
}

// connections adds what only the agents can tell to the recorded state of a node's devices.
func (r deviceReview) connections(ctx context.Context, q *cli.Query, s *snapshot.Snapshot, node string) (all []ConnectionReport) {
	describe := func(agent string) (*fenceagent.Metadata, error) { return q.Agents.Describe(ctx, agent) }
	for _, level := range r.all.Levels(node) {
		c := ConnectionReport{Connection: s.FenceDevices.Connection(node, level)}
		if fault := r.Fault(level.Device, node); fault == nil {
			c.Drill = fencedrill.MethodFor(level, describe)
		} else if c.Condition != fencecheck.Suspended {
			c.Condition = fencecheck.Unusable
			c.Reason = fault.Err.Error()
		}
		all = append(all, c)
	}
	return all
}

// connectionLines returns a line for each connection. The unusable ones have a section of their own.
func connectionLines(s *snapshot.Snapshot, all []ConnectionReport) (lines []string) {
	for _, c := range all {
		var state string
		switch c.Condition {
		case fencecheck.Unusable:
			continue
		case fencecheck.Working:
			state = "answered on " + s.Time(c.Checked)
		case fencecheck.Unchecked:
			state = "not checked"
		case fencecheck.Suspended:
			state = "SUSPENDED (" + c.Reason + ")"
		case fencecheck.Failing:
			state = "FAILING" + c.FailingFrom() + " (" + c.Reason + ")"
		}
		wiring := "wiring not proven"
		if c.Proven != 0 {
			wiring = "wiring proven on " + s.Time(c.Proven)
		}
		lines = append(lines, inert.Line(fmt.Sprintf("%s of %s: %s; %s", c.Device, c.Node, state, wiring)))
	}
	return lines
}

// deviceNames returns the devices of a node by priority, each with its parts.
func deviceNames(c fence.Config, node string) (names []string) {
	for _, level := range c.Levels(node) {
		var parts []string
		for _, command := range level.Commands {
			parts = append(parts, partName(level, command))
		}
		names = append(names, strings.Join(parts, " + "))
	}
	return names
}

// mastersWithFailures returns the nodes from which some device does not work.
func mastersWithFailures(s *snapshot.Snapshot) (nodes []string) {
	for _, c := range s.FenceDevices.Connections() {
		nodes = append(nodes, c.FailingOn...)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
