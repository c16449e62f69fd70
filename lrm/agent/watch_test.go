package agent

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
)

// vmProcess starts a process that looks like a VM's, and its pid file.
func (m *machine) vmProcess(t *testing.T, sid ha.SID) *exec.Cmd {
	t.Helper()
	cmd := &exec.Cmd{
		Path: "/bin/sh",
		Args: []string{"/usr/bin/kvm", "-c", "echo up; read x", "-pidfile", fmt.Sprintf("/var/run/qemu-server/%s.pid", sid.Name())},
	}
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { in.Close(); _ = cmd.Process.Kill(); _ = cmd.Wait() })
	_, err = io.ReadFull(out, make([]byte, 3))
	require.NoError(t, err)
	put(t, fmt.Sprintln(cmd.Process.Pid), m.paths.Run, "qemu-server", sid.Name()+".pid")
	m.files.Set("nodes/node1/qemu-server/"+sid.Name()+".conf", "cores: 1\n")
	return cmd
}

func newWatcher(t *testing.T, change func(*Config)) (*machine, *Watcher) {
	t.Helper()
	var cfg Config
	m := newMachine(t, func(c *Config) {
		c.Paths.Proc = "/proc"
		if change != nil {
			change(c)
		}
		cfg = *c
	})
	w := NewWatcher(cfg)
	t.Cleanup(func() { require.NoError(t, w.Close()) })
	return m, w
}

func isAlive(w *Watcher, sid ha.SID) func() bool {
	return func() bool { alive, known := w.Alive(sid); return alive && known }
}

// requireGone wants a guest never to be alive, and that to be known once the
// watcher has looked, which takes longer than a question on a slow machine.
func requireGone(t *testing.T, w *Watcher, sid ha.SID) {
	t.Helper()
	await.True(t, "known to be gone", func() bool {
		alive, known := w.Alive(sid)
		require.False(t, alive)
		return known
	})
}

func changed(t *testing.T, w *Watcher) {
	t.Helper()
	await.Receive(t, "a guest has ended", w.Changed())
}

func TestEndOfVMIsReportedUnasked(t *testing.T) {
	m, w := newWatcher(t, nil)
	requireGone(t, w, "vm:100") // it has no process
	one, two := m.vmProcess(t, "vm:100"), m.vmProcess(t, "vm:101")
	await.True(t, "taken up", isAlive(w, "vm:100"))
	await.True(t, "taken up", isAlive(w, "vm:101"))
	require.Empty(t, w.TakeEnded())

	require.NoError(t, one.Process.Kill()) // it becomes a zombie
	changed(t, w)
	require.Equal(t, []ha.SID{"vm:100"}, w.TakeEnded())
	require.Empty(t, w.TakeEnded(), "told once")
	requireGone(t, w, "vm:100")

	// Started again, it is taken up again with the first question.
	again := m.vmProcess(t, "vm:100")
	await.True(t, "taken up again", isAlive(w, "vm:100"))
	require.NoError(t, again.Process.Kill())
	require.NoError(t, two.Process.Kill())
	var ended []ha.SID
	for len(ended) < 2 {
		changed(t, w)
		ended = append(ended, w.TakeEnded()...)
	}
	require.ElementsMatch(t, []ha.SID{"vm:100", "vm:101"}, ended)
}

func TestVMThatExistsOnlyForABackupIsNotTakenUp(t *testing.T) {
	m, w := newWatcher(t, nil)
	m.vmProcess(t, "vm:100")
	m.vmProcess(t, "vm:101")
	m.files.Set(vmConfig, "lock: backup\n")
	serveStates(t, m.paths.vmFile("vm:100", "qmp"), io.Discard, "prelaunch")
	w.Alive("vm:100")
	await.Receive(t, "the answer of the monitor", w.Changed())
	w.Alive("vm:100")
	await.True(t, "the other one", isAlive(w, "vm:101"))
	_, known := w.Alive("vm:100")
	require.False(t, known)
	m.files.Set(vmConfig, "cores: 1\n")
	await.True(t, "after the backup", isAlive(w, "vm:100"))
}

func TestVMThatRunsDuringItsBackupIsTakenUp(t *testing.T) {
	for name, states := range map[string][]string{
		"running": {"running"}, "suspended by the job": {"paused"}, "resumed by the job": {"prelaunch", "running"}, "no answer": {""},
	} {
		t.Run(name, func(t *testing.T) {
			m, w := newWatcher(t, nil)
			vm := m.vmProcess(t, "vm:100")
			m.files.Set(vmConfig, "lock: backup\n")
			serveStates(t, m.paths.vmFile("vm:100", "qmp"), io.Discard, states...)
			await.True(t, "taken up", isAlive(w, "vm:100"))
			require.NoError(t, vm.Process.Kill())
			await.True(t, "its crash is noticed", func() bool { return w.Killed("vm:100") })
		})
	}
}

func TestIncomingVMIsTakenUpWithoutAWarning(t *testing.T) {
	m, w := newWatcher(t, nil)
	m.vmProcess(t, "vm:100")
	require.NoError(t, m.files.Rename(t.Context(), vmConfig, "nodes/node2/qemu-server/100.conf"))
	await.True(t, "taken up", isAlive(w, "vm:100"))
	require.NoError(t, w.Close())
	require.Empty(t, m.log.text())
}

func TestRecheckDoesNotWaitForTheControlGroup(t *testing.T) {
	m, w := emulated(t)
	await.True(t, "taken up", isAlive(w, "ct:200"))
	w.Recheck("ct:200")
	require.True(t, isAlive(w, "ct:200")())

	put(t, "", m.paths.Proc, "net", "unix")
	w.Recheck("ct:200")
	requireGone(t, w, "ct:200")
	require.Equal(t, []ha.SID{"ct:200"}, w.TakeEnded())
}

func TestWatcherLimits(t *testing.T) {
	// The first call waits for checkWait, and the others do not. The second may wait if an earlier
	// check was just about to end.
	t.Run("only the first question waits for a file system that hangs", func(t *testing.T) {
		m, w := newWatcher(t, nil)
		m.vmProcess(t, "vm:100")
		m.vmProcess(t, "vm:101")
		await.True(t, "taken up", isAlive(w, "vm:101"))
		resume := m.files.Hang()
		waits := 0
		for range 50 {
			for _, sid := range []ha.SID{"vm:100", "vm:102"} { // the second was never looked for
				w.mu.Lock()
				if !w.slow {
					waits++
				}
				w.mu.Unlock()
				_, known := w.Alive(sid)
				require.False(t, known, sid)
			}
			require.True(t, isAlive(w, "vm:101")(), "watched before")
		}
		require.LessOrEqual(t, waits, 2, "of a hundred questions")
		resume()
		await.True(t, "taken up when it is back", isAlive(w, "vm:100"))
		requireGone(t, w, "vm:102")
	})

	t.Run("closed watcher knows nothing", func(t *testing.T) {
		m, w := newWatcher(t, nil)
		m.vmProcess(t, "vm:100")
		await.True(t, "taken up", isAlive(w, "vm:100"))
		_, known := w.Alive("fa:1")
		require.False(t, known, "it is no guest")
		open := descriptors(t)
		require.NoError(t, w.Close())
		_, known = w.Alive("vm:100")
		require.False(t, known)
		await.True(t, "the descriptor of the VM is closed", func() bool { return len(descriptors(t)) < len(open) })
	})
}

// descriptors are what this process has open.
func descriptors(t *testing.T) []string {
	t.Helper()
	entries, err := os.ReadDir("/proc/self/fd")
	require.NoError(t, err)
	var open []string
	for _, e := range entries {
		to, _ := os.Readlink("/proc/self/fd/" + e.Name())
		open = append(open, to)
	}
	return open
}

func TestCloseLeavesNothing(t *testing.T) {
	goroutines, open := runtime.NumGoroutine(), descriptors(t)
	m, w := emulated(t)
	cmd := m.vmProcess(t, "vm:100")
	pid := fmt.Sprint(cmd.Process.Pid)
	require.NoError(t, os.Symlink("/proc/"+pid, filepath.Join(m.paths.Proc, pid)))
	await.True(t, "taken up", isAlive(w, "vm:100"))
	await.True(t, "taken up", isAlive(w, "ct:200"))
	require.NoError(t, w.Close())
	require.NoError(t, w.Close(), "twice")
	require.NoError(t, cmd.Process.Kill())
	_ = cmd.Wait()
	await.True(t, "no goroutine is left", func() bool { return runtime.NumGoroutine() <= goroutines })
	await.True(t, "no descriptor is left", func() bool { return len(descriptors(t)) <= len(open) })
}

// container sets the control group of container 200.
func (m *machine) container(t *testing.T, populated int) {
	t.Helper()
	put(t, fmt.Sprintf("populated %d\nfrozen 0\n", populated), m.paths.Cgroup, "lxc", "200", "cgroup.events")
}

// emulated is a watcher on a machine whose containers are files.
func emulated(t *testing.T) (*machine, *Watcher) {
	t.Helper()
	proc := t.TempDir()
	put(t, sockets, proc, "net", "unix")
	m, w := newWatcher(t, func(c *Config) { c.Paths.Proc = proc })
	m.container(t, 1)
	return m, w
}

func TestEndOfContainerIsReportedUnasked(t *testing.T) {
	m, w := emulated(t)
	await.True(t, "taken up", isAlive(w, "ct:200"))

	// Frozen and thawed.
	put(t, "populated 1\nfrozen 1\n", m.paths.Cgroup, "lxc", "200", "cgroup.events")
	// Empty, but its monitor still cleans up.
	m.container(t, 0)
	require.True(t, isAlive(w, "ct:200")())
	// Gone.
	put(t, "", m.paths.Proc, "net", "unix")
	changed(t, w)
	require.Equal(t, []ha.SID{"ct:200"}, w.TakeEnded())
	requireGone(t, w, "ct:200")

	put(t, sockets, m.paths.Proc, "net", "unix")
	m.container(t, 1)
	await.True(t, "taken up again", isAlive(w, "ct:200"))
	require.NoError(t, os.RemoveAll(filepath.Join(m.paths.Cgroup, "lxc", "200")))
	put(t, "", m.paths.Proc, "net", "unix")
	changed(t, w)
	require.Equal(t, []ha.SID{"ct:200"}, w.TakeEnded())
}

func TestContainerThatReboots(t *testing.T) {
	m, w := emulated(t)
	await.True(t, "taken up", isAlive(w, "ct:200"))
	emptying := func() int {
		w.groups.mu.Lock()
		defer w.groups.mu.Unlock()
		return len(w.groups.emptying)
	}
	require.NoError(t, os.RemoveAll(filepath.Join(m.paths.Cgroup, "lxc", "200")))
	await.True(t, "noticed", func() bool { return emptying() == 1 })
	m.container(t, 1)
	await.True(t, "and that it is back", func() bool { return emptying() == 0 })
	require.Empty(t, w.TakeEnded())
	require.True(t, isAlive(w, "ct:200")())

	put(t, "", m.paths.Proc, "net", "unix")
	m.container(t, 0)
	changed(t, w)
	require.Equal(t, []ha.SID{"ct:200"}, w.TakeEnded(), "watched in its new control group")
}

func TestContainerWithoutControlGroupIsReportedOnce(t *testing.T) {
	m, w := emulated(t)
	require.NoError(t, os.RemoveAll(filepath.Join(m.paths.Cgroup, "lxc")))
	w.Alive("ct:200")
	await.True(t, "missed", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		g := w.guests["ct:200"]
		missed := !g.noGroup.IsZero()
		if missed {
			g.noGroup = g.noGroup.Add(-groupWait)
		}
		return missed
	})
	require.Empty(t, m.log.text(), "LXC makes it after the command socket")
	for range 3 {
		w.Alive("ct:200")
		await.True(t, "reported", func() bool { return len(m.log.text()) > 0 })
	}
	_, known := w.Alive("ct:200")
	require.False(t, known)
	require.Len(t, m.log.text(), 1)
	require.Contains(t, m.log.text()[0], "warning end of 'ct:200' will not be noticed at once: "+filepath.Join(m.paths.Cgroup, "lxc", "200"))
}

// cgroup2 returns a new control group for the test.
func cgroup2(t *testing.T) string {
	t.Helper()
	for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		var fs unix.Statfs_t
		if unix.Statfs(root, &fs) != nil || fs.Type != unix.CGROUP2_SUPER_MAGIC {
			continue
		}
		dir := filepath.Join(root, fmt.Sprintf("pveha-test-%d", os.Getpid()))
		if err := os.MkdirAll(filepath.Join(dir, "lxc", "200"), 0o755); err != nil {
			t.Skipf("no control group can be made here: %v", err)
		}
		t.Cleanup(func() {
			for _, d := range []string{filepath.Join(dir, "lxc", "200"), filepath.Join(dir, "lxc"), dir} {
				await.True(t, "removed", func() bool { err := os.Remove(d); return err == nil || os.IsNotExist(err) })
			}
		})
		return dir
	}
	t.Skip("no cgroup2 is mounted here")
	return ""
}

func TestEndOfAContainerIsReportedByItsControlGroup(t *testing.T) {
	dir := cgroup2(t)
	proc := t.TempDir()
	put(t, sockets, proc, "net", "unix")
	m, w := newWatcher(t, func(c *Config) { c.Paths.Cgroup, c.Paths.Proc = dir, proc })
	cmd := exec.Command("sleep", "1000")
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	put(t, fmt.Sprint(cmd.Process.Pid), dir, "lxc", "200", "cgroup.procs")
	events, err := os.ReadFile(filepath.Join(dir, "lxc", "200", "cgroup.events"))
	require.NoError(t, err)
	require.True(t, strings.HasPrefix(string(events), "populated 1\n"), "%s", events)

	await.True(t, "taken up", isAlive(w, "ct:200"))
	put(t, "", m.paths.Proc, "net", "unix")
	require.NoError(t, cmd.Process.Kill())
	changed(t, w)
	require.Equal(t, []ha.SID{"ct:200"}, w.TakeEnded())
}

// One round of an LRM with stopped VMs and containers.
func BenchmarkAlive(b *testing.B) {
	proc := b.TempDir()
	require.NoError(b, os.MkdirAll(filepath.Join(proc, "net"), 0o755))
	require.NoError(b, os.WriteFile(filepath.Join(proc, "net", "unix"), []byte(strings.Repeat(sockets, 100)), 0o644))
	w := NewWatcher(Config{Node: "node1", Files: &fake.Files{}, Paths: Paths{Proc: proc, Run: b.TempDir()}})
	defer w.Close()
	for b.Loop() {
		for i := range 100 {
			w.Alive(ha.SID(fmt.Sprintf("vm:%d", 100+i)))
			w.Alive(ha.SID(fmt.Sprintf("ct:%d", 300+i)))
		}
	}
}

func TestRemovedGuestIsForgottenOnceItHasEnded(t *testing.T) {
	m, w := newWatcher(t, nil)
	vm := m.vmProcess(t, "vm:100")
	await.True(t, "taken up", isAlive(w, "vm:100"))
	requireGone(t, w, "vm:101")
	forget := func() (left int) {
		w.Forget(func(sid ha.SID) bool { return sid == "vm:101" })
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.guests)
	}
	require.Equal(t, 2, forget())
	require.NoError(t, vm.Process.Kill())
	changed(t, w)
	await.True(t, "forgotten", func() bool { return forget() == 1 })
}
