package fence

import (
	"slices"

	"pveha/cfgparse/hacfg"
)

// With "fencing: hardware", the "off" of a device completes a fencing. One wrong digit in an address then runs guests
// twice, and nothing in the cluster can notice that in time. A connection for which neither a drill nor the
// administrator vouches is therefore a last resort: it is used only for what self-fencing cannot do. That is
//
//   - to stop guests that no watchdog protects, see [GoalPowerOff]. The other guests of that node still wait for its watchdog;
//   - to fence a node that may have a quorum of its own, see [Config.SplitBrainRisk];
//   - to end a wait for an absent node that no timeout ends, see [Detector.PowerOffAbsent].
//
// With "fencing: both", the lock has to expire too, so all connections are used.

// AsLastResort returns the configuration for a fencing that self-fencing cannot complete.
func (c Config) AsLastResort() Config {
	c.lastResort = true
	return c
}

// Withheld returns the connections of a node that are only a last resort.
func (c Config) Withheld(node string) []hacfg.FenceLevel {
	_, withheld := c.splitLevels(node)
	return withheld
}

// levelsInUse returns the devices that a fencing of a node tries, in that order.
func (c Config) levelsInUse(node string) []hacfg.FenceLevel {
	usual, withheld := c.splitLevels(node)
	if c.lastResort {
		return slices.Concat(usual, withheld)
	}
	return usual
}

func (c Config) splitLevels(node string) (usual, withheld []hacfg.FenceLevel) {
	for _, level := range c.Levels(node) {
		if c.Mode == hacfg.FencingHardware && c.Wiring.IsUnproven(node, level) {
			withheld = append(withheld, level)
		} else {
			usual = append(usual, level)
		}
	}
	return usual, withheld
}

// among returns the configuration for the fencing of the offline members.
func (c Config) among(members Members) Config {
	if c.SplitBrainRisk(members) != "" {
		return c.AsLastResort()
	}
	return c
}
