//go:build vm

package agent

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/diskstate"
	"pveha/lrm/remains"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/stallfs"
	"pveha/testbed/kit/wizard"
)

// bootIdle starts a VM that never accesses its disk, because the image has no boot sector.
func (b *bed) bootIdle(drive []string) *qemu {
	require.NoError(b.t, os.WriteFile(b.disk.Name(), make([]byte, 1<<20), 0o600))
	b.files.Set(vmConfig, diskConfig)
	b.files.Set("storage.cfg", networkStorage)
	b.drive = drive
	vm, err := b.start(b.paths.Run)
	require.NoError(b.t, err)
	await.True(b.t, "the firmware's search for a boot sector", func() bool { return b.hasReadOnce(vm) })
	return vm
}

func (b *bed) hasReadOnce(vm *qemu) bool {
	stats, err := vm.result("query-blockstats", "{}")
	require.NoError(b.t, err)
	return strings.Contains(stats, `"rd_operations": 1,`)
}

// watchDisks watches the VM until the end of the test. The returned function waits until the finding has a fault, or
// is "works", and returns it.
func (b *bed) watchDisks(access diskstate.Access) (awaitFinding func(want string) ha.Disk) {
	cfg := b.agent.cfg
	cfg.Remains = &remains.Tracker{Dir: b.locks, Patience: 2 * time.Second}
	var latest atomic.Pointer[ha.Disk]
	var watch sync.WaitGroup
	ctx, cancel := context.WithCancel(b.t.Context())
	watch.Go(func() {
		New(cfg).WatchDisks(ctx, theVM, "store", access, func(disk ha.Disk, known bool) {
			if known {
				latest.Store(&disk)
			}
		})
	})
	b.t.Cleanup(func() {
		cancel()
		watch.Wait()
	})
	return func(want string) (found ha.Disk) {
		await.True(b.t, want, func() bool {
			disk := latest.Load()
			if disk == nil {
				return false
			}
			found = *disk
			return cmp.Or(found.Fault, "works") == want
		})
		return found
	}
}

func TestQemuWithAWorkingDiskIsNotKilled(t *testing.T) {
	bootTestable := func(b *bed, drive []string) *qemu { return b.bootIdle(withoutIOThread(drive)) }
	for _, attach := range []func(string) []string{asDrive, asBlockdev} {
		for _, boot := range []func(*bed, []string) *qemu{(*bed).bootFrom, bootTestable} {
			b := newBed(t)
			vm := boot(b, attach(b.disk.Name()))
			b.watchDisks(diskstate.MayTest)("works")
			require.Equal(t, ha.ExitError, b.work(evacuation, await.Limit).Code)
			require.Contains(t, b.log.text(), "err service vm:100 is left running: requests to its disk no longer hang or fail")
			require.False(t, vm.over())
			require.Empty(t, b.tasks)
		}
	}
}

// The evidence against its disk may be older than the return of the storage.
func TestQemuThatIsIdleWithAnIOThreadIsNeitherReadNorKilled(t *testing.T) {
	for _, attach := range attachments {
		b := newBed(t)
		vm := b.bootIdle(attach(b.disk.Name()))
		require.Equal(t, ha.ExitError, b.work(evacuation, await.Limit).Code)
		require.Equal(t, "running", b.state(vm))
		require.True(t, b.hasReadOnce(vm))
	}
}

func TestQemuShowsAHungRequestInItsQueue(t *testing.T) {
	virtioBlock := []string{"-object", "iothread,id=iothread-virtio0", "-device", "virtio-blk-pci,id=virtio0,drive=drive-scsi0,iothread=iothread-virtio0"}
	for key, devices := range map[string][]string{"scsi0": wizard.Devices(), "virtio0": virtioBlock} {
		t.Run(key, func(t *testing.T) {
			b := newBed(t)
			mount, image := b.mountImage()
			drive := withDevices(wizard.Drive("cache=none,file.locking=off,file="+image), devices...)
			b.bootFrom(append(drive, "-smp", "4")) // each processor has a queue
			queueOf := func(key string) diskstate.Queue {
				queue, err := b.agent.cfg.Paths.monitor(theVM).queueOf(key)
				require.NoError(t, err)
				return queue
			}

			mount.StallWrites()
			var stalled diskstate.Queue
			await.True(t, "a pending write", func() bool {
				stalled = queueOf(key)
				return mount.Waiting() > 0 && stalled.Pending == 1
			})
			require.Zero(t, queueOf("scsi1"))
			require.Zero(t, queueOf("sata0"))
			mount.Resume()
			await.True(t, "its end", func() bool { return queueOf(key).Returned > stalled.Returned })
		})
	}
}

// mountImage makes the disk an image of a storage on a mount that can be stalled, and returns the path of that image.
func (b *bed) mountImage() (mount *stallfs.Mount, image string) {
	backing := b.t.TempDir()
	require.NoError(b.t, os.MkdirAll(filepath.Join(backing, "images", "100"), 0o755))
	require.NoError(b.t, os.Link(b.disk.Name(), filepath.Join(backing, "images", "100", "vm-100-disk-0.raw")))
	mount = stallfs.New(b.t, backing)
	return mount, filepath.Join(mount.Path, "images", "100", "vm-100-disk-0.raw")
}

func TestQemuThatIsIdleOnAHungMountIsReportedAndLeftAlone(t *testing.T) {
	for name, storage := range map[string]string{"through QEMU": networkStorage, "directly": "nfs: store\n\tpath "} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t)
			mount, image := b.mountImage()
			drive := wizard.Drive("cache=none,file.locking=off,file=" + image)
			if storage == networkStorage {
				drive = withoutIOThread(drive)
			}
			vm := b.bootIdle(drive)
			if storage != networkStorage {
				b.files.Set("storage.cfg", storage+mount.Path)
			}
			awaitFinding := b.watchDisks(diskstate.MayTest)
			awaitFinding("works")

			mount.Stall()
			require.Contains(t, awaitFinding("requests to its disk scsi0 hang").Obstacle, image)
			require.Equal(t, ha.ExitError, b.work(evacuation, time.Second).Code)
			require.Equal(t, "running", b.state(vm))

			mount.Fail(syscall.EIO)
			awaitFinding("requests to its disk scsi0 fail")
			mount.Resume()
			awaitFinding("works")
		})
	}
}

func TestQemuThatWritesDisprovesAFailedReadOfItsImage(t *testing.T) {
	b := newBed(t)
	mount, _ := b.mountImage()
	b.bootFrom(asDrive(b.disk.Name()))
	b.files.Set("storage.cfg", "nfs: store\n\tpath "+mount.Path)
	mount.Fail(syscall.ESTALE)
	disks, err := b.agent.disksOn(theVM, []string{"store"})
	require.NoError(t, err)
	probe := b.agent.newVMProbe(theVM, disks, diskstate.MayTest)
	defer probe.close()
	await.True(t, "the failure of the read", func() bool {
		probe.observe()
		return probe.files.finding().Fault != ""
	})
	require.Empty(t, probe.finding().Fault)
	require.Equal(t, action.DisksWork, b.agent.TestDisks(theVM, []string{"store"}))
}

func TestQemuThatCannotReachItsServerIsReported(t *testing.T) {
	b := newBed(t)
	restore := stallNetwork(b)
	require.Empty(t, b.watchDisks(diskstate.ObserveOnly)("requests to its disk scsi0 hang").Obstacle)
	b.living()[0].kill()
	restore()
}

func TestQemuIsRecordedAgainWhenItsFilesChange(t *testing.T) {
	b := newBed(t)
	backing := t.TempDir()
	put(t, string(make([]byte, 4096)), backing, "second.raw")
	image := filepath.Join(stallfs.New(t, backing).Path, "second.raw")
	vm := b.bootFrom(asDrive(b.disk.Name()))
	cfg := b.agent.cfg
	cfg.Remains = &remains.Tracker{Dir: b.locks}
	w := NewWatcher(cfg)
	defer w.Close()
	await.True(t, "the watch", func() bool { alive, _ := w.Alive(theVM); return alive })
	isRecorded := func(path string) bool {
		text, _ := os.ReadFile(filepath.Join(b.locks, "vm:100.instance")) // it may not be written yet
		return bytes.Contains(text, []byte(path))
	}

	b.send(vm, "blockdev-add", `{"driver":"file","node-name":"second","locking":"off","filename":"`+image+`"}`)
	b.send(vm, "device_add", `{"driver":"virtio-blk-pci","id":"virtio1","drive":"second"}`)
	openFiles := w.recordChanged(nil)
	require.True(t, isRecorded(image))

	b.send(vm, "device_del", `{"id":"virtio1"}`)
	b.send(vm, "system_reset", "{}") // this guest does not release a device by itself
	await.True(t, "the unplug", func() bool {
		_, err := vm.result("blockdev-del", `{"node-name":"second"}`)
		return err == nil
	})
	w.recordChanged(openFiles)
	require.False(t, isRecorded(image))
}
