package fenceagent

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
)

// Review determines which devices of fence.cfg may be used. The CRM and all commands rely on the
// same review.
type Review struct {
	// Usable is the configuration without the connections between a node and a device that Faults
	// rules out.
	Usable *hacfg.Fence
	Faults []Fault // by line
}

// Fault makes a device unusable for some nodes.
type Fault struct {
	Line   int
	Device string
	Nodes  []string
	Err    error // never contains a value, which could be a password
}

// Describer returns the metadata of an agent. If it returns nil without an error, the agent's
// devices are not checked themselves, but other devices are still checked for conflicts with them.
type Describer func(agent string) (*Metadata, error)

// connection is a "connect" line of fence.cfg.
type connection struct {
	device, node string
	part         *hacfg.FencePart
	target       target
	judged       bool // its agent is known, and its arguments are understood
}

// Check reviews the devices of a file from [hacfg.ParseFenceStrictly], which may be nil.
func Check(f *hacfg.Fence, describe Describer) (r Review) {
	if f == nil {
		return r
	}
	var connections []connection
	for name, device := range f.Devices {
		for _, part := range device.Parts {
			connections = append(connections, r.checkPart(name, part, describe)...)
		}
	}
	slices.SortFunc(connections, func(a, b connection) int { return a.part.Line(a.node) - b.part.Line(b.node) })
	for _, c := range connections {
		if err := c.shared(connections); c.judged && err != nil {
			r.Faults = append(r.Faults, Fault{c.part.Line(c.node), c.device, []string{c.node}, err})
		}
	}
	slices.SortStableFunc(r.Faults, func(a, b Fault) int { return a.Line - b.Line })
	r.Usable = f.Without(func(device, node string) bool { return r.Fault(device, node) != nil })
	return r
}

// Fault returns the first reason why a device is unusable for a node, or nil.
func (r *Review) Fault(device, node string) *Fault {
	for i, f := range r.Faults {
		if f.Device == device && slices.Contains(f.Nodes, node) {
			return &r.Faults[i]
		}
	}
	return nil
}

// checkPart adds the faults that a part has by itself, and returns its connections.
func (r *Review) checkPart(device string, part *hacfg.FencePart, describe Describer) (connections []connection) {
	nodes := slices.Sorted(maps.Keys(part.Nodes))
	meta, err := describe(part.Agent)
	known := meta != nil
	// add records faults of one node's connection or, if node is "", of the whole part.
	add := func(node string, errs ...error) {
		affected := nodes
		if node != "" {
			affected = []string{node}
		}
		for _, err := range errs {
			if err != nil && known {
				r.Faults = append(r.Faults, Fault{part.Line(node), device, affected, err})
			}
		}
	}
	if !known {
		meta = commonMetadata(part.Agent)
	}
	if err != nil {
		r.Faults = append(r.Faults, Fault{part.Line(""), device, nodes, err})
	}
	_, common := meta.options(part.Args)
	add("", meta.useless())
	add("", common...)
	for _, node := range nodes {
		args := slices.Concat(part.Args, part.Nodes[node])
		_, own := meta.options(part.Nodes[node])
		options, _ := meta.options(args)
		add(node, own...)
		understood := len(common)+len(own) == 0
		if understood {
			add(node, meta.misleading(options))
			for _, name := range meta.Missing(args) {
				if name == "ip" || name == "plug" { // other "required" parameters may be optional in practice
					add(node, fmt.Errorf("%s needs the parameter '%s'", part.Agent, name))
				}
			}
		}
		connections = append(connections, connection{device, node, part, meta.target(options), known && understood})
	}
	return connections
}

// shared returns an error if another node, or another part for this node, has the same target. Both
// lines are rejected, because it is impossible to tell which one is wrong.
func (c connection) shared(all []connection) error {
	for _, other := range all {
		switch line := other.part.Line(other.node); {
		case !c.target.overlaps(other.target):
		case other.node != c.node:
			return fmt.Errorf("'%s' has the same BMC or outlet as '%s' in line %d, so the wrong node could be switched off", c.node, other.node, line)
		case other.device == c.device && other.part != c.part && other.part.Agent == c.part.Agent && !c.byStorage():
			return fmt.Errorf("'%s' has the same BMC or outlet in line %d, so a second power supply would stay on", c.node, line)
		}
	}
	return nil
}

// byStorage reports whether the target has no network address, as with storage-based fencing. Two
// parts with the same target may then still use different disks.
func (c connection) byStorage() bool { return c.target.host == c.part.Agent }

// refuses returns an error unless a command is one of those that are usable for a node.
func (r *Review) refuses(f *hacfg.Fence, node string, command hacfg.FenceCommand) error {
	err := errors.New("fence.cfg has changed")
	if f == nil {
		return err
	}
	for _, level := range f.Levels(node) {
		if !slices.ContainsFunc(level.Commands, func(c hacfg.FenceCommand) bool {
			return c.Agent == command.Agent && slices.Equal(c.Args, command.Args)
		}) {
			continue
		}
		fault := r.Fault(level.Device, node)
		if fault == nil {
			return nil
		}
		err = fault.Err
	}
	return err
}
