package pve

import (
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fenceagent"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// reviewInterval is for how many seconds the review of an unchanged fence.cfg is reused. It is repeated because an
// agent may have been installed or upgraded. A stale review is harmless: each call of an agent checks its device again.
const reviewInterval = 10

// usableDevices returns the devices without those that are known to be unusable, and logs each
// new reason. It is called in every round, because an agent may have been installed.
func (c *CRM) usableDevices(written *hacfg.Fence) *hacfg.Fence {
	if c.onlyKnown {
		return fenceagent.Check(written, func(agent string) (*fenceagent.Metadata, error) { return c.fenceAgents.Describe(c.Lifetime(), agent) }).Usable
	}
	now := c.Monotonic()
	if written == c.fencing.written && now.Sub(c.fencing.reviewedAt) < reviewInterval {
		return c.fencing.usable
	}
	review := c.fenceAgents.Known(c.Lifetime(), written)
	var faults []string
	for _, f := range review.Faults {
		text := fmt.Sprintf("fence device '%s' is not used for node '%s' - %s line %d: %v",
			f.Device, strings.Join(f.Nodes, "', '"), store.FenceFile, f.Line, f.Err)
		if len(f.Nodes) > 0 && !slices.Contains(c.fencing.faults, text) {
			c.Logf(ha.LevelErr, "%s", text)
		}
		faults = append(faults, text)
	}
	c.fencing.written, c.fencing.faults = written, faults
	c.fencing.usable, c.fencing.reviewedAt = review.Usable, now
	return review.Usable
}
