// Package systemd asks systemd whether the node is shutting down, and for the state of
// units.
package systemd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/godbus/dbus/v5"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
)

// busTimeout limits a call, including the connection. The answer usually takes
// milliseconds.
const busTimeout = 5 * time.Second

// Location of the system bus, if the caller names no address.
const (
	busVariable = "DBUS_SYSTEM_BUS_ADDRESS"
	busAddress  = "unix:path=/run/dbus/system_bus_socket"
)

// Error is returned when systemd did not answer.
type Error struct {
	Address string // of the bus
	Err     error
}

func (e *Error) Error() string {
	text := strings.ReplaceAll(e.Err.Error(), "\n", "; ")
	return fmt.Sprintf("asking systemd over D-Bus at '%s': %s", e.Address, text)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Manager calls systemd over the system bus, because its private socket is known to
// hang. Every call opens a new connection, so a restart of the bus does no harm. Early
// in a shutdown the bus may be gone; then Manager runs systemctl, as the Perl stack
// does.
type Manager struct {
	address   string
	systemctl []string // command line that lists the jobs
	timeout   time.Duration
	log       func(ha.Entry)
}

// New returns the systemd manager on the D-Bus with this address; "" means the system
// bus of the machine. log takes warnings.
func New(address string, log func(ha.Entry)) *Manager {
	if address == "" {
		address = os.Getenv(busVariable)
	}
	if address == "" {
		address = busAddress
	}
	return &Manager{
		address: address, systemctl: []string{"systemctl", "--full", "--no-pager", "list-jobs"},
		timeout: busTimeout, log: log,
	}
}

// job is a queued job as ListJobs returns it.
type job struct {
	ID       uint32
	Unit     string
	Type     string
	State    string
	Path     dbus.ObjectPath
	UnitPath dbus.ObjectPath
}

// Shutdown reports whether the node is shutting down, and whether it will reboot. Like
// the Perl stack, it looks for jobs of shutdown.target and reboot.target. A kexec or a
// soft reboot has only the first, and counts as a shutdown in both stacks. The error is
// an [*Error].
func (s *Manager) Shutdown(ctx context.Context) (shutdown, reboot bool, err error) {
	units, err := s.units(ctx)
	if err != nil {
		return false, false, err
	}
	return slices.Contains(units, "shutdown.target"), slices.Contains(units, "reboot.target"), nil
}

// units returns the units that have a job.
func (s *Manager) units(ctx context.Context) ([]string, error) {
	var jobs []job
	err := s.call(ctx, &jobs, "ListJobs")
	if err == nil {
		units := make([]string, len(jobs))
		for i, j := range jobs {
			units[i] = j.Unit
		}
		return units, nil
	}
	units, err2 := s.list(ctx)
	if err2 != nil {
		return nil, &Error{s.address, errors.Join(err, err2)}
	}
	s.log(ha.Entry{
		Level: ha.LevelWarning,
		Text:  fmt.Sprintf("%v; asked %s instead", &Error{s.address, err}, s.systemctl[0]),
	})
	return units, nil
}

// list returns the same from systemctl, which prints a line for each job: number, unit,
// type and state.
func (s *Manager) list(ctx context.Context) ([]string, error) {
	out, err := s.run(ctx, s.systemctl[1:]...)
	if err != nil {
		return nil, err
	}
	var units []string
	for line := range strings.Lines(out) {
		f := strings.Fields(line)
		if len(f) < 3 {
			continue
		}
		if _, err := strconv.ParseUint(f[0], 10, 32); err == nil {
			units = append(units, f[1])
		}
	}
	return units, nil
}

// killWait is how long run waits for a systemctl that it has killed.
const killWait = 2 * time.Second

// run runs systemctl with arguments and returns its output.
func (s *Manager) run(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	var out []byte
	ended := make(chan error, 1)
	supervise.Go(supervise.Guests, func() {
		cmd := exec.CommandContext(ctx, s.systemctl[0], args...)
		cmd.WaitDelay = time.Second
		cmd.Env = append(os.Environ(), "LC_ALL=C")
		var err error
		out, err = process.Output(cmd)
		ended <- err
	})
	var err error
	select {
	case err = <-ended:
	case <-time.After(s.timeout + killWait): // a process that waits for its disk cannot be killed
		err = context.DeadlineExceeded
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", s.systemctl[0], err)
	}
	return string(out), nil
}

// call calls a method of systemd's manager over a new connection, and stores the answer
// in result.
func (s *Manager) call(ctx context.Context, result any, method string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	manager := conn.Object("org.freedesktop.systemd1", "/org/freedesktop/systemd1")
	return manager.CallWithContext(ctx, "org.freedesktop.systemd1.Manager."+method, dbus.FlagNoAutoStart, args...).Store(result)
}

// connect connects to the first address that works and says hello.
func (s *Manager) connect(ctx context.Context) (*dbus.Conn, error) {
	socket, err := s.dial(ctx)
	if err != nil {
		return nil, err
	}
	// The deadline of the connection limits the handshake, which takes no context, and
	// everything after it.
	if end, ok := ctx.Deadline(); ok {
		if err := socket.SetDeadline(end); err != nil {
			_ = socket.Close()
			return nil, err
		}
	}
	conn, err := dbus.NewConn(socket)
	if err != nil {
		_ = socket.Close()
		return nil, err
	}
	if err = conn.Auth(nil); err == nil {
		err = conn.Hello()
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

func (s *Manager) dial(ctx context.Context) (net.Conn, error) {
	err := fmt.Errorf("no address of a Unix socket")
	for address := range strings.SplitSeq(s.address, ";") {
		path, ok := unixPath(address)
		if !ok {
			continue
		}
		var socket net.Conn
		if socket, err = new(net.Dialer).DialContext(ctx, "unix", path); err == nil {
			return socket, nil
		}
	}
	return nil, err
}

// unixPath returns the path of a Unix socket from a D-Bus address. A leading "@" marks
// an abstract name, as in package net.
func unixPath(address string) (string, bool) {
	values, ok := strings.CutPrefix(address, "unix:")
	if !ok {
		return "", false
	}
	for pair := range strings.SplitSeq(values, ",") {
		key, value, _ := strings.Cut(pair, "=")
		value, err := url.PathUnescape(value)
		switch {
		case err != nil:
		case key == "path":
			return value, true
		case key == "abstract":
			return "@" + value, true
		}
	}
	return "", false
}
