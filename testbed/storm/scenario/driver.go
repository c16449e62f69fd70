package scenario

import "pveha/internal/ha"

// Driver describes the kernel driver of a watchdog device.
type Driver struct {
	Identity string
	Factor   ha.Seconds // the device resets the node after so many times the timeout that it reports
}

// Drivers are the drivers that a scenario can name.
var Drivers = map[string]Driver{
	"softdog":  {"Software Watchdog", 1},
	"iTCO_wdt": {"iTCO_wdt", 2}, // the chip resets at the second expiry; seen in QEMU
	"unknown":  {"a driver that nobody has read", 2},
}
