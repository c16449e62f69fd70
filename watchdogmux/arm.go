package watchdogmux

import (
	"fmt"
	"time"

	"pveha/internal/ha"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/watchdog"
	"pveha/watchdogmux/wdconfig"
)

// Limits for a device, in seconds.
const (
	// longestAsked is the longest time to the reset that is asked of a device.
	longestAsked = 20
	// shortestRest is how long a device that is fed once a second must leave the machine alone.
	shortestRest = 3
)

func seconds(d time.Duration) ha.Seconds { return ha.Seconds((d + time.Second - 1) / time.Second) }

func (d *Daemon) logf(format string, args ...any) { d.Journal.Log(fmt.Sprintf(format, args...)) }

// pastDrills is what the disk says about the drills of this node.
type pastDrills struct {
	results []drill.Result
	err     error
}

func (d *Daemon) readDrills() pastDrills {
	_, _ = time.Now().Zone() // the first use reads /etc/localtime, and the dates of the drills are logged in local time
	results, err := d.Drill.Results()
	return pastDrills{results, err}
}

// arm sets the timeout of the device, and logs what is believed of it and why. It refuses a
// device that resets the machine too late or never, or harms it too early.
func (d *Daemon) arm(device Device, drills pastDrills) (drill.Armed, error) {
	timeouts, err := d.Settings.Timeouts()
	if err != nil {
		d.logf("%s: %v", wdconfig.File, err)
	} else if timeouts != ha.DefaultTimeouts {
		d.logf("configured timeouts: %s", timeouts)
	}
	info := device.Info()
	d.logf("Watchdog driver '%s', version %x", info.Identity, info.Firmware)
	timeout, err := d.setTimeout(device, timeouts.Device)
	if err != nil {
		return drill.Armed{}, err
	}
	for _, remark := range remarks(info) {
		d.Journal.Log(remark)
	}
	if pre := seconds(info.Pretimeout); pre > 0 && timeout-pre < shortestRest {
		return drill.Armed{}, fmt.Errorf("refusing to arm the watchdog: its pretimeout of %d s leaves %d s of its timeout, and %d s are needed",
			pre, timeout-pre, shortestRest)
	}
	armed, err := d.worstCase(info, timeout, drills)
	if err != nil {
		return drill.Armed{}, fmt.Errorf("refusing to arm the watchdog: %w", err)
	}
	d.logf("the watchdog resets the machine within %d s of its last update: %s", armed.Reset, armed.Why)
	armed.Configured = timeouts.String()
	timeouts.Device = armed.Reset
	if armed.NoPromise != "" {
		// The clients get no answer, so they keep the default grace period.
		d.logf("this node promises nothing: %s", armed.NoPromise)
		return armed, checkLock(ha.Timeouts{Grace: ha.DefaultGrace, Device: armed.Reset})
	}
	armed.Timeouts = timeouts.FitLock()
	if err := checkLock(armed.Timeouts); err != nil {
		return drill.Armed{}, err
	}
	if armed.Timeouts.Grace != timeouts.Grace {
		d.logf("the grace period is shortened to %d s, so that the reset comes before the lock expires", armed.Timeouts.Grace)
	}
	return armed, nil
}

// setTimeout returns the timeout of the device as it was read back.
func (d *Daemon) setTimeout(device Device, wanted ha.Seconds) (ha.Seconds, error) {
	info := device.Info()
	wanted = min(wanted, longestAsked/ha.Seconds(info.Driver().Factor))
	wanted = max(wanted, seconds(info.Pretimeout)+shortestRest)
	got, err := device.SetTimeout(time.Duration(wanted) * time.Second)
	switch {
	case got <= 0 && err != nil:
		return 0, err
	case got <= 0:
		return 0, fmt.Errorf("refusing to arm the watchdog: it reports a timeout of %s", got)
	case err != nil:
		d.Journal.Log(err.Error())
	}
	if seconds(got) != wanted {
		d.logf("the watchdog has a timeout of %d s", seconds(got))
	}
	return seconds(got), nil
}

// worstCase returns the worst that the table of drivers and the drills say of a device. The error
// is for one that never resets the machine: with it, not even the lock confirms the fencing.
func (d *Daemon) worstCase(info watchdog.Info, timeout ha.Seconds, drills pastDrills) (drill.Armed, error) {
	driver := info.Driver()
	armed := drill.Armed{Driver: info.Identity, Timeout: timeout, Reset: timeout * ha.Seconds(driver.Factor), Why: driver.Why}
	switch {
	case info.Harmless == watchdog.ActionUnknown:
		armed.NoPromise = info.Harmless + ", so its guests may run twice when it is cut off"
	case info.Harmless != "":
		return armed, fmt.Errorf("%s, so it does not reset the machine: set 'options ipmi_watchdog action=reset' in /etc/modprobe.d,"+
			" or choose another module in %s, and reboot", info.Harmless, wdconfig.File)
	case info.StopsOnClose():
		armed.NoPromise = "its watchdog stops if watchdog-mux crashes"
	case drills.err != nil:
		armed.NoPromise = drills.err.Error()
	}
	for i, r := range drills.results {
		if !r.CountsFor(info.Identity) {
			continue
		}
		if i == len(drills.results)-1 {
			d.logf("last drill: %s", r)
		}
		if r.Survived {
			return armed, fmt.Errorf("the drill of %s did not reset the machine: choose another module in %s, or repair this one;"+
				" then reboot, and run 'ha-manager watchdog drill --repaired'", r.Date(), wdconfig.File)
		}
		if reset := r.Reset(timeout); reset > armed.Reset {
			armed.Reset, armed.Why = reset, "the drill of "+r.Date()+" was slower than expected of this driver"
		}
	}
	return armed, nil
}

func remarks(info watchdog.Info) []string {
	var texts []string
	if info.CausedBoot == watchdog.Yes {
		texts = append(texts, "the last reset of this machine was caused by this watchdog")
	}
	if info.NoWayOut == watchdog.Yes {
		texts = append(texts, "the watchdog cannot be stopped (nowayout): the machine is reset after the end of watchdog-mux, even a clean one")
	}
	if info.StopsOnClose() {
		texts = append(texts, "the watchdog driver has no magic close: the machine is not reset if watchdog-mux crashes")
	}
	if info.Pretimeout > 0 {
		texts = append(texts, fmt.Sprintf("the pretimeout cannot be switched off: the kernel may panic %d s before the timeout", seconds(info.Pretimeout)))
	} else if info.OldPretimeout > 0 {
		texts = append(texts, fmt.Sprintf("switched off the pretimeout of %d s, at which the kernel may panic", seconds(info.OldPretimeout)))
	}
	return texts
}

// checkLock refuses timeouts with which services could still run on this machine when
// another one starts them.
func checkLock(t ha.Timeouts) error {
	if late := t.LockOverrun(); late > 0 {
		return fmt.Errorf("refusing to arm the watchdog: it may take %d s to reset the machine, and the lock of the node allows %d s",
			t.Device, t.Device-late)
	}
	return nil
}
