//go:build vm

package agent

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/internal/view"
	"pveha/lrm/isolation"
	"pveha/lrm/quiesce"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/wizard"
)

// lonely is a node without its cluster, whose VM writes to a server that can be stalled. The methods that it does
// not have are not needed for a stop.
type lonely struct {
	isolation.Env
	isolation.Watchdog
	*bed
	vm       *qemu
	server   *os.Process
	export   string // the address of the disk on that server
	watcher  *Watcher
	quiescer quiesce.Quiescer
	limit    time.Duration // of the stop

	closedAt *counters // of the disk, when the watchdog was closed
}

func newLonely(t *testing.T) *lonely {
	l := &lonely{bed: newBed(t)}
	socket := filepath.Join(t.TempDir(), "nbd")
	server := exec.Command("qemu-nbd", "--persistent", "--socket", socket, "--image-opts", "driver=raw,file.locking=off,file.filename="+l.disk.Name())
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, server.Start(), "it needs the package qemu-utils")
	t.Cleanup(func() { _, _ = server.Process.Kill(), server.Wait() })
	await.True(t, "the server", func() bool { _, err := os.Stat(socket); return err == nil })
	l.server, l.export = server.Process, "nbd+unix:///?socket="+socket
	l.drive = wizard.Drive("file=" + l.export)
	l.boot()
	return l
}

// boot starts the VM, and watches it.
func (l *lonely) boot() {
	t := l.t
	l.limit = time.Until(await.Deadline())
	l.files.Set(vmConfig, plainConfig)
	var err error
	l.vm, err = l.start(l.paths.Run)
	require.NoError(t, err)
	l.watcher = NewWatcher(l.agent.cfg)
	t.Cleanup(func() { _ = l.watcher.Close() })
	await.True(t, "the watch", func() bool { alive, _ := l.watcher.Alive(theVM); return alive })
	l.quiescer = quiesce.Quiescer{Guests: l.watcher, Proc: t.TempDir()}
	l.show(1)
	l.show(l.vm.cmd.Process.Pid)
	l.progress()
}

// show makes a process one of the node. The stop sees no other process of this machine.
func (l *lonely) show(pid int) {
	name := strconv.Itoa(pid)
	require.NoError(l.t, os.Symlink("/proc/"+name, filepath.Join(l.quiescer.Proc, name)))
}

func (l *lonely) Now() ha.Epoch                                        { return 0 }
func (l *lonely) Monotonic() ha.Instant                                { return 50 }
func (l *lonely) LastServices() map[ha.SID]ha.ServiceConfig            { return nil }
func (l *lonely) Killed(sid ha.SID) bool                               { return l.watcher.Killed(sid) }
func (l *lonely) LoadIsolation() *ha.Isolation                         { return nil }
func (l *lonely) SaveIsolation(*ha.Isolation)                          {}
func (l *lonely) Rejoin()                                              {}
func (l *lonely) Fed() (at ha.Instant, timeout ha.Seconds, armed bool) { return 0, 60, true }
func (l *lonely) Timeouts() ha.Timeouts                                { return ha.DefaultTimeouts }
func (l *lonely) OnFeed(func())                                        {}
func (l *lonely) SetAlarm(ha.Instant)                                  {}
func (l *lonely) Managed() []ha.SID                                    { return []ha.SID{theVM} }
func (l *lonely) Processes() ([]ha.SID, error)                         { return l.Managed(), nil }
func (l *lonely) Incoming() []ha.SID                                   { return nil }

func (l *lonely) Quiesce(guests []ha.SID, _ ha.Instant, _ func() bool) ([]ha.SID, error) {
	ctx, cancel := context.WithTimeout(l.t.Context(), l.limit)
	defer cancel()
	return l.quiescer.Quiesce(ctx, guests)
}

func (l *lonely) CloseAfterQuiesce([]ha.SID) error {
	l.closedAt = new(l.counters())
	return nil
}

// onlyLog is all that a round needs here.
type onlyLog struct {
	view.Env
	*bed
}

func (j onlyLog) NodeName() string { return j.bed.NodeName() }
func (j onlyLog) Log(e ha.Entry)   { j.bed.Log(e) }

// stop is what the LRM does when its watchdog is about to run out.
func (l *lonely) stop() (closed bool) {
	round := view.New(onlyLog{bed: l.bed})
	round.Services = map[ha.SID]*ha.ServiceStatus{theVM: {Node: round.Node, State: ha.Started}}
	round.LocalServices = round.Services
	return isolation.New(l, round, l, nil).StopGuests()
}

// stall stops the server while a write of the guest is in its socket. The guest writes 18 times a second, and one
// at a time. So if the server has just read one, it has to go on for another try.
func (l *lonely) stall() counters {
	await.True(l.t, "a write that waits", func() bool {
		require.NoError(l.t, l.server.Signal(syscall.SIGSTOP))
		time.Sleep(200 * time.Millisecond)
		out, err := exec.Command("ss", "--unix", "--processes", "--no-header").Output()
		require.NoError(l.t, err)
		for line := range strings.Lines(string(out)) {
			if f := strings.Fields(line); strings.Contains(line, "pid="+strconv.Itoa(l.server.Pid)+",") && f[2] != "0" {
				return true
			}
		}
		require.NoError(l.t, l.server.Signal(syscall.SIGCONT))
		l.progress()
		return false
	})
	return l.counters()
}

// lastWrite lets the server finish all that it has, and returns the disk as it is then.
func (l *lonely) lastWrite() counters {
	require.NoError(l.t, l.server.Signal(syscall.SIGCONT))
	// It serves the next client when it is done with the last.
	out, err := exec.Command("qemu-io", "--format", "raw", "--cmd", "flush", l.export).CombinedOutput()
	require.NoError(l.t, err, "%s", out)
	return l.counters()
}

func TestQemuWritesNothingAfterTheWatchdogIsClosed(t *testing.T) {
	l := newLonely(t)
	require.True(t, l.stop())
	require.Equal(t, *l.closedAt, l.lastWrite())
	await.True(t, "the end of QEMU", l.vm.over)
	require.NoFileExists(t, l.paths.vmFile(theVM, "pid"))
}

func TestQemuWhoseDiskComesBackInTimeIsWaitedFor(t *testing.T) {
	l := newLonely(t)
	stalled := l.stall()
	time.AfterFunc(time.Second, func() { _ = l.server.Signal(syscall.SIGCONT) })
	require.True(t, l.stop())
	require.Greater(t, l.closedAt.Steps, stalled.Steps, "the write that waited has come before")
	require.Equal(t, *l.closedAt, l.lastWrite())
}

func TestQemuWithAStalledDiskKeepsTheWatchdogOpen(t *testing.T) {
	l := newLonely(t)
	l.stall()
	l.limit = qmpWait + time.Second // for a second try
	require.False(t, l.stop())
	require.Nil(t, l.closedAt)
	require.Contains(t, strings.Join(l.log.text(), "\n"), "is reset if its watchdog runs out: vm:100 has not flushed its disks and exited; its storage may hang")
}

// This is why the end of a process is not enough.
func TestQemuThatWasKilledStillWritesAndKeepsTheWatchdogOpen(t *testing.T) {
	l := newLonely(t)
	stalled := l.stall()
	l.vm.kill()
	await.True(t, "the watcher", func() bool { return l.watcher.Killed(theVM) })
	require.False(t, l.stop())
	require.Nil(t, l.closedAt)
	require.Greater(t, l.lastWrite().Steps, stalled.Steps)
}
