package storm

import (
	"cmp"
	"time"

	"pveha/internal/ha"
)

// drivers say after how many times its reported timeout a watchdog device resets the node.
var drivers = map[string]ha.Epoch{
	"softdog":  1,
	"iTCO_wdt": 2, // the chip resets at the second expiry; seen in QEMU
	"unknown":  2,
}

func (n *node) driver() string { return cmp.Or(n.c.history.Drivers[n.name], "softdog") }

// resetTime returns how long the device of a node really takes, if it reports these seconds.
func (n *node) resetTime(reported ha.Epoch) time.Duration {
	return n.lasts(reported * drivers[n.driver()])
}

// believed returns the timeouts that the multiplexer of a node tells its clients.
func (n *node) believed() ha.Timeouts {
	t := n.watchdog
	t.Device *= drivers[n.driver()]
	return t
}
