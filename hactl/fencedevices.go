package hactl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/pmxcfsio"
)

// deviceReview is the configured devices, and which of them can be used with the agents of this node.
type deviceReview struct {
	fenceagent.Review
	all fence.Config
}

// reviewDevices removes the unusable devices from c.
func (q *Query) reviewDevices(ctx context.Context, c *fence.Config) deviceReview {
	describe := func(agent string) (*fenceagent.Metadata, error) { return q.Agents.Describe(ctx, agent) }
	r := deviceReview{fenceagent.Check(c.Devices, describe), *c}
	c.Devices = r.Usable
	return r
}

// unusableDevice is a device that is not used for a node.
type unusableDevice struct {
	Device string `json:"device"`
	Line   int    `json:"line"` // of fence.cfg
	Reason string `json:"reason"`
}

func (u unusableDevice) String() string {
	return fmt.Sprintf("%s: UNUSABLE: line %d: %s", u.Device, u.Line, u.Reason)
}

func (r deviceReview) unusable(node string) (devices []unusableDevice) {
	for _, level := range r.all.Levels(node) {
		if fault := r.Fault(level.Device, node); fault != nil {
			devices = append(devices, unusableDevice{level.Device, fault.Line, fault.Err.Error()})
		}
	}
	return devices
}

// checkDevices checks the devices and their connections against the metadata of their agents.
func (l *linter) checkDevices(ctx context.Context, c fence.Config) {
	review := l.q.reviewDevices(ctx, &c)
	for _, fault := range review.Faults {
		text := fault.Err.Error()
		if unknown, ok := errors.AsType[*fenceagent.UnknownParameterError](fault.Err); ok {
			text += suggest(unknown.Key, unknown.Known)
		}
		l.add(pmxcfsio.FenceFile, fault.Line, "device '%s' is unusable: %s", fault.Device, text)
	}
	for name, device := range review.all.Devices.Devices { // the findings are sorted by line
		for _, part := range device.Parts {
			l.advisePart(ctx, review, name, part)
		}
	}
}

// advisePart reports what is odd about a part, but leaves it usable.
func (l *linter) advisePart(ctx context.Context, review deviceReview, device string, part *hacfg.FencePart) {
	report := func(node string, texts ...string) {
		for _, text := range texts {
			if text != "" {
				l.add(pmxcfsio.FenceFile, part.Line(node), "device '%s': %s", device, text)
			}
		}
	}
	nodes := slices.Sorted(maps.Keys(part.Nodes))
	if len(nodes) == 0 {
		report("", "no node is connected to it")
	}
	for _, node := range nodes {
		if !slices.Contains(l.nodes, node) {
			report(node, "node '"+node+"' is not in the cluster")
		}
	}
	meta, err := l.q.Agents.Describe(ctx, part.Agent)
	if err != nil {
		return // that is a fault
	}
	if meta.LeavesRunning() && review.all.Mode == hacfg.FencingHardware {
		report("", part.Agent+" does not stop the guests of a node: use it with 'fencing: both'")
	}
	slow := meta.Slowness(part.Args, review.all.Timeout)
	report("", append(meta.Advice(part.Args), slow)...)
	for _, node := range nodes {
		args := slices.Concat(part.Args, part.Nodes[node])
		report(node, meta.Advice(part.Nodes[node])...)
		if own := meta.Slowness(args, review.all.Timeout); own != slow {
			report(node, own)
		}
		if missing := meta.Missing(args); missing != nil && review.Fault(device, node) == nil {
			report(node, part.Agent+" needs the parameter '"+strings.Join(missing, "' and '")+"'")
		}
	}
}
