package agent

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/await"
)

// awaitEnd waits until the watcher, which learns of an exit in the background, knows that a guest has ended.
func awaitEnd(t *testing.T, w *Watcher, sid ha.SID) {
	t.Helper()
	await.True(t, "the end is known", func() bool {
		alive, known := w.Alive(sid)
		return known && !alive
	})
}

func TestStrays(t *testing.T) {
	t.Run("VM without a configuration is listed asked and killed", func(t *testing.T) {
		m, w := newWatcher(t, nil)
		sids, err := w.Processes()
		require.NoError(t, err)
		require.Empty(t, sids)

		vm := m.vmProcess(t, "vm:100")
		m.vmProcess(t, "vm:101")
		clear(m.files.Text)
		sids, err = w.Processes()
		require.NoError(t, err)
		require.Equal(t, []ha.SID{"vm:100", "vm:101"}, sids)

		monitor(t, m.paths.vmFile("vm:100", "qmp"), greeting, agreed, prelaunch)
		await.True(t, "the answer of QEMU", func() bool { return w.RunState("vm:100") == "prelaunch" })
		await.True(t, "no answer", func() bool { return w.RunState("vm:101") == ha.RunStateUnknown })

		require.NoError(t, w.Kill("vm:100"))
		require.ErrorContains(t, vm.Wait(), "killed")
		require.NoError(t, w.Kill("vm:100"), "it is gone already")
		awaitEnd(t, w, "vm:100")
		alive, known := w.Alive("vm:101")
		require.True(t, alive || !known, "the other VM is not taken for gone")
	})

	t.Run("old run state does not count", func(t *testing.T) {
		for age, want := range map[time.Duration]string{runStateAge: ha.RunStatePaused, runStateLife: ""} {
			m, w := newWatcher(t, nil)
			m.vmProcess(t, "vm:100")
			monitor(t, m.paths.vmFile("vm:100", "qmp"), greeting, agreed, running)
			w.mu.Lock()
			w.want("vm:100").run = runState{state: ha.RunStatePaused, at: time.Now().Add(-age)}
			w.mu.Unlock()
			require.Equal(t, want, w.RunState("vm:100"), age)
			changed(t, w)
			require.Equal(t, ha.RunStateRunning, w.RunState("vm:100"), "QEMU was asked again")
		}
	})

	t.Run("stale pid file is not a QEMU that does not answer", func(t *testing.T) {
		m, w := newWatcher(t, nil)
		vm := m.vmProcess(t, "vm:100")
		await.True(t, "no answer", func() bool { return w.RunState("vm:100") == ha.RunStateUnknown })
		require.NoError(t, w.Kill("vm:100"))
		require.ErrorContains(t, vm.Wait(), "killed")
		awaitEnd(t, w, "vm:100")
		require.FileExists(t, m.paths.vmFile("vm:100", "pid"))

		w.mu.Lock()
		g := w.want("vm:100")
		w.mu.Unlock()
		w.askRunState("vm:100", g)
		require.Empty(t, w.RunState("vm:100"))
	})

	t.Run("no start waits for the clean up of a stray", func(t *testing.T) {
		m, w := newWatcher(t, nil)
		vm := m.vmProcess(t, "vm:100")
		flag, other := put(t, "", m.paths.vmFile("vm:100", "cleanup")), put(t, "", m.paths.vmFile("vm:101", "cleanup"))
		require.NoError(t, w.Kill("vm:100"))
		require.ErrorContains(t, vm.Wait(), "killed")
		require.NoFileExists(t, flag)

		require.NoError(t, os.Mkdir(m.paths.vmFile("vm:101", "pid"), 0o755))
		require.Error(t, w.Kill("vm:101"))
		require.FileExists(t, other, "that VM may still run")
	})

	t.Run("container is killed by its control group", func(t *testing.T) {
		m, w := emulated(t)
		sids, err := w.Processes()
		require.NoError(t, err)
		require.Contains(t, sids, ha.SID("ct:200"))
		require.Equal(t, ha.RunStateRunning, w.RunState("ct:200"))

		put(t, "", m.paths.Cgroup, "lxc", "200", "cgroup.kill")
		require.NoError(t, w.Kill("ct:200"))
		text, err := os.ReadFile(filepath.Join(m.paths.Cgroup, "lxc", "200", "cgroup.kill"))
		require.NoError(t, err)
		require.Equal(t, "1", string(text))
		require.Error(t, w.Kill("ct:999"))
	})
}
