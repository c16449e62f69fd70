package probe_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/health"
	"pveha/lrm/probe"
	"pveha/lrm/pve"
	"pveha/testbed/kit/await"
)

var _ pve.Probe = (*probe.Probe)(nil)

const theVM ha.SID = "vm:100"

var (
	// patient are the times for tests in which all answer, and hasty those for an agent that does not.
	patient = probe.Times{Monitor: await.Limit, Agent: await.Limit, Command: await.Limit, Pause: time.Millisecond}
	hasty   = probe.Times{Monitor: await.Limit, Agent: 30 * time.Millisecond, Pause: time.Millisecond}

	ask = health.Request{SID: theVM, Ask: true}
)

// settled repeats a request until the stand-in has seen the last client leave, and the machine was fast
// enough for an answer.
func (h *host) settled(r health.Request) (o health.Observation) {
	await.True(h.t, "a result", func() bool {
		o = h.observe(r)
		return o.State != "" && o.Answer != health.Occupied && o.Trouble == ""
	})
	return o
}

// flock takes a lock as Proxmox VE does.
func (h *host) flock(name string) (release func()) {
	h.write(h.paths.Lock+name, "")
	f, err := os.Open(h.paths.Lock + name)
	require.NoError(h.t, err)
	require.NoError(h.t, syscall.Flock(int(f.Fd()), syscall.LOCK_EX))
	return func() { _ = f.Close() }
}

func TestProbeVM(t *testing.T) {
	t.Run("what is seen of a VM", func(t *testing.T) {
		for name, c := range map[string]struct {
			set      func(*inside)
			state    health.RunState
			answer   health.Answer
			connects int
		}{
			"well":          {func(*inside) {}, health.Running, health.Answered, 1},
			"frozen":        {func(in *inside) { in.freeze = `{"return": "frozen"}` }, health.Running, health.Frozen, 1},
			"a new word":    {func(in *inside) { in.freeze = `{"return": "freezing"}` }, health.Running, health.Frozen, 1},
			"cannot freeze": {func(in *inside) { in.freeze = `{"error": {"class": "CommandNotFound"}}` }, health.Running, health.Answered, 1},
			"no agent":      {func(in *inside) { in.closed = true }, health.Running, health.NoAgent, 0},
			"paused":        {func(in *inside) { in.state = "paused" }, health.Paused, health.NotAsked, 0},
			"panicked":      {func(in *inside) { in.state = "guest-panicked" }, health.Panicked, health.NotAsked, 0},
		} {
			t.Run(name, func(t *testing.T) {
				h := newHost(t, patient)
				vm, process := h.addVM(theVM, virtioPort)
				vm.change(func() { c.set(&vm.inside) })
				want := health.Observation{Request: ask, Life: strconv.Itoa(process.Process.Pid), State: c.state, Answer: c.answer}
				require.Equal(t, want, h.observe(ask))
				require.Equal(t, c.connects, look(vm, func() int { return vm.connects }))
				require.NotContains(t, look(vm, func() []string { return vm.commands }), "query-blockstats")
				require.Equal(t, c.state.Dead(), len(h.Changed()) > 0, "only what is urgent wakes the daemon")
			})
		}
	})

	t.Run("question is one write with a small ID", func(t *testing.T) {
		h := newHost(t, patient)
		vm, _ := h.addVM(theVM, virtioPort)
		for range 105 {
			require.Equal(t, health.Answered, h.settled(ask).Answer)
		}
		for _, q := range look(vm, func() []string { return vm.questions }) {
			require.Equal(t, byte(0xFF), q[0])
			require.Regexp(t, `^{"execute":"guest-sync-delimited","arguments":{"id":[1-9][0-9]?}}\n{"execute":"guest-fsfreeze-status"}\n$`, q[1:])
		}
	})

	t.Run("what other clients left behind is skipped", func(t *testing.T) {
		h := newHost(t, patient)
		vm, _ := h.addVM(theVM, virtioPort)
		vm.change(func() {
			vm.output = []byte(`urn": {}}` + "\n\xff" + `{"return": 30001}` + "\n" + `{"return": "thawed"}` + "\n")
			vm.input, vm.freeze = []byte(`{"execute":"guest-p`), `{"return": "frozen"}`
		})
		require.Equal(t, health.Frozen, h.observe(ask).Answer)
	})

	t.Run("silent agent", func(t *testing.T) {
		h := newHost(t, hasty)
		vm, _ := h.addVM(theVM, virtioPort)
		vm.change(func() { vm.stuck = true })
		o := h.settled(health.Request{SID: theVM, Ask: true, Decisive: true})
		require.Equal(t, health.Silent, o.Answer)
		require.Equal(t, uint64(7), o.DiskRequests)
		await.Receive(t, "the wake-up", h.Changed())

		o = h.settled(health.Request{SID: theVM, Counters: true})
		require.Equal(t, health.NotAsked, o.Answer)
		require.Equal(t, uint64(7), o.DiskRequests)

		vm.change(func() { vm.stuck = false })
		_, err := (&proxmox{socket: h.socket(theVM, "qga")}).call("guest-ping", await.Limit)
		require.NoError(t, err, "it has to skip the late answer to the probe")
	})

	t.Run("agent is left to others", func(t *testing.T) {
		for name, c := range map[string]struct {
			begin  func(*host, *standIn) (end func())
			hold   string
			answer health.Answer
		}{
			"a backup": {hold: "it is locked (backup)", begin: func(h *host, _ *standIn) func() {
				h.configure(theVM, "agent: 1\nlock: backup\n")
				return func() { h.configure(theVM, "agent: 1\n\n[snapshot]\nlock: backup\n") }
			}},
			"a replication": {hold: "it is replicated or migrated", begin: func(h *host, _ *standIn) func() {
				return h.flock("/pve-manager/pve-migrate-100")
			}},
			"a shutdown": {hold: "a task works on it", begin: func(h *host, _ *standIn) func() {
				return h.flock("/qemu-server/lock-100.conf")
			}},
			"another client": {answer: health.Occupied, begin: func(h *host, vm *standIn) func() {
				conn, err := net.Dial("unix", h.socket(theVM, "qga"))
				require.NoError(h.t, err)
				await.True(h.t, "its connection", vm.connected)
				return func() { _ = conn.Close() }
			}},
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				h := newHost(t, patient)
				vm, _ := h.addVM(theVM, virtioPort)
				defer h.flock("/pve-manager/pve-migrate-101")()
				end := c.begin(h, vm)
				o := h.observe(ask)
				require.Equal(t, c.hold, o.Hold)
				require.Equal(t, c.answer, o.Answer)
				require.Zero(t, vm.asked())
				end()
				await.True(t, "an answer", func() bool { return h.observe(ask).Answer == health.Answered })
			})
		}
	})

	t.Run("what cannot be seen is unknown", func(t *testing.T) {
		h := newHost(t, probe.Times{Monitor: 30 * time.Millisecond})
		unknown := func(trouble string) {
			t.Helper()
			require.Equal(t, health.Observation{Request: ask, Trouble: trouble}, h.observe(ask))
		}
		unknown("it does not run")
		vm, _ := h.addVM(theVM, virtioPort)
		conn, err := net.Dial("unix", h.socket(theVM, "qmp"))
		require.NoError(t, err)
		defer conn.Close()
		for range 4 { // at last its queue is full
			unknown("QEMU does not answer")
		}
		require.Empty(t, look(vm, func() []string { return vm.commands }))
		h.files.Broken = errors.New("cfs connection refused")
		require.Contains(t, h.observe(ask).Trouble, "cfs connection refused")
	})

	t.Run("no call waits for a file system that hangs", func(t *testing.T) {
		h := newHost(t, patient)
		h.addVM(theVM, virtioPort)
		resume := h.files.Hang()
		for range 3 {
			h.Examine([]health.Request{ask})
			require.False(t, h.PollAgent(theVM))
			require.Empty(t, h.TakeObservations())
		}
		resume()
		seen := 0
		await.True(t, "the observation", func() bool {
			seen += len(h.TakeObservations())
			return seen > 0
		})
		h.Close()
		require.Equal(t, 1, seen+len(h.TakeObservations()), "requests do not pile up")
	})

	t.Run("agent is waited for", func(t *testing.T) {
		h := newHost(t, patient)
		vm, process := h.addVM(theVM, virtioPort)
		vm.change(func() { vm.closed = true })
		await.True(t, "some polls", func() bool {
			require.False(t, h.PollAgent(theVM))
			return look(vm, func() int { return len(vm.commands) }) > 9
		})
		require.Zero(t, look(vm, func() int { return vm.connects }), "no agent has the port open")

		vm.change(func() { vm.closed = false })
		await.True(t, "the answer", func() bool { return h.PollAgent(theVM) })
		await.Receive(t, "the wake-up", h.Changed())

		vm.change(func() { vm.closed = true })
		require.NoError(t, process.Process.Kill())
		h.addProcess(theVM, virtioPort)
		await.True(t, "the next start has not answered", func() bool { return !h.PollAgent(theVM) })
		require.False(t, h.PollAgent("ct:100"))
	})
}

func TestSilenceThatHasAnotherCause(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(*inside)
		want      func(health.Observation) bool
	}{
		"the agent ends":   {func(in *inside) { in.closed = true }, func(o health.Observation) bool { return o.Answer == health.NoAgent }},
		"the VM is paused": {func(in *inside) { in.state = "paused" }, func(o health.Observation) bool { return o.State == health.Paused }},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t, hasty)
			vm, _ := h.addVM(theVM, virtioPort)
			vm.change(func() { vm.stuck, vm.onAsk = true, c.meanwhile })
			await.True(t, "a question whose own observation has the cause", func() bool {
				vm.change(func() { vm.closed, vm.state = false, "running" })
				return c.want(h.observe(ask))
			})
		})
	}
}

func TestAnythingFromTheAgentIsASignOfLife(t *testing.T) {
	for _, text := range []string{"nonsense", strings.Repeat("x", 300<<10)} {
		h := newHost(t, hasty)
		vm, _ := h.addVM(theVM, virtioPort)
		vm.change(func() { vm.freeze = text })
		await.True(t, "a late answer", func() bool {
			answer := h.settled(ask).Answer
			require.Contains(t, []health.Answer{health.Late, health.Silent}, answer) // on a slow machine
			return answer == health.Late
		})
	}
}

func TestSilenceOnASerialPortSaysNothing(t *testing.T) {
	h := newHost(t, patient)
	vm, _ := h.addVM(theVM, isaPort)
	require.Equal(t, health.NoAgent, h.observe(ask).Answer)
	require.Zero(t, vm.asked())
	await.True(t, "but an answer does", func() bool { return h.PollAgent(theVM) })
}

func TestFewQuestionsGoToASilentAgentThatIsWaitedFor(t *testing.T) {
	h := newHost(t, probe.Times{Monitor: await.Limit, Agent: 50 * time.Millisecond, Pause: time.Millisecond})
	vm, _ := h.addVM(theVM, virtioPort)
	vm.change(func() { vm.stuck = true })
	const polls = 100
	await.True(t, "many polls", func() bool {
		require.False(t, h.PollAgent(theVM))
		return look(vm, func() int { return len(vm.commands) }) > 3*polls
	})
	require.Less(t, vm.asked(), polls/5)
}

// addContainer makes a container whose lxc-attach runs the command on this machine. As the real one
// (src/lxc/tools/lxc_attach.c), it ends with 1 if it cannot attach. first is what its shell does before.
func addContainer(t *testing.T, times probe.Times, first ...string) (h *host, dir string) {
	dir = t.TempDir()
	h = newHost(t, times, "/bin/sh", "-c", fmt.Sprintf(`cd %q && [ ! -e detached ] && [ "$1 $2 $3 $4" = "-n 200 --clear-env --" ] || exit 1; shift 4; %s "$@"`, dir, strings.Join(first, "")), "lxc-attach")
	h.write(h.paths.Proc+"/net/unix", "0000000000000000: 00000002 00000000 00010000 0001 01 4711 @/var/lib/lxc/200/command\n")
	h.write(h.paths.Cgroup+"/lxc/200/cgroup.events", "populated 1\nfrozen 0\n")
	h.configure("ct:200", "arch: amd64\n")
	return h, dir
}

func inContainer(command string) health.Request {
	return health.Request{SID: "ct:200", Ask: true, Command: command}
}

func TestProbeContainer(t *testing.T) {
	t.Run("command of a container", func(t *testing.T) {
		h, dir := addContainer(t, patient)
		for command, failure := range map[string]string{
			"true":                                   "",
			"yes | head -c 1000000; echo loud >&2":   "",
			`test "$(echo 'a  "b" $0')" != "a  b" #`: "",
			"exit 1":                                 "exit status 1",
			"no-such-program":                        "exit status 127",
		} {
			want := health.Observation{Request: inContainer(command), Life: "4711", State: health.Running, Answer: health.Answered, Trouble: failure}
			if failure != "" {
				want.Answer = health.Silent
			}
			require.Equal(t, want, h.observe(inContainer(command)))
		}

		h.configure("ct:200", "lock: snapshot\n")
		require.Equal(t, "it is locked (snapshot)", h.observe(inContainer("touch ran")).Hold)
		h.configure("ct:200", "")
		h.write(h.paths.Cgroup+"/lxc/200/cgroup.events", "populated 1\nfrozen 1\n")
		require.Equal(t, health.Paused, h.observe(inContainer("touch ran")).State)
		require.NoFileExists(t, dir+"/ran")

		h.write(h.paths.Cgroup+"/lxc/200/cgroup.events", "populated 1\nfrozen 0\n")
		h.write(dir+"/detached", "")
		o := h.observe(inContainer("true"))
		require.Equal(t, health.Observation{Request: o.Request, Trouble: "cannot run the command with sh: exit status 1"}, o, "a fault of the node is none of the guest")
	})

	t.Run("command that hangs is ended with its children", func(t *testing.T) {
		h, dir := addContainer(t, probe.Times{Command: 200 * time.Millisecond})
		var pid []byte
		await.True(t, "a timeout", func() bool {
			o := h.observe(inContainer("sleep 600 & echo $! >child; wait"))
			pid, _ = os.ReadFile(dir + "/child")
			return o.Answer == health.Silent && o.Trouble == "timed out after 200ms" && len(pid) > 0
		})
		await.True(t, "the end of the child", func() bool {
			arguments, _ := os.ReadFile("/proc/" + strings.TrimSpace(string(pid)) + "/cmdline")
			return len(arguments) == 0
		})
	})

	// The shell and /dev/null are the container's, so its output may reach the probe after all.
	t.Run("container that prints is not read to its end", func(t *testing.T) {
		dir := t.TempDir()
		h, _ := addContainer(t, patient, fmt.Sprintf("head -c 10000000 /dev/zero && touch %q/all-read; exit 0;", dir))
		require.Equal(t, health.Answered, h.observe(inContainer("true")).Answer)
		require.NoFileExists(t, dir+"/all-read")
	})
}
