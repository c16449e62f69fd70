package agent

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// rebooting returns an API with the container 200, the next stops of which meet a reboot.
func rebooting(t *testing.T, reboots int) *api {
	a := newAPI(t, executing, nil)
	a.withContainers(t)
	a.files.Set("nodes/node1/lxc/200.conf", "")
	require.NoError(t, os.MkdirAll(filepath.Join(a.paths.Containers, "200"), 0o755))
	t.Setenv("CONTAINERS", a.paths.Containers)
	t.Setenv("REBOOTS", put(t, strings.Repeat("\n", reboots), t.TempDir(), "reboots"))
	return a
}

const shutdownCall = "LXC::Status vm_shutdown node=node1 timeout=60 vmid=200"

func TestStopDuringReboot(t *testing.T) {
	t.Run("stop that meets a reboot is repeated", func(t *testing.T) {
		const stopCall = "LXC::Status vm_stop node=node1 vmid=200"
		const haltCall = "LXC::Status vm_stop node=node1 skiplock=1 vmid=200"
		for name, c := range map[string]struct {
			act   func(*Agent) error
			calls []string
		}{
			"shutdown": {func(a *Agent) error { return a.Shutdown("ct:200", "") }, []string{shutdownCall, shutdownCall}},
			"stop":     {func(a *Agent) error { return a.Shutdown("ct:200", "0") }, []string{stopCall, stopCall}},
			"halt":     {func(a *Agent) error { return a.Halt("ct:200") }, []string{haltCall, haltCall}},
			"move":     {migrate("ct:200", true), []string{shutdownCall, shutdownCall, "LXC migrate_vm node=node1 online=0 target=node-2 vmid=200"}},
		} {
			t.Run(name, func(t *testing.T) {
				a := rebooting(t, 1)
				require.NoError(t, c.act(a.agent))
				g, err := a.agent.Look("ct:200")
				require.NoError(t, err)
				require.False(t, g.Runs)
				require.Equal(t, c.calls, a.calls(t))
			})
		}
	})

	t.Run("container that always comes back is not moved", func(t *testing.T) {
		a := rebooting(t, 100)
		require.EqualError(t, migrate("ct:200", true)(a.agent), "service ct:200 does not shut down, and cannot be moved")
		require.Equal(t, slices.Repeat([]string{shutdownCall}, stopTries), a.calls(t))
	})

	// Its configuration would leave the node while it starts here.
	t.Run("container is not moved in the gap of its reboot", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := resting(t)
			signs["a reboot from inside of a container (lxc-pve-poststop-hook)"].begin(t, m)
			time.AfterFunc(time.Second, func() { put(t, sockets, m.paths.Proc, "net", "unix") })
			require.EqualError(t, migrate("ct:200", true)(m.agent), "shutdown ct:200: no program is set for actions")
		})
	})

	t.Run("stop that fails is not repeated", func(t *testing.T) {
		a := rebooting(t, 0)
		t.Setenv("REFUSE", "no")
		require.EqualError(t, a.agent.Shutdown("ct:200", ""), "no")
		require.Equal(t, []string{shutdownCall}, a.calls(t))
	})

	// `qm reboot` and `pct reboot` have the configuration locked while the guest goes down
	// (QemuServer.pm and LXC.pm, vm_reboot). The task of a stop has given up on that lock.
	t.Run("stop waits for the reboot of a command", func(t *testing.T) {
		qemu := func(t *testing.T, m *machine, pid int) {
			m.process(t, pid, "S", "kvm", "-pidfile", "/var/run/qemu-server/100.pid")
			put(t, map[int]string{77: "77", 78: "78"}[pid], m.paths.Run, "qemu-server", "100.pid")
		}
		for name, c := range map[string]struct {
			sid   ha.SID
			then  func(*testing.T, *machine)
			again bool
		}{
			"the VM has ended":       {"vm:100", func(t *testing.T, m *machine) { put(t, "", m.paths.Run, "qemu-server", "100.pid") }, false},
			"the VM runs again":      {"vm:100", func(t *testing.T, m *machine) { qemu(t, m, 78) }, true},
			"the VM did not go down": {"vm:100", func(*testing.T, *machine) {}, true},
			"the container runs again": {"ct:200", func(t *testing.T, m *machine) {
				put(t, strings.ReplaceAll(sockets, "19001", "20001"), m.paths.Proc, "net", "unix")
			}, true},
		} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m := resting(t)
					qemu(t, m, 77)
					put(t, sockets, m.paths.Proc, "net", "unix")
					release := hold(t, m.paths.configLock(c.sid))
					began := time.Now()
					time.AfterFunc(30*time.Second-time.Millisecond, func() { c.then(t, m); release() })
					require.Equal(t, c.again, m.agent.metReboot(c.sid, m.paths.life(c.sid)))
					require.Equal(t, 30*time.Second, time.Since(began))
				})
			})
		}
	})

	// Each connection to the monitor has a line with its name too.
	t.Run("connection is no new life", func(t *testing.T) {
		m := resting(t)
		const client = "0: 00000003 00000000 00000000 0001 03 555 @/var/lib/lxc/200/command\n"
		for _, list := range []string{sockets, client + sockets, sockets + client} {
			put(t, list, m.paths.Proc, "net", "unix")
			require.Equal(t, "19001", m.paths.life("ct:200"))
		}
	})
}
