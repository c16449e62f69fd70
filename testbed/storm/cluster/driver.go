package cluster

import (
	"cmp"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/scenario"
	"pveha/watchdogmux/watchdog"
)

// Driver returns the driver of the node's watchdog device.
func (n *Node) Driver() scenario.Driver {
	return scenario.Drivers[cmp.Or(n.Cluster.Scenario.Drivers[n.Name], "softdog")]
}

// resetTime returns how long the device of a node really takes, if it reports these seconds.
func (n *Node) resetTime(reported ha.Seconds) time.Duration {
	return n.Clocks.lasts(reported * n.Driver().Factor)
}

// believed returns the timeouts that a node's multiplexer reports to its clients. They follow from
// the product's table of drivers, not from the simulated device.
func (n *Node) believed() ha.Timeouts {
	t := n.Watchdog
	t.Device *= ha.Seconds(watchdog.Info{Identity: n.Driver().Identity}.Driver().Factor)
	return t
}
