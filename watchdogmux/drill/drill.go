package drill

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pveha/internal/clock"
	"pveha/internal/platform"
	"pveha/watchdogmux/wdclient"
)

const (
	// signInterval is the pause between two signs of life.
	signInterval = 100 * time.Millisecond
	// Patience is how long a drill waits for the reset. After that the lock of a node is gone
	// whatever its other timeouts are.
	Patience = 120 * time.Second
)

// ErrInUse means that the multiplexer has clients.
var ErrInUse = errors.New("the watchdog is in use by the CRM or the LRM, or has expired already")

// Machine is the machine on which a drill runs.
type Machine struct {
	Files
	Marker string // exists while the multiplexer has clients
	Proc   string // directory of the processes
	// Connect makes a client of the multiplexer. Closing it lets the watchdog expire.
	Connect func() (io.Closer, error)
	Now     func() time.Time
	Boot    func() time.Duration // the clock of the multiplexer
	Sleep   func(time.Duration)
}

// ThisMachine returns the real machine.
func ThisMachine() Machine {
	return Machine{
		Files: DefaultFiles, Marker: "/run/watchdog-mux.active", Proc: "/proc",
		Connect: func() (io.Closer, error) { return net.DialTimeout("unix", wdclient.DefaultPath, time.Second) },
		Now:     time.Now, Boot: clock.System{}.Boot, Sleep: time.Sleep,
	}
}

// Ready returns the device that a drill would test, or why there can be no drill now.
func (m Machine) Ready() (Armed, error) {
	armed, deviceErr := m.Device()
	guests, err := m.guests()
	if err != nil {
		return armed, platform.Errorf("cannot tell whether {guests} run: %w", err)
	} else if len(guests) > 0 {
		return armed, platform.Errorf("{guests} run on this node: %s", strings.Join(guests, ", "))
	}
	if deviceErr != nil {
		return armed, deviceErr
	}
	if _, err := m.Results(); err != nil {
		return armed, err
	}
	if _, err := os.Stat(m.Marker); err == nil {
		return armed, ErrInUse
	} else if !errors.Is(err, fs.ErrNotExist) {
		return armed, fmt.Errorf("cannot tell whether the watchdog is in use: %w", err)
	}
	return armed, nil
}

// guests returns the processes of all VMs and containers, whether HA manages them or not.
func (m Machine) guests() ([]string, error) {
	entries, err := os.ReadDir(m.Proc)
	var guests []string
	for _, entry := range entries {
		data, _ := os.ReadFile(filepath.Join(m.Proc, entry.Name(), "comm")) // no process, or one that has ended
		if name := strings.TrimSpace(string(data)); name == "kvm" || name == "lxc-start" || strings.HasPrefix(name, "qemu-system") {
			guests = append(guests, fmt.Sprintf("%q (PID %s)", name, entry.Name()))
		}
	}
	return guests, err
}

// Run lets the watchdog expire. If it works, Run never returns. It returns a result that
// has Survived if there was no reset; with any other, the watchdog has not expired.
func (m Machine) Run() (Result, error) {
	armed, err := m.Ready()
	if err != nil {
		return Result{}, err
	}
	earlier, err := m.Results()
	if err != nil {
		return Result{}, err
	}
	r := Result{Began: m.Now().Truncate(time.Second), Driver: armed.Driver, Timeout: armed.Timeout, Gone: signInterval.Seconds()}
	save := func() error { return store(m.Record, record{append(slices.Clip(earlier), r)}) }
	if err := save(); err != nil {
		return Result{}, fmt.Errorf("the result could not be recorded: %w", err)
	}
	began := m.Boot()
	client, err := m.Connect()
	if err != nil {
		return Result{}, errors.Join(fmt.Errorf("cannot reach watchdog-mux: %w", err), m.restore(earlier))
	}
	_ = client.Close() // the connection ends even after an error
	// Until the multiplexer tells when it fed the device last, the earliest time counts.
	fed, stopped := began-feedGap, false
	for last := began; !r.Survived; {
		m.Sleep(signInterval)
		if reported, err := m.Device(); err == nil && reported.LastFed > 0 && reported.LastFed >= fed {
			fed, stopped = reported.LastFed, true
		}
		now := m.Boot()
		// The next sign begins a step later, and is on the disk within another.
		r.Alive, r.Gone = (now - fed).Seconds(), (now - fed + 2*(now-last)).Seconds()
		r.Survived, last = now-began >= Patience, now
		if r.Survived && !stopped {
			return Result{}, errors.Join(errors.New("watchdog-mux has not let the watchdog expire: see its journal"), m.restore(earlier))
		}
		err = save() // there is no way back, so after an error the next sign is tried
	}
	return r, err
}

// restore takes a drill that has not begun out of the record.
func (m Machine) restore(earlier []Result) error {
	if len(earlier) == 0 {
		return os.Remove(m.Record)
	}
	return store(m.Record, record{earlier})
}
