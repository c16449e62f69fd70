package storm

import "pveha/internal/ha"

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
