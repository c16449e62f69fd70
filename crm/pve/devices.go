package pve

import (
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fenceagent"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// usableDevices returns the devices without those that are known to be unusable, and logs each
// new reason. It is called in every round, because an agent may have been installed.
func (c *CRM) usableDevices(written *hacfg.Fence) *hacfg.Fence {
	if c.onlyKnown {
		return fenceagent.Check(written, func(agent string) (*fenceagent.Metadata, error) { return c.fenceAgents.Describe(c.Context(), agent) }).Usable
	}
	review := c.fenceAgents.Known(c.Context(), written)
	var faults []string
	for _, f := range review.Faults {
		text := fmt.Sprintf("fence device '%s' is not used for node '%s' - %s line %d: %v",
			f.Device, strings.Join(f.Nodes, "', '"), pmxcfsio.FenceFile, f.Line, f.Err)
		if len(f.Nodes) > 0 && !slices.Contains(c.fencing.faults, text) {
			c.Logf(ha.LevelErr, "%s", text)
		}
		faults = append(faults, text)
	}
	c.fencing.written, c.fencing.faults = written, faults
	return review.Usable
}
