package hactl

import (
	"context"
	"fmt"

	"pveha/crm/fence"
	"pveha/crm/fenceagent"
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
