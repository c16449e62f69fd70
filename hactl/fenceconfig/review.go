package fenceconfig

import (
	"fmt"
	"slices"

	"pveha/crm/fenceagent"
	"pveha/internal/platform"
)

// review refuses a change of a part that makes any connection unusable, or adds an evident mistake. What was wrong
// before is tolerated, so that a file can be repaired step by step.
func (d *Draft) review(name string) error {
	p, err := d.one(name)
	if err != nil {
		return err
	}
	meta, err := d.cluster.Describe(p.Agent)
	if err != nil {
		return err
	}
	problems := incomplete(p, meta)
	var known []fenceagent.Mistake
	if old, err := d.before.one(name); err == nil {
		known = meta.Mistakes(old.FencePart, d.cluster.Hosts)
		for field := range incomplete(old, meta) {
			delete(problems, field)
		}
	}
	for _, mistake := range meta.Mistakes(p.FencePart, d.cluster.Hosts) {
		if !slices.Contains(known, mistake) {
			problems[fieldOfMistake(p, meta, mistake)] = mistake.Text
		}
	}
	if len(problems) > 0 {
		return problems
	}
	return d.newFault(p, meta)
}

// fieldOfMistake returns the field of the device, unless the connection sets the parameter itself.
func fieldOfMistake(p part, meta *fenceagent.Metadata, mistake fenceagent.Mistake) string {
	own := valuesOf(meta, p.Nodes[mistake.Node])
	if _, isOwn := own[meta.Parameter(mistake.Parameter)]; isOwn {
		return Field(mistake.Parameter, mistake.Node)
	}
	return mistake.Parameter
}

// incomplete returns the parameters that the connections of a part lack, or that have no effect there.
func incomplete(p part, meta *fenceagent.Metadata) Problems {
	problems := Problems{}
	shared := valuesOf(meta, p.Args)
	for node, own := range p.Nodes {
		for _, name := range meta.Needed(slices.Concat(p.Args, own)) {
			field := name
			if meta.Parameter(name) == meta.Selector() {
				field = Field(name, node)
			}
			problems[field] = p.Agent + " needs this parameter"
		}
		values := valuesOf(meta, own)
		for parameter := range values {
			script := meta.Script(parameter)
			if script != nil && shared[script] != "" && values[script] == "" {
				problems[Field(parameter.Name, node)] = fmt.Sprintf("the device's '%s' would override it: set it again for the node, or remove one of them", script.Name)
			}
		}
	}
	return problems
}

// newFault returns an error for a connection that the master would have used, or that is new, and that it would not use
// after the change. A fault in a line of the changed part is preferred.
func (d *Draft) newFault(p part, meta *fenceagent.Metadata) error {
	before := fenceagent.Check(d.before.fence, d.cluster.Describe)
	var elsewhere error
	problems := Problems{}
	for _, fault := range fenceagent.Check(d.fence, d.cluster.Describe).Faults {
		for _, node := range fault.Nodes {
			switch {
			case before.Fault(fault.Device, node) != nil:
			case fault.Line == p.Line(node) && meta.Selector() != nil:
				problems[Field(meta.Selector().Name, node)] = fault.Err.Error()
			default:
				elsewhere = fmt.Errorf("device '%s' would be unusable for node '%s': %w", fault.Device, node, fault.Err)
			}
		}
	}
	if len(problems) > 0 {
		return problems
	}
	return elsewhere
}

// warnOfPowerSupplies warns of each node that a device would switch off by fewer parts than it has, or than it has had.
func (d *Draft) warnOfPowerSupplies(device string) {
	parts, _ := d.named(device) // none if it was removed
	former, _ := d.before.named(device)
	for _, node := range d.cluster.Nodes {
		connected := countConnected(parts, node)
		if connected > 0 && connected < max(len(parts), countConnected(former, node)) {
			d.warn(platform.Sprintf("device '%s' switches node '%s' by only %d of its parts: if the node has another power supply, it keeps running,"+
				" and its {guests} can run twice", device, node, connected))
		}
	}
}

func countConnected(parts []part, node string) (count int) {
	for _, p := range parts {
		if _, connected := p.Nodes[node]; connected {
			count++
		}
	}
	return count
}

// HasUsableDevice reports whether the master could use a device for any node of the cluster.
func (f *File) HasUsableDevice(cluster Cluster) bool {
	usable := fenceagent.Check(f.fence, cluster.Describe).Usable
	hasDevice := func(node string) bool { return usable.CountDevices(node) > 0 }
	return len(f.Broken) == 0 && slices.ContainsFunc(cluster.Nodes, hasDevice)
}
