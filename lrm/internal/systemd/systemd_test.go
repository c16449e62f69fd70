package systemd

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/fake"
	"pveha/testbed/kit/systemdtest"
)

// busOnly returns a manager that cannot use systemctl.
func busOnly(address string) *Manager {
	s := New(address, func(ha.Entry) {})
	s.systemctl = []string{"/nowhere/systemctl"}
	return s
}

func TestSystemdReportsShutdown(t *testing.T) {
	b := systemdtest.Start(t)
	for _, c := range []struct {
		units            []string
		shutdown, reboot bool
	}{
		{nil, false, false},
		{[]string{"apt-daily.service", "multi-user.target"}, false, false},
		{[]string{"poweroff.target", "shutdown.target", "umount.target"}, true, false},
		{[]string{"shutdown.target", "reboot.target"}, true, true},
		{[]string{"kexec.target", "shutdown.target"}, true, false},
		{[]string{"pre-shutdown.target", "shutdown.target.wants", "reboot.target2"}, false, false},
	} {
		b.SetJobs(c.units...)
		shutdown, reboot, err := busOnly(b.Address).Shutdown(t.Context())
		require.NoError(t, err)
		require.Equal(t, [2]bool{c.shutdown, c.reboot}, [2]bool{shutdown, reboot}, c.units)
	}
}

func TestSystemBus(t *testing.T) {
	t.Run("bus is found by its variable", func(t *testing.T) {
		b := systemdtest.Start(t)
		b.SetJobs("shutdown.target")
		t.Setenv(busVariable, "tcp:host=nowhere;unix:path=/nowhere/bus;"+b.Address+",guid=0")
		shutdown, _, err := New("", nil).Shutdown(t.Context())
		require.NoError(t, err)
		require.True(t, shutdown)
		t.Setenv(busVariable, "")
		require.Equal(t, busAddress, New("", nil).address)
	})

	t.Run("lost bus is a typed error", func(t *testing.T) {
		_, _, err := busOnly("unix:path=/nowhere/bus").Shutdown(t.Context())
		var typed *Error
		require.ErrorAs(t, err, &typed)
		require.ErrorIs(t, err, os.ErrNotExist)
		require.NotContains(t, err.Error(), "\n")
	})

	// Early in a shutdown the bus may be gone before the LRM is told to stop.
	t.Run("without a bus systemctl is asked", func(t *testing.T) {
		const poweroff = ` JOB UNIT                        TYPE  STATE
  83 systemd-poweroff.service    start waiting
  82 poweroff.target             start waiting
 101 shutdown.target             start waiting

3 jobs listed.
`
		for output, want := range map[string][2]bool{
			"No jobs running.\n": {}, "": {}, poweroff: {true, false},
			strings.ReplaceAll(poweroff, "poweroff", "reboot"):               {true, true},
			strings.ReplaceAll(poweroff, "shutdown.target", "notify.target"): {},
		} {
			var lines fake.Journal
			s := New("unix:path=/nowhere/bus", lines.Log)
			s.systemctl = []string{"printf", "%s", output}
			shutdown, reboot, err := s.Shutdown(t.Context())
			require.NoError(t, err)
			require.Equal(t, want, [2]bool{shutdown, reboot}, output)
			require.Len(t, lines.Entries(), 1)
			require.Equal(t, ha.LevelWarning, lines.Entries()[0].Level)
			require.Contains(t, lines.Texts()[0], "/nowhere/bus': ")
			require.Contains(t, lines.Texts()[0], "; asked printf instead")
		}
		s := New("unix:path=/nowhere/bus", nil)
		s.systemctl, s.timeout = []string{"sleep", "60"}, 100*time.Millisecond
		_, _, err := s.Shutdown(t.Context())
		require.ErrorContains(t, err, "signal: killed", "systemctl is ended when its time is over")
	})
}

func TestUnixPath(t *testing.T) {
	for address, want := range map[string]string{
		"unix:path=/run/dbus/system_bus_socket": "/run/dbus/system_bus_socket",
		"unix:guid=12,path=/a%20b":              "/a b",
		"unix:abstract=/tmp/dbus-x,guid=0123":   "@/tmp/dbus-x",
		"tcp:host=localhost,path=/x":            "",
		"unix:runtime=yes":                      "",
		"unix:path=%zz":                         "",
		"":                                      "",
	} {
		got, ok := unixPath(address)
		require.Equal(t, want, got, address)
		require.Equal(t, want != "", ok, address)
	}
}

// Whatever is wrong with the bus, the LRM must get an error instead of waiting forever.
func TestSystemdThatCannotBeAsked(t *testing.T) {
	b := systemdtest.Start(t)
	empty := systemdtest.Start(t)
	empty.Leave()
	t.Chdir(t.TempDir())
	const silent = "silent"
	listener, err := net.Listen("unix", silent)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, listener.Close()) })

	for name, address := range map[string]string{
		"no bus": "unix:path=/nowhere/bus", "no address": "tcp:host=localhost", "no systemd": empty.Address,
		"a bus that says nothing": "unix:path=" + silent,
	} {
		s := busOnly(address)
		s.timeout = 200 * time.Millisecond
		shutdown, reboot, err := s.Shutdown(t.Context())
		var typed *Error
		require.ErrorAs(t, err, &typed, name)
		require.Equal(t, address, typed.Address)
		require.ErrorContains(t, err, address)
		require.False(t, shutdown || reboot)
	}

	defer b.Hang()()
	s := busOnly(b.Address)
	s.timeout = 200 * time.Millisecond
	_, _, err = s.Shutdown(t.Context())
	// The deadline of the connection and that of the call are the same.
	require.True(t, errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded), err)
}
