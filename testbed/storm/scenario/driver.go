package scenario

import "pveha/internal/ha"

// Driver describes the kernel driver of a watchdog device.
type Driver struct {
	Identity string
	Factor   ha.Seconds // the device resets the node after so many times the timeout that it reports; 0: never
}

// Resets reports whether the device resets the node at all.
func (d Driver) Resets() bool { return d.Factor > 0 }

// NoBootDriver is softdog with the parameter soft_noboot, which only logs an expiry (softdog_fire in softdog.c of Linux).
const NoBootDriver = "soft_noboot"

// Drivers are the drivers that a scenario can name.
var Drivers = map[string]Driver{
	"softdog":    {"Software Watchdog", 1},
	NoBootDriver: {"Software Watchdog", 0},
	"iTCO_wdt":   {"iTCO_wdt", 2}, // the chip resets at the second expiry; seen in QEMU
	"unknown":    {"a driver that nobody has read", 2},
}
