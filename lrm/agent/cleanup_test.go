package agent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/ha"
)

// hold takes the lock of a file as a task of the API does.
func hold(t *testing.T, parts ...string) (release func()) {
	t.Helper()
	name := put(t, "", parts...)
	f, err := os.Open(name)
	require.NoError(t, err)
	require.NoError(t, unix.Flock(int(f.Fd()), unix.LOCK_EX))
	t.Cleanup(func() { _ = f.Close() }) // the collector would do it sooner
	return func() { require.NoError(t, f.Close()) }
}

// end begins a sign that a guest is not done with, and returns what ends it.
type sign func(t *testing.T, m *machine) (end func())

func remove(t *testing.T, name string) func() {
	return func() { require.NoError(t, os.Remove(name)) }
}

// The signs by the fact that they stand for: what exists, on a real node, between
// the end of a guest and the moment in which it may be started.
var signs = map[string]struct {
	sid   ha.SID
	begin sign
	given time.Duration // how long a start waits for one that does not end
	said  string
}{
	"the flag of qemu-server 9.2 (QemuServer/RunState.pm)": {
		"vm:100", func(t *testing.T, m *machine) func() {
			return remove(t, put(t, "1", m.paths.Run, "qemu-server", "100.cleanup"))
		},
		10 * time.Second, "its clean-up",
	},
	"the reboot request of a VM (QemuServer.pm, vm_reboot)": {
		"vm:100", func(t *testing.T, m *machine) func() {
			return remove(t, put(t, "", m.paths.Run, "qemu-server", "100.reboot"))
		},
		10 * time.Second, "its reboot",
	},
	"qm cleanup, started by qmeventd": {
		"vm:100", func(t *testing.T, m *machine) func() {
			put(t, "/usr/bin/perl\x00-T\x00/usr/sbin/qm\x00cleanup\x00100\x001\x000\x00", m.paths.Proc, "77", "cmdline")
			return remove(t, put(t, "12\n77\n", m.paths.Cgroup, "system.slice", "qmeventd.service", "cgroup.procs"))
		},
		time.Minute, "its clean-up",
	},
	"a task that changes a VM (QemuConfig.pm, lock_config)": {
		"vm:100", func(t *testing.T, m *machine) func() { return hold(t, m.paths.Lock, "qemu-server", "lock-100.conf") },
		time.Minute, "a task that has its configuration locked",
	},
	"pct reboot (LXC.pm, vm_reboot)": {
		"ct:200", func(t *testing.T, m *machine) func() { return hold(t, m.paths.Lock, "lxc", "pve-config-200.lock") },
		time.Minute, "a task that has its configuration locked",
	},
	"a reboot from inside of a container (lxc-pve-poststop-hook)": {
		"ct:200", func(t *testing.T, m *machine) func() {
			return remove(t, put(t, "", m.paths.Containers, "200", "reboot"))
		},
		10 * time.Second, "its reboot",
	},
	"the unit of a container that ends or starts": {
		"ct:200", func(_ *testing.T, m *machine) func() {
			var over atomic.Bool
			m.agent.cfg.Units = func(_ context.Context, names ...string) (bool, error) {
				return !over.Load() && names[0] == "pve-container@200.service", nil
			}
			return func() { over.Store(true) }
		},
		time.Minute, "its systemd unit",
	},
}

// resting is a machine on which nothing runs.
func resting(t *testing.T) *machine {
	m := newMachine(t, nil)
	put(t, "Num RefCount Protocol Flags Type St Inode Path\n", m.paths.Proc, "net", "unix")
	m.files.Set("nodes/node1/qemu-server/100.conf", "")
	m.files.Set("nodes/node1/lxc/200.conf", "")
	return m
}

func TestCleanupWait(t *testing.T) {
	t.Run("guest may finish dying", func(t *testing.T) {
		for name, s := range signs {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m := resting(t)
					end := s.begin(t, m)
					began := time.Now()
					time.AfterFunc(7*time.Second-time.Millisecond, end)
					runs, err := m.agent.awaitCleanup(s.sid, 0)
					require.NoError(t, err)
					require.False(t, runs)
					require.Equal(t, 7*time.Second, time.Since(began), "it goes on at once")
					require.Empty(t, m.log.text())
				})
			})
		}
	})

	t.Run("sign that stays is given up", func(t *testing.T) {
		for name, s := range signs {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m := resting(t)
					s.begin(t, m)
					began := time.Now()
					runs, err := m.agent.awaitCleanup(s.sid, 0)
					require.NoError(t, err)
					require.False(t, runs)
					require.Equal(t, s.given, time.Since(began))
					require.Equal(t, []string{"warning service " + string(s.sid) + ": " + s.said + " has not ended for " + s.given.String() +
						", not waiting any longer"}, m.log.text())
				})
			})
		}
	})

	t.Run("sign of another guest is none", func(t *testing.T) {
		for name, s := range signs {
			t.Run(name, func(t *testing.T) {
				m := resting(t)
				s.begin(t, m)
				m.files.Set("nodes/node1/qemu-server/1001.conf", "")
				m.files.Set("nodes/node1/lxc/2001.conf", "")
				e, err := m.agent.findCleanup(s.sid + "1")
				require.NoError(t, err)
				require.Empty(t, e)
			})
		}
	})

	// Before Proxmox VE 9.2 nothing is to be seen between the end of QEMU and the
	// start of `qm cleanup`.
	t.Run("first sign may be late", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := resting(t)
			began := time.Now()
			time.AfterFunc(firstSign-pollInterval, func() {
				release := hold(t, m.paths.Lock, "qemu-server", "lock-100.conf")
				time.AfterFunc(3*time.Second-time.Millisecond, release)
			})
			_, err := m.agent.awaitCleanup("vm:100", firstSign)
			require.NoError(t, err)
			require.Equal(t, 3*time.Second+firstSign-pollInterval, time.Since(began))

			began = time.Now()
			_, err = m.agent.awaitCleanup("vm:100", firstSign)
			require.NoError(t, err)
			require.Equal(t, firstSign, time.Since(began), "there may be none")
		})
	})

	// A container that reboots is not found dead.
	t.Run("container comes back", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := resting(t)
			end := signs["the unit of a container that ends or starts"].begin(t, m)
			time.AfterFunc(time.Second, func() {
				put(t, sockets, m.paths.Proc, "net", "unix")
				end()
			})
			g, err := m.agent.Look("ct:200")
			require.NoError(t, err)
			require.Equal(t, ha.Guest{Runs: true, Here: true}, g)
		})
	})

	// vzdump starts QEMU for the backup of a stopped VM, and that makes the flag for the clean-up
	// (QemuServer.pm, vm_start_nolock).
	t.Run("flag of a VM that exists is no sign", func(t *testing.T) {
		m := resting(t)
		m.process(t, 77, "S", "kvm", "-pidfile", "/var/run/qemu-server/100.pid")
		put(t, "77\n", m.paths.Run, "qemu-server", "100.pid")
		put(t, "1", m.paths.Run, "qemu-server", "100.cleanup")
		e, err := m.agent.findCleanup("vm:100")
		require.NoError(t, err)
		require.Empty(t, e)

		require.NoError(t, os.RemoveAll(filepath.Join(m.paths.Proc, "77")))
		e, err = m.agent.findCleanup("vm:100")
		require.NoError(t, err)
		require.Equal(t, "its clean-up", e.what)
	})

	// A file stays if `qm cleanup` has died. Each try has a worker of its own.
	t.Run("stale file is waited for once", func(t *testing.T) {
		for file, sid := range map[string]ha.SID{"run/qemu-server/100.cleanup": "vm:100", "run/qemu-server/100.reboot": "vm:100", "lxc/200/reboot": "ct:200"} {
			synctest.Test(t, func(t *testing.T) {
				m := resting(t)
				m.agent.cfg.LockDir = t.TempDir()
				waits := func() time.Duration {
					began := time.Now()
					_, err := New(m.agent.cfg).awaitCleanup(sid, 0)
					require.NoError(t, err)
					return time.Since(began)
				}
				name := put(t, "", filepath.Dir(m.paths.Run), file)
				require.Equal(t, flagWait, waits(), file)
				require.Zero(t, waits(), file)
				require.NoError(t, os.Chtimes(name, time.Now(), time.Now()))
				require.Equal(t, flagWait, waits(), "%s of the next end", file)
			})
		}
	})

	// A start follows a check of the guest, and both wait for its end.
	t.Run("command waits once for a unit that hangs", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := resting(t)
			signs["the unit of a container that ends or starts"].begin(t, m)
			for range 2 {
				began := time.Now()
				_, err := m.agent.Look("ct:200")
				require.NoError(t, err)
				require.EqualError(t, m.agent.Start("ct:200", true), "start ct:200: no program is set for actions")
				require.Equal(t, workWait, time.Since(began))
				time.Sleep(10 * time.Second)
			}
		})
	})
}

func TestSystemdWithoutAnswerIsNoSign(t *testing.T) {
	m := resting(t)
	m.agent.cfg.Units = func(context.Context, ...string) (bool, error) { return false, errors.New("no bus") }
	g, err := m.agent.Look("ct:200")
	require.NoError(t, err)
	require.Equal(t, ha.Guest{Here: true}, g)
	require.Equal(t, []string{"warning is service ct:200 just being restarted? no bus"}, m.log.text())
}

func TestLookReportsWhatIsTrue(t *testing.T) {
	m := resting(t)
	m.files.Set("nodes/node1/qemu-server/100.conf", "lock: migrate\n")
	g, err := m.agent.Look("vm:100")
	require.NoError(t, err)
	require.Equal(t, ha.Guest{Here: true, Lock: "migrate"}, g)
	g, err = m.agent.Look("vm:101")
	require.NoError(t, err)
	require.Equal(t, ha.Guest{}, g)
	_, err = m.agent.Look("fa:1")
	require.Error(t, err)
	m.files.Broken = errors.New("no pmxcfs")
	_, err = m.agent.Look("vm:100")
	require.ErrorIs(t, err, m.files.Broken)
}

// As long as the task of an action runs, the state of the guest is not final, even if the
// process that started the action has died.
func TestLookWaitsForTheActionOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := resting(t)
		m.agent.cfg.LockDir = t.TempDir()
		release := hold(t, m.agent.cfg.LockDir, "vm-100.action")
		began := time.Now()
		time.AfterFunc(70*time.Second-time.Millisecond, func() {
			m.files.Set("nodes/node1/qemu-server/100.conf", "lock: backup\n")
			release()
		})
		g, err := m.agent.Look("vm:100")
		require.NoError(t, err)
		require.Equal(t, ha.Guest{Here: true, Lock: "backup"}, g)
		require.Equal(t, 70*time.Second, time.Since(began))
		require.Len(t, m.log.text(), 3)
		require.FileExists(t, filepath.Join(m.agent.cfg.LockDir, "vm-100.action"))
	})
}
