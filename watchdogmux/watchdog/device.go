package watchdog

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// DefaultPath is the first watchdog device of the machine.
const DefaultPath = "/dev/watchdog"

// Config says where to find the device and the kernel's information about it. Empty
// fields mean the real locations.
type Config struct {
	Path  string // of the device, DefaultPath
	Sysfs string // directory of the watchdog class, /sys/class/watchdog
	Proc  string // directory of the processes, /proc
	// Modules is the directory of the kernel's modules, /sys/module.
	Modules string
}

func (c Config) withDefaults() Config {
	set := func(s *string, value string) {
		if *s == "" {
			*s = value
		}
	}
	set(&c.Path, DefaultPath)
	set(&c.Sysfs, "/sys/class/watchdog")
	set(&c.Proc, "/proc")
	set(&c.Modules, "/sys/module")
	return c
}

// Features are the WDIOF bits of a driver.
type Features uint32

// Driver features, with the numbers of linux/watchdog.h.
const (
	FeatureSetTimeout Features = unix.WDIOF_SETTIMEOUT    // the timeout can be set
	FeatureMagicClose Features = unix.WDIOF_MAGICCLOSE    // closing without a 'V' leaves the device running
	FeatureKeepAlive  Features = unix.WDIOF_KEEPALIVEPING // it accepts keep-alives by ioctl
)

// Has reports whether all the given features are present.
func (f Features) Has(want Features) bool { return f&want == want }

// Answer is an answer of the kernel, which may be unknown.
type Answer string

// The answers.
const (
	Yes     Answer = "yes"
	No      Answer = "no"
	Unknown Answer = "unknown"
)

// Info describes an open device.
type Info struct {
	Identity string // name of the driver, such as "Software Watchdog"
	Firmware uint32 // version of the firmware, 0 for most drivers
	Features Features
	// NoWayOut means that the device cannot be stopped once it runs, whatever is
	// written to it.
	NoWayOut Answer
	// CausedBoot means that this device caused the last reset of the machine. Drivers
	// that cannot remember this report no.
	CausedBoot Answer
	// Harmless says why the device may leave the machine running when it expires, or is empty.
	Harmless string
	// Pretimeout is how long before the timeout the device interrupts the kernel, which
	// may panic at that. Open switches it off if it can; OldPretimeout is what it found.
	Pretimeout, OldPretimeout time.Duration
}

// StopsOnClose reports whether the device stops when the process that has it open dies.
// The kernel stops a device without magic close at every close, so after a crash
// nothing resets the machine.
func (i Info) StopsOnClose() bool {
	return !i.Features.Has(FeatureMagicClose) && !i.Driver().ownClose && i.NoWayOut != Yes
}

// Device is an open, and therefore running, watchdog device.
type Device struct {
	kernel kernel
	path   string
	fd     int
	info   Info
}

// BusyError is returned when another process has the device open.
type BusyError struct {
	Path    string
	Holders []Holder // empty if none was found
}

// Error names the holders.
func (e *BusyError) Error() string {
	if len(e.Holders) == 0 {
		return fmt.Sprintf("open %s: %v, and no process shows it as open", e.Path, unix.EBUSY)
	}
	text := fmt.Sprintf("open %s: %v, held by", e.Path, unix.EBUSY)
	for i, h := range e.Holders {
		if i > 0 {
			text += ","
		}
		text += " " + h.String()
	}
	return text
}

// Unwrap returns EBUSY.
func (e *BusyError) Unwrap() error { return unix.EBUSY }

// Open opens the device. This starts it with its current timeout. If another process
// has the device open, the error is a BusyError.
func Open(config Config) (*Device, error) { return open(config.withDefaults(), system{}) }

func open(config Config, k kernel) (*Device, error) {
	fd, err := k.open(config.Path)
	switch {
	case errors.Is(err, unix.EBUSY):
		return nil, &BusyError{Path: config.Path, Holders: Holders(config)}
	case err != nil:
		return nil, &os.PathError{Op: "open", Path: config.Path, Err: err}
	}
	d := &Device{kernel: k, path: config.Path, fd: fd}
	support, err := k.support(fd)
	if err != nil {
		err = d.failed("read its features", err)
		return nil, errors.Join(err, d.Disarm())
	}
	d.info = Info{
		Identity:   unix.ByteSliceToString(support.Identity[:]),
		Firmware:   support.Version,
		Features:   Features(support.Options),
		CausedBoot: d.causedBoot(),
	}
	d.info.NoWayOut = noWayOut(config, d.info.Identity)
	if d.info.Identity == ipmiIdentity {
		d.info.readIPMI(config)
	}
	d.info.OldPretimeout, d.info.Pretimeout = d.endPretimeout()
	return d, nil
}

// endPretimeout switches the pretimeout off, and returns it as it was before and after.
// That of hpwdt is 9 s: with a timeout of 10 s the kernel would panic a second after a
// keep-alive. The features are not asked, because ipmi_watchdog announces none.
func (d *Device) endPretimeout() (before, after time.Duration) {
	read := func() (time.Duration, error) { return d.seconds("read its pretimeout", unix.WDIOC_GETPRETIMEOUT) }
	before, err := read()
	if err != nil || before <= 0 {
		return 0, 0
	}
	// ipmi_watchdog reads back the new value even if the BMC has refused it.
	if d.kernel.set(d.fd, unix.WDIOC_SETPRETIMEOUT, 0) != nil {
		return before, before
	}
	if after, err = read(); err != nil {
		return before, before
	}
	return before, after
}

func (d *Device) causedBoot() Answer {
	status, err := d.kernel.get(d.fd, unix.WDIOC_GETBOOTSTATUS)
	switch {
	case err != nil:
		return Unknown
	case status&unix.WDIOF_CARDRESET != 0:
		return Yes
	default:
		return No
	}
}

// Info returns what was found out when the device was opened.
func (d *Device) Info() Info { return d.info }

// SetTimeout requests a timeout in whole seconds, and returns the actual timeout of the
// device. A device may round it or have a fixed one, so the value is read back. If
// SetTimeout returns both a timeout and an error, the error says why the device keeps
// its old timeout.
func (d *Device) SetTimeout(want time.Duration) (time.Duration, error) {
	setErr := d.kernel.set(d.fd, unix.WDIOC_SETTIMEOUT, int(want/time.Second))
	if setErr != nil {
		setErr = d.failed(fmt.Sprintf("set a timeout of %d s", int(want/time.Second)), setErr)
	}
	got, err := d.Timeout()
	if err != nil {
		return 0, errors.Join(setErr, err)
	}
	return got, setErr
}

// Timeout returns the timeout that the driver reports. The reset may take longer, see
// [Info.Driver].
func (d *Device) Timeout() (time.Duration, error) {
	return d.seconds("read its timeout", unix.WDIOC_GETTIMEOUT)
}

// TimeLeft returns the time until the reset. Many drivers do not support this.
func (d *Device) TimeLeft() (time.Duration, error) {
	return d.seconds("read the time left", unix.WDIOC_GETTIMELEFT)
}

func (d *Device) seconds(what string, request uint) (time.Duration, error) {
	v, err := d.kernel.get(d.fd, request)
	if err != nil {
		return 0, d.failed(what, err)
	}
	return time.Duration(v) * time.Second, nil
}

var (
	anyByte   = []byte{0}
	magicByte = []byte{'V'}
)

// KeepAlive restarts the timeout. It does not allocate.
func (d *Device) KeepAlive() error {
	var err error
	if d.info.Features.Has(FeatureKeepAlive) {
		err = d.kernel.keepAlive(d.fd)
	} else {
		err = d.kernel.write(d.fd, anyByte)
	}
	if err != nil {
		return d.failed("keep it alive", err)
	}
	return nil
}

// Disarm stops the device with the magic byte and closes it. With NoWayOut the device
// is closed but keeps running. The Device cannot be used afterwards.
func (d *Device) Disarm() error {
	if d.fd < 0 {
		return d.failed("stop it", os.ErrClosed)
	}
	var problems []error
	if err := d.kernel.write(d.fd, magicByte); err != nil {
		problems = append(problems, d.failed("stop it", err))
	}
	if err := d.kernel.close(d.fd); err != nil {
		problems = append(problems, d.failed("close it", err))
	}
	d.fd = -1
	return errors.Join(problems...)
}

func (d *Device) failed(what string, err error) error {
	return fmt.Errorf("watchdog %s: cannot %s: %w", d.path, what, err)
}

// Close closes the device without stopping it, as the end of the process would. It does nothing
// after Disarm.
func (d *Device) Close() error {
	fd := d.fd
	d.fd = -1
	if fd < 0 {
		return nil
	}
	if err := d.kernel.close(fd); err != nil {
		return d.failed("close it", err)
	}
	return nil
}
