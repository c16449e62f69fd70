package watchdogmux

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/watchdogmux/watchdog"
	"pveha/watchdogmux/wdconfig"
)

const softdog = "Software Watchdog"

// drilled returns a record with one drill at a timeout of 10 s.
func drilled(driver string, alive float64, survived bool) string {
	return fmt.Sprintf(`{"drills":[{"began":"2026-11-22T03:12:04Z","driver":%q,"timeout":10,"alive":%f,"gone":%f,"survived":%t}]}`,
		driver, alive, alive+0.2, survived)
}

// repeated returns a record with a second drill of softdog.
func repeated(record string, alive float64) string {
	return strings.TrimSuffix(record, "]}") + "," + strings.TrimPrefix(drilled(softdog, alive, false), `{"drills":[`)
}

// outdated marks the first drill of a record as one before a repair.
func outdated(record string) string { return strings.Replace(record, "}", `,"outdated":true}`, 1) }

func TestArm(t *testing.T) {
	t.Run("watchdog is believed as far as it is known", func(t *testing.T) {
		fast, long := wdconfig.Settings{wdconfig.Profile: "fast"}, wdconfig.Settings{wdconfig.DeviceTimeout: "20"}
		usual := func(grace, device ha.Seconds) ha.Timeouts {
			return ha.Timeouts{Grace: grace, Client: 60, Device: device}
		}
		for name, test := range map[string]struct {
			driver, harmless, record string
			settings                 wdconfig.Settings
			fixed, pretimeout, asked int64 // in seconds
			want                     ha.Timeouts
			says, refused            string
		}{
			"softdog":              {want: usual(20, 10), asked: 10},
			"softdog at most":      {settings: long, want: usual(20, 20), asked: 20},
			"IPMI":                 {driver: "IPMI", want: usual(20, 10)},
			"IPMI without action":  {driver: "IPMI", harmless: "no action", refused: "no action, so it does not reset the machine: set"},
			"IPMI, action unknown": {driver: "IPMI", harmless: watchdog.ActionUnknown, says: "promises nothing: the action"},
			"iTCO":                 {driver: "iTCO_wdt", want: usual(20, 20), says: "within 20 s of its last update: the chip resets"},
			"iTCO, fast":           {driver: "iTCO_wdt", settings: fast, want: ha.Timeouts{Client: 15, Device: 10}, asked: 5},
			"iTCO at most":         {driver: "iTCO_wdt", settings: long, want: usual(20, 20), asked: 10},
			"unknown":              {driver: "other", want: usual(20, 20), says: "an unknown driver counts double"},
			"it insists on 15 s":   {driver: "other", fixed: 15, want: usual(13, 30), says: "grace period is shortened to 13 s"},
			"it insists on 20 s":   {driver: "other", fixed: 20, want: usual(3, 40)},
			"it insists on 21 s":   {driver: "other", fixed: 21, refused: "may take 42 s to reset the machine, and the lock of the node allows 40 s"},
			"fast does not help":   {driver: "other", fixed: 21, settings: fast, refused: "allows 40 s"},
			"no answer, no change": {harmless: watchdog.ActionUnknown, fixed: 24, refused: "allows 23 s"},
			"a pretimeout":         {pretimeout: 9, want: usual(20, 12), asked: 12, says: "may panic 9 s before"},
			"it leaves too little": {pretimeout: 9, fixed: 11, refused: "leaves 2 s of its timeout"},

			"a drill that agrees":       {record: drilled(softdog, 10, false), want: usual(20, 10), says: "reset after 10.0 to 10.2 s"},
			"a faster drill":            {driver: "iTCO_wdt", record: drilled("iTCO_wdt", 10, false), want: usual(20, 20)},
			"a slower drill":            {record: drilled(softdog, 29, false), want: usual(14, 29), says: "was slower than expected"},
			"slower, shorter timeout":   {record: drilled(softdog, 20, false), settings: fast, want: ha.Timeouts{Client: 15, Device: 15}},
			"slower, longer timeout":    {record: drilled(softdog, 15, false), settings: long, want: usual(13, 30)},
			"too slow a drill":          {record: drilled(softdog, 50, false), refused: "may take 50 s"},
			"a drill of another driver": {record: drilled("IPMI", 121, true), want: usual(20, 10)},
			"a drill without a reset":   {record: drilled(softdog, 121, true), refused: "the drill of 2026-11-22 03:12:04 did not reset the machine: choose"},
			"a lucky second drill":      {record: repeated(drilled(softdog, 29, false), 10), want: usual(14, 29)},
			"a drill after a repair":    {record: outdated(repeated(drilled(softdog, 29, false), 15)), want: usual(20, 15)},
			"repaired after no reset":   {record: outdated(drilled(softdog, 121, true)), want: usual(20, 10)},
			"a damaged record":          {record: drilled(softdog, 29, false)[:40], says: "promises nothing: the record of drills is damaged"},
		} {
			t.Run(name, func(t *testing.T) {
				device := softwareWatchdog()
				device.timeout = time.Duration(test.fixed) * time.Second
				device.info = watchdog.Info{
					Identity: cmp.Or(test.driver, softdog), Features: device.info.Features, Harmless: test.harmless,
					Pretimeout: time.Duration(test.pretimeout) * time.Second,
				}
				d := newTestDaemon(t, device)
				d.Settings, d.Drill.Record = test.settings, filepath.Join(d.dir, "drills")
				if test.record != "" {
					require.NoError(t, os.WriteFile(d.Drill.Record, []byte(test.record), 0o600))
				}
				armed, err := d.arm(device, d.readDrills())
				d.Journal.Close(time.Minute)
				if test.refused != "" {
					require.ErrorContains(t, err, test.refused)
				} else {
					require.NoError(t, err)
				}
				require.Equal(t, test.want, armed.Timeouts)
				require.Contains(t, d.lines.text.String(), test.says)
				if test.asked != 0 {
					require.Equal(t, time.Duration(test.asked)*time.Second, device.asked)
				}
			})
		}
	})

	t.Run("reset comes before the lock expires", func(t *testing.T) {
		for grace := range ha.Seconds(ha.DefaultGrace + 1) {
			for device := ha.Seconds(1); device < 200; device++ {
				fitted := ha.Timeouts{Grace: grace, Client: 15, Device: device}.FitLock()
				sum := func(grace ha.Seconds) ha.Seconds { return 10 + max(grace, 3) + 60 + device + 2 }
				require.Equal(t, sum(0) <= 115, checkLock(fitted) == nil, "only what cannot be made safe is refused: %s", fitted)
				if checkLock(fitted) == nil {
					require.LessOrEqual(t, sum(fitted.Grace), ha.Seconds(115))
					require.True(t, fitted.Grace == grace || sum(fitted.Grace+1) > 115, "shortened too much: %s", fitted)
				}
			}
		}
	})
}

// A disk that stalls must not keep the daemon from feeding a device that it has started.
func TestDiskIsNotUsedOnceTheDeviceIsOpen(t *testing.T) {
	device := softwareWatchdog()
	d := newTestDaemon(t, device)
	d.Drill.Record = filepath.Join(d.dir, "drills.json")
	require.NoError(t, os.WriteFile(d.Drill.Record, []byte(drilled(softdog, 30, true)), 0o600))
	hardened := false
	d.Harden = func() error { // it reads the program
		hardened = true
		return nil
	}
	d.OpenDevice = func() (Device, error) {
		require.True(t, hardened)
		return device, os.Remove(d.Drill.Record)
	}
	require.Equal(t, exitFailure, d.Run())
	require.Contains(t, strings.Join(d.said(), "\n"), "did not reset the machine", "the record was read before")
}
