// Package systemdtest is a test kit: a stand-in for systemd on a private D-Bus.
package systemdtest

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/godbus/dbus/v5"
	"github.com/stretchr/testify/require"
)

// Bus is a D-Bus with a stand-in for systemd's manager.
type Bus struct {
	Address string
	conn    *dbus.Conn

	mu    sync.Mutex
	jobs  []string // units with a job
	units map[string]Unit
	hang  chan struct{} // while not nil, systemd does not answer
}

// Unit is the state of a unit.
type Unit struct {
	Active string // "active", "inactive", ...
	Job    uint32 // 0: none
}

const config = `<!DOCTYPE busconfig PUBLIC "-//freedesktop//DTD D-Bus Bus Configuration 1.0//EN" "http://www.freedesktop.org/standards/dbus/1.0/busconfig.dtd">
<busconfig><type>system</type><listen>unix:path=%s</listen><auth>EXTERNAL</auth>
<policy context="default"><allow own="*"/><allow send_destination="*" eavesdrop="true"/><allow receive_sender="*"/><allow user="*"/></policy>
</busconfig>`

// Start starts a bus that ends with the test. The test is skipped if there is no
// dbus-daemon.
func Start(t testing.TB) *Bus {
	t.Helper()
	if _, err := exec.LookPath("dbus-daemon"); err != nil {
		t.Skip("there is no dbus-daemon here")
	}
	dir, err := os.MkdirTemp("", "bus") // t.TempDir is too long for a socket
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	socket, file := filepath.Join(dir, "bus"), filepath.Join(dir, "bus.conf")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, config, socket), 0o600))

	daemon := exec.Command("dbus-daemon", "--config-file="+file, "--nofork", "--nopidfile", "--print-address")
	out, err := daemon.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, daemon.Start())
	t.Cleanup(func() {
		_ = daemon.Process.Kill()
		_ = daemon.Wait()
	})
	_, err = bufio.NewReader(out).ReadString('\n') // its address; then it is ready
	require.NoError(t, err)

	b := &Bus{Address: "unix:path=" + socket}
	b.conn, err = dbus.Connect(b.Address)
	require.NoError(t, err)
	t.Cleanup(b.Leave)
	require.NoError(t, b.conn.Export(manager{b}, "/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager"))
	_, err = b.conn.RequestName("org.freedesktop.systemd1", dbus.NameFlagDoNotQueue)
	require.NoError(t, err)
	return b
}

// Leave disconnects systemd from the bus.
func (b *Bus) Leave() { _ = b.conn.Close() }

// SetJobs sets which units have a job.
func (b *Bus) SetJobs(units ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.jobs = units
}

// SetUnits sets the states of units. systemd answers for unknown ones as well.
func (b *Bus) SetUnits(units map[string]Unit) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.units = units
}

// Hang makes systemd stop answering until resume is called.
func (b *Bus) Hang() (resume func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	hang := make(chan struct{})
	b.hang = hang
	return func() { close(hang) }
}

// manager has systemd's methods.
type manager struct{ bus *Bus }

type job struct {
	ID                uint32
	Unit, Type, State string
	Path, UnitPath    dbus.ObjectPath
}

// ListJobs is systemd's method.
func (m manager) ListJobs() ([]job, *dbus.Error) {
	b := m.bus
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.hang != nil {
		<-b.hang
	}
	jobs := make([]job, 0)
	for i, unit := range b.jobs {
		jobs = append(jobs, job{
			ID: uint32(i + 1), Unit: unit, Type: "start", State: "waiting",
			Path: "/org/freedesktop/systemd1/job/1", UnitPath: "/org/freedesktop/systemd1/unit/x",
		})
	}
	return jobs, nil
}

type unit struct {
	Name, Description, Load, Active, Sub, Followed string
	Path                                           dbus.ObjectPath
	Job                                            uint32
	JobType                                        string
	JobPath                                        dbus.ObjectPath
}

// ListUnitsByNames is systemd's method.
func (m manager) ListUnitsByNames(names []string) ([]unit, *dbus.Error) {
	m.bus.mu.Lock()
	defer m.bus.mu.Unlock()
	units := make([]unit, 0)
	for _, name := range names {
		state := m.bus.units[name]
		units = append(units, unit{
			Name: name, Active: state.Active, Job: state.Job, Path: "/org/freedesktop/systemd1/unit/x", JobPath: "/",
		})
	}
	return units, nil
}
