package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/crm/fencecheck"
	"pveha/hactl/doctor"
	"pveha/hactl/fencedrill"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/inert"
	"pveha/internal/platform"
)

// ConnectionReport is one device of one node in a [FenceStatusReport].
type ConnectionReport struct {
	fencecheck.Connection
	Drill fencedrill.Method `json:"drill,omitempty"`
	// LastResort means that the connection is unproven, and is used only where self-fencing cannot recover the guests.
	LastResort bool `json:"last_resort,omitempty"`
}

// connections adds what only the agents can tell to the recorded state of a node's devices.
func (r deviceReview) connections(ctx context.Context, q *cli.Query, s *snapshot.Snapshot, node string) (all []ConnectionReport) {
	describe := func(agent string) (*fenceagent.Metadata, error) { return q.Agents.Describe(ctx, agent) }
	for _, level := range r.all.Levels(node) {
		c := ConnectionReport{Connection: s.FenceDevices.Connection(node, level)}
		if fault := r.Fault(level.Device, node); fault == nil {
			c.Drill = fencedrill.MethodFor(level, describe)
			c.LastResort = r.all.Mode == hacfg.FencingHardware && c.IsUnproven() && c.Condition != fencecheck.Suspended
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
		lines = append(lines, inert.Line(fmt.Sprintf("%s of %s: %s; %s", c.Device, c.Node, state, wiringText(s, c))))
	}
	return lines
}

func wiringText(s *snapshot.Snapshot, c ConnectionReport) string {
	switch {
	case c.Proven != 0 && c.Seconds != 0:
		return fmt.Sprintf("wiring proven on %s; a power-off takes about %d s", s.Time(c.Proven), c.Seconds)
	case c.Proven != 0:
		return "wiring proven on " + s.Time(c.Proven)
	case c.Trusted != 0:
		return fmt.Sprintf("wiring trusted by %s on %s", c.TrustedBy, s.Time(c.Trusted))
	case c.LastResort:
		return "wiring not proven, so it is only a last resort"
	}
	return "wiring not proven"
}

// wiringNotes says how the evidence for the wiring limits the use of the devices, and the times.
func wiringNotes(mode hacfg.FencingMode, all []ConnectionReport) (notes []string) {
	if !mode.UsesDevices() {
		return nil
	}
	if i := slices.IndexFunc(all, func(c ConnectionReport) bool { return c.LastResort }); i >= 0 {
		advice := doctor.WiringAdvice(all[i].Connection, all[i].Drill != fencedrill.Impossible)
		notes = append(notes, platform.Sprintf("a last resort is used only where self-fencing cannot recover the {guests}. %s", advice))
	}
	if slices.ContainsFunc(all, func(c ConnectionReport) bool { return c.Seconds == 0 && !c.LastResort }) {
		notes = append(notes, platform.Text("the seconds do not include the time that a fence agent takes{, unless a drill has measured it|}"))
	}
	return notes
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
