package watchdogmux

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/clock"
	"pveha/internal/journal"
	"pveha/internal/process"
	"pveha/testbed/kit/await"
	"pveha/watchdogmux/watchdog"
)

// armedDevice is a device as the daemon opens it.
type armedDevice struct {
	testDevice
	info    watchdog.Info
	asked   time.Duration
	timeout time.Duration // fixed timeout; 0: any timeout can be set
	err     error
	closed  bool
}

func (d *armedDevice) Close() error {
	d.closed = true
	return nil
}

func (d *armedDevice) Info() watchdog.Info { return d.info }

func (d *armedDevice) SetTimeout(want time.Duration) (time.Duration, error) {
	d.asked = want
	if d.timeout != 0 {
		return d.timeout, d.err
	}
	if d.err != nil {
		return 0, d.err
	}
	return want, nil
}

func softwareWatchdog() *armedDevice {
	return &armedDevice{info: watchdog.Info{
		Identity: "Software Watchdog", Firmware: 0x1f, NoWayOut: watchdog.No, CausedBoot: watchdog.No,
		Features: watchdog.FeatureSetTimeout | watchdog.FeatureMagicClose | watchdog.FeatureKeepAlive,
	}}
}

// testDaemon is a daemon with its own directory.
type testDaemon struct {
	Daemon
	dir    string
	lines  *lines
	loaded bool
}

func newTestDaemon(t *testing.T, device *armedDevice) *testDaemon {
	d := &testDaemon{dir: shortDir(t), lines: &lines{}}
	t.Cleanup(func() { signal.Reset() })
	d.Daemon = Daemon{
		Socket: filepath.Join(d.dir, "mux.sock"), Marker: filepath.Join(d.dir, "mux.active"), UID: uint32(os.Getuid()),
		Journal: journal.Open(journal.Config{Outputs: []journal.Output{journal.Lines(d.lines)}}),
		Getenv:  func(string) string { return "" },
		LoadDevice: func() error {
			d.loaded = true
			return nil
		},
		OpenDevice: func() (Device, error) { return device, nil },
		Harden:     func() error { return nil },
		Clock:      clock.System{}.Boot,
		Signals:    make(chan os.Signal, 8),
	}
	return d
}

func (d *testDaemon) said() []string {
	d.lines.mutex.Lock()
	defer d.lines.mutex.Unlock()
	return strings.Split(strings.TrimSuffix(d.lines.text.String(), "\n"), "\n")
}

func TestDaemonFromStartToEnd(t *testing.T) {
	device := softwareWatchdog()
	d := newTestDaemon(t, device)
	d.Harden = func() error { return errors.New("cannot lock memory: operation not permitted") }
	notify, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(d.dir, "notify"), Net: "unixgram"})
	require.NoError(t, err)
	defer notify.Close()
	d.Getenv = func(key string) string {
		return map[string]string{"NOTIFY_SOCKET": filepath.Join(d.dir, "notify")}[key]
	}
	exit := make(chan int)
	go func() { exit <- d.Run() }()

	state := make([]byte, 100)
	n, err := notify.Read(state)
	require.NoError(t, err)
	require.Equal(t, "READY=1\nSTATUS=watching", string(state[:n]))
	info, err := os.Stat(d.Socket)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode().Perm())
	d.Signals <- unix.SIGHUP
	// Signals that are pending together have no order.
	await.True(t, "SIGHUP is logged", func() bool { return slices.Contains(d.said(), "got SIGHUP - ignored") })
	d.Signals <- unix.SIGTERM
	require.Zero(t, <-exit)
	n, err = notify.Read(state)
	require.NoError(t, err)
	require.Equal(t, "STOPPING=1", string(state[:n]))
	require.True(t, d.loaded)
	require.True(t, device.disarmed)
	require.NoFileExists(t, d.Socket)
	require.Equal(t, []string{
		"cannot lock memory: operation not permitted",
		"Watchdog driver 'Software Watchdog', version 1f",
		"the watchdog resets the machine within 10 s of its last update: softdog is a timer of the kernel",
		"got SIGHUP - ignored",
		"got terminate request",
		"clean exit",
	}, d.said())
}

func TestDaemonDoesNotStart(t *testing.T) {
	const identity = "Watchdog driver 'Software Watchdog', version 1f"
	const believed = "the watchdog resets the machine within %d s of its last update: softdog is a timer of the kernel"
	for name, test := range map[string]struct {
		prepare  func(*testDaemon, *armedDevice)
		want     []string
		disarmed bool
	}{
		"active marker": {
			prepare: func(d *testDaemon, _ *armedDevice) { require.NoError(t, os.Mkdir(d.Marker, 0o700)) },
			want:    []string{"watchdog active - unable to restart watchdog-mux"},
		},
		"no driver": {
			prepare: func(d *testDaemon, _ *armedDevice) { d.LoadDevice = func() error { return errors.New("no driver") } },
			want:    []string{"no driver"},
		},
		"a device in use": {
			prepare: func(d *testDaemon, _ *armedDevice) {
				d.OpenDevice = func() (Device, error) {
					return nil, &watchdog.BusyError{Path: "/dev/watchdog", Holders: []watchdog.Holder{{PID: 1, Name: "systemd"}}}
				}
			},
			want: []string{"watchdog open /dev/watchdog: device or resource busy, held by systemd (PID 1)"},
		},
		"no timeout": {
			prepare:  func(_ *testDaemon, device *armedDevice) { device.err = errors.New("cannot read its timeout") },
			want:     []string{identity, "cannot read its timeout"},
			disarmed: true,
		},
		"a timeout that leaves too little": {
			prepare: func(_ *testDaemon, device *armedDevice) { device.timeout = 41 * time.Second },
			want: []string{
				identity, "the watchdog has a timeout of 41 s", fmt.Sprintf(believed, 41),
				"refusing to arm the watchdog: it may take 41 s to reset the machine, and the lock of the node allows 40 s",
			},
			disarmed: true,
		},
		"no socket": {
			prepare:  func(d *testDaemon, _ *armedDevice) { d.Socket = filepath.Join(d.dir, "missing", "mux.sock") },
			want:     []string{identity, fmt.Sprintf(believed, 10), "bind DIR/missing/mux.sock: no such file or directory"},
			disarmed: true,
		},
		"two sockets of systemd": {
			prepare: func(d *testDaemon, _ *armedDevice) {
				d.Getenv = func(key string) string {
					return map[string]string{"LISTEN_PID": pid("%")[0], "LISTEN_FDS": "2"}[key]
				}
			},
			want: []string{"systemd passes LISTEN_FDS=2 sockets, and one is needed"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			device := softwareWatchdog()
			d := newTestDaemon(t, device)
			test.prepare(d, device)
			require.Equal(t, 1, d.Run())
			said := d.said()
			for i := range said {
				said[i] = strings.ReplaceAll(said[i], d.dir, "DIR")
			}
			require.Equal(t, test.want, said)
			require.Equal(t, test.disarmed, device.disarmed)
			require.NoFileExists(t, d.Socket)
		})
	}
}

// A device that cannot be stopped must be fed. Otherwise a machine with an unsuitable
// device would reset itself again and again.
func TestDaemonFeedsARefusedDeviceThatCannotBeStopped(t *testing.T) {
	device := softwareWatchdog()
	device.info.NoWayOut = watchdog.Yes
	device.timeout = 5 * time.Minute
	d := newTestDaemon(t, device)
	d.Signals <- unix.SIGTERM // waits until the device was fed once
	require.Equal(t, 1, d.Run())
	require.NoFileExists(t, d.Socket)
	require.Contains(t, d.said(), "the watchdog cannot be stopped: keeping it alive without accepting clients")
	require.Contains(t, d.said(), "clean exit")
}

func TestDaemonSaysWhatIsToBeKnownOfTheDevice(t *testing.T) {
	for name, test := range map[string]struct {
		info watchdog.Info
		want []string
	}{
		"nothing": {info: softwareWatchdog().info},
		"nowayout": {
			info: watchdog.Info{Features: watchdog.FeatureMagicClose, NoWayOut: watchdog.Yes},
			want: []string{"the watchdog cannot be stopped (nowayout): the machine is reset after the end of watchdog-mux, even a clean one"},
		},
		"no magic close": {
			info: watchdog.Info{NoWayOut: watchdog.No},
			want: []string{"the watchdog driver has no magic close: the machine is not reset if watchdog-mux crashes"},
		},
		"a pretimeout that was switched off": {
			info: watchdog.Info{Features: watchdog.FeatureMagicClose, OldPretimeout: 9 * time.Second},
			want: []string{"switched off the pretimeout of 9 s, at which the kernel may panic"},
		},
		"ipmi_watchdog, which announces no magic close": {info: watchdog.Info{Identity: "IPMI"}},
		"ours": {
			info: watchdog.Info{Features: watchdog.FeatureMagicClose, CausedBoot: watchdog.Yes},
			want: []string{"the last reset of this machine was caused by this watchdog"},
		},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, test.want, remarks(test.info)) })
	}
}

func TestActivation(t *testing.T) {
	environment := func(pid, fds string) func(string) string {
		return func(key string) string { return map[string]string{"LISTEN_PID": pid, "LISTEN_FDS": fds}[key] }
	}
	l, err := Activated(environment("", ""), 7)
	require.NoError(t, err)
	require.Nil(t, l)
	l, err = Activated(environment("8", "1"), 7)
	require.NoError(t, err)
	require.Nil(t, l, "it was for somebody else")
	_, err = Activated(environment("7", "2"), 7)
	require.EqualError(t, err, "systemd passes LISTEN_FDS=2 sockets, and one is needed")

	path := filepath.Join(shortDir(t), "mux.sock")
	made, err := Listen(path)
	require.NoError(t, err)
	l, err = adopt(made.fd)
	require.NoError(t, err)
	l.Close()
	require.FileExists(t, path, "the path is systemd's")

	for name, kind := range map[string]int{"datagram": unix.SOCK_DGRAM, "not listening": unix.SOCK_STREAM} {
		fd, err := unix.Socket(unix.AF_UNIX, kind, 0)
		require.NoError(t, err)
		_, err = adopt(fd)
		require.ErrorContains(t, err, "not a listening Unix stream socket", name)
		require.NoError(t, unix.Close(fd))
	}
	null, err := unix.Open("/dev/null", unix.O_RDONLY, 0)
	require.NoError(t, err)
	_, err = adopt(null)
	require.ErrorIs(t, err, unix.ENOTSOCK)
	require.NoError(t, unix.Close(null))
}

func TestListenReplacesAnOldSocket(t *testing.T) {
	path := filepath.Join(shortDir(t), "mux.sock")
	first, err := Listen(path)
	require.NoError(t, err)
	second, err := Listen(path)
	require.NoError(t, err)
	second.Close()
	require.NoFileExists(t, path)
	first.Close()
}

func TestProgramIsFoundInMemory(t *testing.T) {
	ranges := process.ProgramRanges()
	require.NotEmpty(t, ranges)
	size := uintptr(0)
	for _, r := range ranges {
		require.Less(t, r.Start, r.End)
		size += r.End - r.Start
	}
	require.Greater(t, size, uintptr(1<<20))
}
