package watchdog

import (
	"os"
	"path/filepath"
	"strings"
)

// Driver is what is known about a driver beyond what it says of itself.
type Driver struct {
	// Factor is how many of its timeouts pass, at most, from the last keep-alive to the reset.
	Factor int
	Why    string // the reason for Factor, for the log
	// ownClose means that it keeps running after a close without the magic byte, although
	// it does not announce that.
	ownClose bool
}

const ipmiIdentity = "IPMI"

// drivers are the known drivers by identity. The sources are files of Linux 6.12, in
// drivers/watchdog unless a directory is given.
var drivers = map[string]Driver{
	// softdog.c, softdog_ping. Its option soft_noboot is not in sysfs, so "ha-manager doctor" looks for it elsewhere.
	"Software Watchdog": {Factor: 1, Why: "softdog is a timer of the kernel"},
	// i6300esb.c, esb_timer_set_heartbeat.
	"i6300ESB timer": {Factor: 1, Why: "i6300esb gives each of its two stages half of the timeout"},
	// sp5100_tco.c, tco_timer_set_timeout.
	"SP5100 TCO timer": {Factor: 1, Why: "sp5100_tco counts down once"},
	// hpwdt.c, hpwdt_ping: in ticks of 128 ms, rounded down.
	"HPE iLO2+ HW Watchdog Timer": {Factor: 1, Why: "hpwdt counts down once"},
	// drivers/char/ipmi/ipmi_watchdog.c, __ipmi_set_timeout and ipmi_close. It is not built
	// on the watchdog core, and announces no features at all.
	ipmiIdentity: {Factor: 1, Why: "the BMC counts down once", ownClose: true},
	// iTCO_wdt.c, iTCO_wdt_set_timeout, makes up for the second count only on version 1 of
	// the chip. Package vmtest measures version 2.
	"iTCO_wdt": {Factor: 2, Why: "the chip resets when it expires for the second time"},
	// wdat_wdt.c, wdat_wdt_set_timeout, passes the count on to an ACPI table.
	"wdat_wdt": {Factor: 2, Why: "the firmware may use a chip that counts down twice"},
}

// Driver returns what is known about the driver. An unknown one counts double.
func (i Info) Driver() Driver {
	if d, known := drivers[i.Identity]; known {
		return d
	}
	return Driver{Factor: 2, Why: "an unknown driver counts double"}
}

// readIPMI adds what ipmi_watchdog tells only in the parameters of its module.
func (i *Info) readIPMI(config Config) {
	parameter := func(name string) string {
		data, _ := os.ReadFile(filepath.Join(config.Modules, "ipmi_watchdog", "parameters", name)) // unreadable: unknown
		return strings.TrimSpace(string(data))
	}
	switch parameter("nowayout") {
	case "Y":
		i.NoWayOut = Yes
	case "N":
		i.NoWayOut = No
	}
	switch action := parameter("action"); action {
	case "reset", "power_cycle", "power_off": // each ends the guests at once
	case "":
		i.Harmless = ActionUnknown
	default:
		i.Harmless = "the action of ipmi_watchdog is '" + action + "'"
	}
}

// ActionUnknown is the one reason in [Info.Harmless] with which the device may well reset the machine.
const ActionUnknown = "the action of ipmi_watchdog cannot be read"
