package fence

import (
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencestate"
)

// Config is the fencing configuration of a cluster. With the zero value, a node is fenced only by
// the expiry of its lock.
type Config struct {
	hacfg.FenceOptions
	Mode     hacfg.FencingMode // "" is watchdog
	Devices  *hacfg.Fence      // nil: none, or fence.cfg is unusable
	Wiring   fencestate.Wiring // which of their connections lead to their nodes
	Corosync hacfg.Corosync
	// RecentHang is the longest [hacfg.Corosync.Hang] of earlier settings that a lost node may
	// still have.
	RecentHang time.Duration
	// OnlyPerl is for estimates: whichever node becomes the master runs the Perl stack.
	OnlyPerl bool
	// Failing is for estimates too: these nodes have further devices, which the master would try in vain.
	Failing map[string]bool
	// FailingFirst counts those of them that come before the first working device.
	FailingFirst map[string]int

	lastResort bool // see [Config.AsLastResort]
}

// Levels returns the devices of a node in the order of their priority, even if the mode
// does not use them.
func (c Config) Levels(node string) []hacfg.FenceLevel {
	if c.Devices == nil {
		return nil
	}
	return c.Devices.Levels(node)
}
