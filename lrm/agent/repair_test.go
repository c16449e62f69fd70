package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/testbed/kit/await"
)

var _ action.Repairer = (*Agent)(nil)

func stateAnswer(state string) string {
	return fmt.Sprintf(`{"return": {"status": %q}, "id": "$ID"}`, state)
}

func TestRunStateIsWhatQEMUSays(t *testing.T) {
	m := newMachine(t, nil)
	_, err := m.agent.RunState("vm:100")
	require.EqualError(t, err, "unable to open monitor socket")

	monitor(t, m.paths.vmFile("vm:100", "qmp"), greeting, agreed, stateAnswer("inmigrate"))
	for sid, want := range map[ha.SID]string{"vm:100": ha.RunStateEmpty, "ct:200": ha.RunStateRunning} {
		state, err := m.agent.RunState(sid)
		require.NoError(t, err)
		require.Equal(t, want, state)
	}
}

// monitored serves the monitor of a VM with serveStates, and adds its commands to the calls of the API.
func (a *api) monitored(t *testing.T, states ...string) {
	record, err := os.OpenFile(a.record, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	require.NoError(t, err)
	t.Cleanup(func() { record.Close() })
	serveStates(t, a.paths.vmFile("vm:100", "qmp"), record, states...)
}

// serveStates serves the monitor of a VM without disks or an NBD server. It answers the questions for the state with
// the states in turn, and repeats the last. For "" it does not answer.
func serveStates(t *testing.T, socket string, record io.Writer, states ...string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(socket), 0o755))
	l, err := net.Listen("unix", socket)
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			var command struct{ Execute string }
			in := json.NewDecoder(conn)
			_ = in.Decode(&command)
			fmt.Fprint(conn, greeting, `{"return": {}, "id": "qmp_capabilities"}`)
			_ = in.Decode(&command)
			fmt.Fprintln(record, command.Execute)
			switch command.Execute {
			case "query-status":
				if states[0] != "" {
					fmt.Fprintf(conn, `{"return": {"status": %q}, "id": "query-status"}`, states[0])
				}
				if len(states) > 1 {
					states = states[1:]
				}
			case "query-block", "query-block-jobs":
				fmt.Fprintf(conn, `{"return": [], "id": %q}`, command.Execute)
			default:
				fmt.Fprint(conn, `{"error": {"desc": "NBD server not running"}}`)
			}
			conn.Close()
		}
	}()
}

func TestResumeGoesByTheStateAfterIt(t *testing.T) {
	for name, c := range map[string]struct{ refusal, state, fail string }{
		"it runs":              {"", "running", ""},
		"it runs all the same": {"no", "running", ""},
		"the task has failed":  {"", "paused", "it is still paused"},
		"the API refuses":      {"no", "paused", "no\nit is still paused"},
		"QEMU does not say":    {"", "", "VM 100 qmp command 'query-status' failed - client closed connection"},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAPI(t, executing, map[string]string{"REFUSE": c.refusal})
			a.monitored(t, "paused", c.state)
			if err := a.agent.Resume("vm:100"); c.fail == "" {
				require.NoError(t, err)
			} else {
				require.EqualError(t, err, c.fail)
			}
			calls := a.recorded(t)
			require.Equal(t, []string{"query-status", "nbd-server-stop"}, calls[:2])
			require.Contains(t, calls, "Qemu vm_resume node=node1 skiplock=1 vmid=100")
			require.Equal(t, "query-status", calls[len(calls)-1])
		})
	}
}

func TestResumeIsRepeatedOnlyIfThatCanHelp(t *testing.T) {
	t.Run("QEMU misses one question", func(t *testing.T) {
		a := newAPI(t, executing, nil)
		a.agent.resumeLimit = await.Limit
		a.monitored(t, "", "paused", "running")
		require.NoError(t, a.agent.Resume("vm:100"))
		require.Contains(t, a.recorded(t), "Qemu vm_resume node=node1 skiplock=1 vmid=100")
	})

	t.Run("the configuration has moved", func(t *testing.T) {
		a := newAPI(t, executing, nil)
		a.agent.resumeLimit = await.Limit
		a.monitored(t, "postmigrate")
		require.ErrorAs(t, a.agent.Resume("vm:100"), &UnsafeResumeError{})
		require.Equal(t, []string{"query-status"}, a.recorded(t))
	})
}

func TestResumeLeavesAMigrationInProgressAlone(t *testing.T) {
	for _, state := range []string{"inmigrate", "finish-migrate"} {
		a := newAPI(t, executing, nil)
		a.monitored(t, state)
		err := a.agent.Resume("vm:100")
		require.EqualError(t, err, "a VM in the state '"+state+"' cannot be resumed")
		require.NotErrorAs(t, err, &UnsafeResumeError{})
		require.Equal(t, []string{"query-status"}, a.recorded(t))
	}
}

func TestResumeOfASource(t *testing.T) {
	for name, c := range map[string]struct {
		config, after, fail string
		unsafe              bool
	}{
		"it runs":                     {"lock: migrate\n", "running", "", false},
		"the task has failed":         {"lock: migrate\n", "postmigrate", "it is still postmigrate", false},
		"the LRM has unlocked it":     {"cores: 1\n", "running", "", false},
		"the configuration has moved": {"", "running", "its configuration has left this node", true},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAPI(t, executing, nil)
			if c.config != "" {
				a.files.Set(vmConfig, c.config)
			}
			a.monitored(t, "postmigrate", c.after)
			err := a.agent.Resume("vm:100")
			if c.fail == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.fail)
			}
			require.Equal(t, c.unsafe, errors.As(err, &UnsafeResumeError{}))
			require.Equal(t, !c.unsafe, slices.Contains(a.recorded(t), "Qemu vm_resume node=node1 skiplock=1 vmid=100"))
		})
	}
}

func TestRepairOfVM(t *testing.T) {
	t.Run("configuration of a source must name its open volumes", func(t *testing.T) {
		images := map[string]string{"scsi0": "/dev/pve/vm-100-disk-10", "efidisk0": "rbd:pool/vm-100-disk-1:conf=/etc/pve/ceph.conf", "ide2": ""}
		for config, matches := range map[string]bool{
			"efidisk0: ceph:base-9-disk-0/vm-100-disk-1\nscsi0: lvm:vm-100-disk-10,size=1G\n": true,
			"ide2: none,media=cdrom\nunused0: lvm:vm-100-disk-3\n":                            true,
			"scsi0: lvm:vm-100-disk-1,size=1G\n":                                              false,
			"efidisk0: lvm:vm-100-disk-10\n":                                                  false,
		} {
			require.Equal(t, matches, checkVolumes(config, images) == nil, config)
		}
	})

	// A process that ends loses its command line first, then its memory, and then its locks. So its files in
	// /proc do not tell when it is over, and here they do not change at all.
	t.Run("killed VM has let go of its image", func(t *testing.T) {
		m := newMachine(t, nil)
		image := put(t, "", t.TempDir(), "image")
		vm := exec.Command("perl", "-e", `open(F, shift) && flock(F, 2) or die; $memory = 'x'; $memory x= 1 << 26; syswrite(STDOUT, 'up'); <STDIN>`, image)
		_, err := vm.StdinPipe()
		require.NoError(t, err)
		out, err := vm.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, vm.Start())
		t.Cleanup(func() { _ = vm.Process.Kill(); _ = vm.Wait() })
		_, err = io.ReadFull(out, make([]byte, 2))
		require.NoError(t, err)
		put(t, fmt.Sprintln(vm.Process.Pid), m.paths.vmFile("vm:100", "pid"))
		m.process(t, vm.Process.Pid, "S", "kvm", "-pidfile", "/run/qemu-server/100.pid")
		flag := put(t, "", m.paths.vmFile("vm:100", "cleanup"))

		require.NoError(t, m.agent.Kill("vm:100"))
		held, err := locked(image)
		require.NoError(t, err)
		require.False(t, held)
		require.FileExists(t, flag, "the next start is to wait for the clean-up")
		require.ErrorContains(t, vm.Wait(), "killed")
	})
}

func TestKillSparesTheProcessOfAStalePidFile(t *testing.T) {
	m := newMachine(t, func(c *Config) { c.Paths.Proc = "/proc" })
	other := m.vmProcess(t, "vm:101")
	put(t, fmt.Sprintln(other.Process.Pid), m.paths.vmFile("vm:100", "pid"))
	require.NoError(t, m.agent.Kill("vm:100"))
	require.NoError(t, other.Process.Signal(syscall.SIGTERM))
	require.ErrorContains(t, other.Wait(), "terminated")

	require.NoError(t, os.Mkdir(m.paths.vmFile("vm:102", "pid"), 0o755))
	require.ErrorIs(t, m.agent.Kill("vm:102"), syscall.EISDIR, "it may still run")
}

func TestKillWaitsForTheMonitorOfAContainer(t *testing.T) {
	m := newMachine(t, nil)
	put(t, sockets, m.paths.Proc, "net", "unix")
	require.ErrorIs(t, m.agent.Kill("ct:200"), os.ErrNotExist, "it has no control group")

	file := put(t, "", m.paths.Cgroup, "lxc", "200", "cgroup.kill")
	result := make(chan error, 1)
	go func() { result <- m.agent.Kill("ct:200") }()
	await.True(t, "the kill", func() bool { text, _ := os.ReadFile(file); return string(text) == "1" })
	require.Empty(t, result)
	put(t, "", m.paths.Proc, "net", "unix")
	require.NoError(t, await.Receive(t, "the end of the wait", result))
}

func TestUnlockRemovesOnlyTheLockOfAMigration(t *testing.T) {
	m := newMachine(t, nil)
	require.ErrorContains(t, m.agent.Unlock("vm:100"), "does not exist")
	for before, after := range map[string]string{
		"cores: 2\nlock: migrate\nname: a\n": "cores: 2\nname: a\n",
		"lock: backup\n":                     "lock: backup\n",
		"cores: 2\n\n[a]\nlock: migrate\n":   "cores: 2\n\n[a]\nlock: migrate\n",
	} {
		m.files.Set(vmConfig, before)
		require.NoError(t, m.agent.Unlock("vm:100"))
		require.Equal(t, after, m.files.Text[vmConfig])
	}
	require.Equal(t, 1, m.files.Writes)
	m.files.Broken = syscall.EIO
	require.ErrorIs(t, m.agent.Unlock("vm:100"), syscall.EIO)
}
