//go:build vm

package agent

import (
	"encoding/binary"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/safety/safetytest"
	"pveha/lrm/action"
	"pveha/lrm/remains"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/stallfs"
	"pveha/testbed/kit/wizard"
)

const movedConfig = "nodes/node2/qemu-server/100.conf"

// networkStorage has the LRM test the disk through QEMU, wherever the test has put it.
const networkStorage = "rbd: store\n"

var (
	relocation = action.Command{SID: theVM, UID: "1", State: ha.Relocate, Target: "node2"}
	evacuation = action.Command{
		SID: theVM, UID: "1", State: ha.Relocate, Target: "node2", Evacuation: ha.LostStorage,
		LostStorages: []string{"store"}, DiskFault: ha.Disk{Storage: "store", Fault: "it hangs"},
	}
)

// work executes a command like a new worker, which knows only what is in /run.
func (b *bed) work(cmd action.Command, patience time.Duration) action.Outcome {
	cmd.Permit = safetytest.Start(cmd.SID)
	return action.Execute(b, b.newWorker(patience), cmd, ha.ServiceConfig{Node: "node1"}, true)
}

func (b *bed) newWorker(patience time.Duration) *Agent {
	cfg := b.agent.cfg
	cfg.Remains = &remains.Tracker{Dir: b.locks, Patience: patience}
	return New(cfg)
}

// stallAfterCheck is an agent whose check before a stop has passed, because the storage stalled only afterwards.
type stallAfterCheck struct{ *Agent }

func (stallAfterCheck) CheckStop(ha.SID) error { return nil }

// bootFrom starts the old copy. It returns when the guest writes.
func (b *bed) bootFrom(drive []string) *qemu {
	b.files.Set(vmConfig, diskConfig)
	b.files.Set("storage.cfg", networkStorage)
	b.drive = drive
	old, err := b.start(b.paths.Run)
	require.NoError(b.t, err)
	await.True(b.t, "the first write", func() bool {
		stats, _ := old.result("query-blockstats", "{}")
		return regexp.MustCompile(`"wr_operations": [1-9]`).MatchString(stats)
	})
	return old
}

// writesLate runs the new copy for a moment, and reports whether the disk changes when the old node gets its storage
// back after that.
func (b *bed) writesLate(restore func()) bool {
	require.Contains(b.t, b.files.Text, movedConfig)
	b.drive = asDrive(b.disk.Name())
	successor, err := b.start(b.otherRun)
	require.NoError(b.t, err)
	b.progress()
	successor.kill()
	last := b.counters()
	restore()
	return b.counters() != last
}

// Each of these boots the old copy and cuts it off from its disk, with a write pending. The returned function
// restores the storage and waits for the pending writes.

func stallFile(b *bed, aio string) (restore func()) {
	mount := stallfs.New(b.t, filepath.Dir(b.disk.Name()))
	b.bootFrom(wizard.Drive("cache=none,file.locking=off,aio=" + aio + ",file=" + filepath.Join(mount.Path, "vm-100-disk-0.raw")))
	mount.StallWrites()
	await.True(b.t, "a pending write", func() bool { return mount.Waiting() > 0 })
	return func() {
		mount.Resume()
		await.True(b.t, "the pending writes", func() bool { return mount.Waiting() == 0 })
	}
}

// stallDevice uses a block device that something else has open too, so that QEMU's exit does not flush it.
func stallDevice(b *bed, options string) (restore func()) {
	mount := stallfs.New(b.t, filepath.Dir(b.disk.Name()))
	out, err := exec.Command("losetup", "--find", "--show", filepath.Join(mount.Path, "vm-100-disk-0.raw")).CombinedOutput()
	require.NoError(b.t, err, "%s", out)
	device, err := os.Open(strings.TrimSpace(string(out)))
	require.NoError(b.t, err)
	b.t.Cleanup(func() {
		mount.Resume()
		_ = exec.Command("losetup", "--detach", device.Name()).Run()
		device.Close()
	})
	b.bootFrom(wizard.Drive(options + ",file.locking=off,file=" + device.Name()))
	require.NoError(b.t, device.Sync())
	mount.StallWrites()
	await.True(b.t, "a pending write or a dirty page", func() bool {
		var cached counters
		return mount.Waiting() > 0 || strings.Contains(options, "unsafe") &&
			binary.Read(io.NewSectionReader(device, countersAt, 8), binary.LittleEndian, &cached) == nil && cached != b.counters()
	})
	return func() {
		mount.Resume()
		require.NoError(b.t, device.Sync())
		await.True(b.t, "the pending writes", func() bool { return mount.Waiting() == 0 })
	}
}

// stallNetwork drops the packets that QEMU sends to its NBD server.
func stallNetwork(b *bed) (restore func()) {
	t := b.t
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer listener.Close()
	socket := filepath.Join(t.TempDir(), "nbd")
	server := exec.Command("qemu-nbd", "--socket", socket, "--image-opts", "driver=raw,file.locking=off,file.filename="+b.disk.Name())
	require.NoError(t, server.Start())
	t.Cleanup(func() { _, _ = server.Process.Kill(), server.Wait() })
	var upstream *net.UnixConn
	await.True(t, "the server", func() bool {
		upstream, err = net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
		return err == nil
	})
	accepted := make(chan *net.TCPConn, 1)
	go func() {
		if conn, err := listener.AcceptTCP(); err == nil {
			accepted <- conn
			go io.Copy(conn, upstream)
			io.Copy(upstream, conn)
			upstream.CloseWrite()
		}
	}()
	b.bootFrom(wizard.Drive("file=nbd://" + listener.Addr().String()))
	conn := <-accepted
	raw, err := conn.SyscallConn()
	require.NoError(t, err)
	raw.Control(func(fd uintptr) {
		dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET}}
		require.NoError(t, unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll))
	})
	sendQueue := func() string {
		out, err := exec.Command("ss", "--tcp", "--no-header", "dst", listener.Addr().String()).Output()
		require.NoError(t, err)
		return append(strings.Fields(string(out)), "0", "0", "0")[2]
	}
	await.True(t, "a pending write", func() bool { return len(sendQueue()) >= len("512") })
	return sync.OnceFunc(func() {
		raw.Control(func(fd uintptr) {
			require.NoError(t, unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0))
		})
		await.True(t, "the retransmission", func() bool { return sendQueue() == "0" })
		conn.CloseRead()
		server.Wait()
		conn.Close()
	})
}

var stalls = map[string]struct {
	stall   func(*bed) (restore func())
	remains string
}{
	"thread":     {func(b *bed) func() { return stallFile(b, "threads") }, "does not exit"},
	"uring-file": {func(b *bed) func() { return stallFile(b, "io_uring") }, "does not exit|writes may be pending"},
	"uring-dev":  {func(b *bed) func() { return stallDevice(b, "cache=none,aio=io_uring") }, "writes may be pending"},
	"page-cache": {func(b *bed) func() { return stallDevice(b, "cache=unsafe") }, "writes may be pending"},
	"send-queue": {stallNetwork, "unsent data"},
}

func TestQemuWritesLateUnlessVerified(t *testing.T) {
	for name, c := range stalls {
		t.Run(name, func(t *testing.T) {
			b := newBed(t)
			restore := c.stall(b)
			require.Equal(t, ha.ExitSuccess, action.Execute(b, b.agent, relocation, ha.ServiceConfig{Node: "node1"}, true).Code)
			require.True(t, b.writesLate(restore))
		})
	}
}

func TestQemuStaysWhileItCanWrite(t *testing.T) {
	for name, c := range stalls {
		t.Run(name, func(t *testing.T) {
			b := newBed(t)
			restore := c.stall(b)
			worker := stallAfterCheck{b.newWorker(300 * time.Millisecond)}
			require.NotEmpty(t, action.Execute(b, worker, relocation, ha.ServiceConfig{Node: "node1"}, true).Remains)
			await.True(t, c.remains, func() bool { return regexp.MustCompile(c.remains).MatchString(b.work(evacuation, time.Hour).Remains) })
			for _, state := range []ha.ServiceState{ha.Started, ha.RequestStop, ha.Migrate, ha.RequestStartBalance} {
				out := b.work(action.Command{SID: theVM, UID: "2", State: state, Target: "node2"}, time.Hour)
				require.Equal(t, ha.ExitTryAgain, out.Code, state)
			}
			require.Equal(t, []string{"vm_shutdown: OK"}, b.tasks)
			require.Contains(t, b.files.Text, vmConfig)

			restore()
			await.True(t, "the move", func() bool { return b.work(relocation, time.Hour).Code == ha.ExitSuccess })
			require.False(t, b.writesLate(restore))
		})
	}
}

func TestQemuWithAHangingVolumeIsNotStoppedForARelocation(t *testing.T) {
	b := newBed(t)
	restore := stallFile(b, "threads")
	require.Equal(t, ha.ExitError, b.work(relocation, 300*time.Millisecond).Code)
	require.Empty(t, b.tasks)
	require.Contains(t, b.files.Text, vmConfig)

	restore()
	b.progress()
}

func TestQemuLeavesALostStorage(t *testing.T) {
	b := newBed(t)
	restore := stallNetwork(b)
	require.Equal(t, action.Outcome{Acted: true}, b.work(evacuation, await.Limit))
	require.Empty(t, b.tasks, "the API may hang")
	require.False(t, b.writesLate(restore))
}
