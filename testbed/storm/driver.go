package storm

import (
	"cmp"
	"time"

	"pveha/internal/ha"
	"pveha/watchdogmux/watchdog"
)

func (n *node) driver() driver { return drivers[cmp.Or(n.c.history.Drivers[n.name], "softdog")] }

// resetTime returns how long the device of a node really takes, if it reports these seconds.
func (n *node) resetTime(reported ha.Epoch) time.Duration {
	return n.clocks.lasts(reported * n.driver().factor)
}

// believed returns the timeouts that a node's multiplexer reports to its clients. They follow from
// the product's table of drivers, not from the simulated device.
func (n *node) believed() ha.Timeouts {
	t := n.watchdog
	t.Device *= ha.Epoch(watchdog.Info{Identity: n.driver().identity}.Driver().Factor)
	return t
}
