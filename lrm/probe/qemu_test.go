//go:build vm

package probe_test

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/lrm/health"
	"pveha/lrm/probe"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/wizard"
)

// These tests run the probe and the core against real QEMU, Linux and qemu-guest-agent: make vm-health.
// The clock of the core is the test's. It moves by one round of the LRM for each observation.

const (
	roundTime = 10
	// manyRounds are four times the silence after which a guest is restarted.
	manyRounds = 4 * hacfg.DefaultSilence / roundTime
	// pingLimit is how long Proxmox VE waits for a ping before a backup goes on without a freeze.
	pingLimit = 3 * time.Second
)

// machine is an emulated VM and the watch of it.
type machine struct {
	*host
	devices []string
	qemu    *exec.Cmd
	input   io.Writer
	console string
	said    int
	other   *proxmox

	watch *health.Watch
	now   ha.Instant
}

func boot(t *testing.T, devices ...string) *machine {
	m := &machine{host: newHost(t, probe.Times{Pause: 50 * time.Millisecond}), devices: devices, now: 1000}
	m.other, m.watch = &proxmox{socket: m.socket(theVM, "qga")}, health.NewWatch(theVM, m.now)
	m.watch.Apply(health.Rule{Silence: hacfg.DefaultSilence})
	t.Cleanup(func() {
		m.stop()
		if t.Failed() {
			t.Log(m.text())
		}
	})
	m.start()
	return m
}

// start starts QEMU with the sockets and options of qemu-server, and waits until the agent has answered.
func (m *machine) start() {
	kernel, dir := os.Getenv("PVEHA_VM_KERNEL"), m.t.TempDir()
	require.NotEmpty(m.t, kernel, "PVEHA_VM_KERNEL is not set: make vm-health sets it")
	out, err := exec.Command("mkfs.ext4", "-q", dir+"/disk", "16M").CombinedOutput()
	require.NoError(m.t, err, "%s", out)
	m.console = dir + "/console"
	console, err := os.Create(m.console)
	require.NoError(m.t, err)
	defer console.Close()
	m.qemu = exec.Command("qemu-system-x86_64", slices.Concat([]string{
		"-accel", "tcg", "-m", "192", "-nodefaults", "-no-user-config", "-display", "none", "-serial", "stdio", "-no-shutdown",
		"-kernel", filepath.Join(kernel, "vmlinux"), "-initrd", filepath.Join(kernel, "agent.cpio"),
		"-append", "console=ttyS0 quiet random.trust_cpu=on cryptomgr.notests rodata=off no_timer_check",
		"-chardev", "socket,id=qmp,server=on,wait=off,path=" + m.socket(theVM, "qmp"), "-mon", "chardev=qmp,mode=control",
		"-chardev", "socket,id=qga0,server=on,wait=off,path=" + m.socket(theVM, "qga"), "-device", "virtio-serial", "-device", virtioPort,
	}, wizard.Drive("cache=unsafe,file="+dir+"/disk"), m.devices)...)
	m.qemu.Stdout, m.qemu.Stderr, m.qemu.SysProcAttr = console, console, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	m.input, err = m.qemu.StdinPipe()
	require.NoError(m.t, err)
	require.NoError(m.t, m.qemu.Start())
	m.register(theVM, m.qemu.Process.Pid, virtioPort)
	await.True(m.t, "the boot", func() bool {
		require.False(m.t, m.round(), "it is restarted while it boots")
		return strings.Contains(m.text(), "READY")
	})
	require.False(m.t, m.PollAgent(theVM))
	m.do("agent")
	await.True(m.t, "the agent", func() bool { return m.PollAgent(theVM) })
	m.until(ha.VerdictWell)
}

func (m *machine) stop() {
	if m.qemu != nil && m.qemu.Process != nil {
		_ = m.qemu.Process.Kill()
		_ = m.qemu.Wait()
	}
}

func (m *machine) text() string {
	text, _ := os.ReadFile(m.console)
	return string(text)
}

// do runs a command in the guest.
func (m *machine) do(command string) {
	m.said++
	done := fmt.Sprintf("DONE %d.", m.said)
	_, err := fmt.Fprintf(m.input, "%s\necho %s\n", command, done)
	require.NoError(m.t, err)
	await.True(m.t, command, func() bool { return strings.Contains(m.text(), done) })
}

// round is a round of the LRM. It reports whether that would restart the guest.
func (m *machine) round() bool {
	m.now += roundTime
	r, _ := m.watch.Request(m.now)
	m.watch.Observe(m.observe(r), m.now)
	time.Sleep(200 * time.Millisecond) // the guest has to run, too
	_, due := m.watch.Due(m.now)
	return due
}

// spared plays many rounds, none of which may restart the guest, and returns the verdict.
func (m *machine) spared() health.Finding {
	for i := range manyRounds {
		require.False(m.t, m.round(), "restarted in round %d: %v", i, m.watch.Finding(m.now))
	}
	return m.watch.Finding(m.now)
}

func (m *machine) until(verdict ha.Verdict) {
	await.True(m.t, string(verdict), func() bool {
		require.False(m.t, m.round())
		return m.watch.Finding(m.now).Verdict == verdict
	})
}

func TestQemuKernelPanicIsRestarted(t *testing.T) {
	for name, c := range map[string]struct {
		devices []string
		reason  string
		least   ha.Seconds
	}{
		"with pvpanic":    {[]string{"-device", "pvpanic"}, "QEMU reports the state 'guest-panicked'", 0},
		"without pvpanic": {nil, "its agent was silent for 120 s, without any disk I/O", hacfg.DefaultSilence},
	} {
		t.Run(name, func(t *testing.T) {
			m := boot(t, c.devices...)
			m.do("busy")
			_, err := fmt.Fprintln(m.input, "echo c >/proc/sysrq-trigger")
			require.NoError(t, err)
			await.True(t, "the panic", func() bool { return strings.Contains(m.text(), "Kernel panic") })
			began := m.now
			await.True(t, "the restart", m.round)
			t.Logf("due %d s after the panic, by the clock of the test", m.now.Sub(began))
			require.GreaterOrEqual(t, m.now.Sub(began), c.least)
			require.Equal(t, health.Finding{Verdict: ha.VerdictDead, Reason: c.reason}, m.watch.Finding(m.now))

			m.watch.RecordAttempt(m.now)
			m.stop()
			m.start()
		})
	}
}

func TestQemuIdleGuestIsNotRestarted(t *testing.T) {
	m := boot(t)
	m.do("umount /mnt")
	requests := func() uint64 { return m.observe(health.Request{SID: theVM, Counters: true}).DiskRequests }
	before := requests()
	require.NotZero(t, before)
	require.Equal(t, ha.VerdictWell, m.spared().Verdict)

	m.do("killall qemu-ga; wait")
	require.Equal(t, ha.VerdictUnconfirmed, m.spared().Verdict, "its agent was ended on purpose")
	require.Equal(t, before, requests(), "it was idle")
}

func TestQemuStoppedAgentOnBusyGuestIsNotRestarted(t *testing.T) {
	m := boot(t)
	m.do("busy; killall -STOP qemu-ga")
	require.Equal(t, ha.VerdictSilent, m.spared().Verdict)

	m.do("killall -CONT qemu-ga")
	_, err := m.other.call("guest-ping", pingLimit)
	require.NoError(t, err, "the questions that the probe has left behind are in the way")
	m.until(ha.VerdictWell)

	m.do("killall qemu-ga")
	require.Equal(t, ha.VerdictUnconfirmed, m.spared().Verdict)
}

func TestQemuLongFreezeIsNotRestarted(t *testing.T) {
	m := boot(t)
	t.Log("a guest that stays frozen")
	answer, err := m.other.call("guest-fsfreeze-freeze", await.Limit)
	require.NoError(t, err)
	require.JSONEq(t, `{"return":1}`, answer)
	require.Equal(t, health.Finding{Verdict: ha.VerdictHeld, Reason: "its file systems are frozen"}, m.spared())
	_, err = m.other.call("guest-fsfreeze-thaw", await.Limit)
	require.NoError(t, err)
	m.until(ha.VerdictWell)

	t.Log("a freeze that takes long, in which the agent is silent and the disk idle")
	m.do("touch /run/slow")
	client := exec.Command("perl", "-MIO::Socket::UNIX", "-e", `$s = IO::Socket::UNIX->new(Peer => shift) or die; print $s qq({"execute":"guest-fsfreeze-freeze"}\n); <STDIN>`, m.other.socket)
	stay, err := client.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, client.Start())
	m.do("until ps | grep -q '[h]ook freeze'; do sleep 0.1; done")
	require.Equal(t, health.Finding{Verdict: ha.VerdictHeld, Reason: "its agent serves another client"}, m.spared())

	t.Log("and whose client gives up")
	require.NoError(t, stay.Close())
	require.NoError(t, client.Wait())
	require.Equal(t, ha.VerdictUnsure, m.spared().Verdict)
	m.do("rm /run/slow")
	m.until(ha.VerdictHeld)
	_, err = m.other.call("guest-fsfreeze-thaw", await.Limit)
	require.NoError(t, err)
	m.until(ha.VerdictWell)
}

// The probe asks without a pause, a hundred times as often as on a node.
func TestQemuPingsOfProxmoxNeverFailBesideTheProbe(t *testing.T) {
	const pings, questions = 300, 100
	m := boot(t)
	var mu sync.Mutex
	var client sync.WaitGroup
	var failures []error
	var slowest time.Duration
	sent, answered, done := 0, 0, false
	client.Go(func() {
		for more := true; more; {
			began := time.Now()
			_, err := m.other.call("guest-ping", pingLimit)
			mu.Lock()
			sent, slowest = sent+1, max(slowest, time.Since(began))
			if err != nil {
				failures = append(failures, err)
			}
			more = !done
			pause := time.Duration(sent%7) * 20 * time.Millisecond
			mu.Unlock()
			time.Sleep(pause)
		}
	})
	for deadline := await.Deadline(); !done; {
		o := m.observe(health.Request{SID: theVM, Ask: true})
		mu.Lock()
		if o.Answer == health.Answered {
			answered++
		}
		done = sent >= pings && answered >= questions || time.Now().After(deadline)
		mu.Unlock()
	}
	client.Wait()
	t.Logf("%d pings beside %d questions of the probe; the slowest took %v", sent, answered, slowest.Round(time.Millisecond))
	require.Empty(t, failures)
	require.GreaterOrEqual(t, sent, pings)
	require.GreaterOrEqual(t, answered, questions)
}
