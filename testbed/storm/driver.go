package storm

import (
	"cmp"
	"time"

	"pveha/internal/ha"
	"pveha/watchdogmux/watchdog"
)

// driver describes the kernel driver of a watchdog device.
type driver struct {
	identity string
	factor   ha.Epoch // the device resets the node after so many times the timeout that it reports
}

var drivers = map[string]driver{
	"softdog":  {"Software Watchdog", 1},
	"iTCO_wdt": {"iTCO_wdt", 2}, // the chip resets at the second expiry; seen in QEMU
	"unknown":  {"a driver that nobody has read", 2},
}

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

// resetDeadline returns the constant resetDeadline, extended if the node's watchdog device takes
// longer than it reports.
func (n *node) resetDeadline() time.Duration {
	reported := max(n.watchdog.Device, ha.DefaultDeviceTimeout)
	return resetDeadline + time.Duration(reported*(n.driver().factor-1))*time.Second
}
