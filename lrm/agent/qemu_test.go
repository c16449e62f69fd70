//go:build vm

package agent

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/safety/safetytest"
	"pveha/lrm/action"
	"pveha/testbed/kit/await"
)

// These tests kill the source of a live migration between real QEMUs: make vm-migration. The test plays the
// task on the source, the master, and the LRM on the target, whose worker is real.

const (
	sourceNode   = "node2"
	sourceConfig = "nodes/node2/qemu-server/100.conf"
	plainConfig  = "memory: 128\n"
)

// moment is when the source dies.
type moment int

const (
	inTransfer    moment = iota
	afterTransfer        // the configuration has not moved
	afterHandover        // it has, with its lock
	afterResume          // only the lock is left
)

// breakOff boots the guest on the source, migrates it, and kills the source. It returns the QEMU on the
// target, and what the LRM there has recorded when it gets the service.
func (b *bed) breakOff(when moment, paused bool) (*qemu, ha.Migration) {
	t := b.t
	source, err := b.start(b.otherRun)
	require.NoError(t, err)
	b.progress()
	if paused {
		b.send(source, "stop", "{}")
	}
	b.files.Set(sourceConfig, "lock: migrate\n"+plainConfig)
	target, err := b.start(b.paths.Run, "-incoming", "unix:/run/qemu-server/100.migrate", "-S")
	require.NoError(t, err)

	if when == inTransfer {
		b.send(source, "migrate-set-parameters", `{"max-bandwidth":65536}`)
		require.NoError(t, await.Receive(t, "a part of the memory", b.migrate(source, target, 64<<10)))
		require.Equal(t, "active", b.send(source, "query-migrate", "{}"))
	} else {
		b.migrate(source, target, math.MaxInt64)
		await.True(t, "the end of the transfer", func() bool {
			return b.state(source) == ha.RunStateHanded && b.state(target) == ha.RunStatePaused
		})
	}
	if when >= afterHandover {
		require.NoError(t, b.files.Rename(t.Context(), sourceConfig, vmConfig))
	}
	if when >= afterResume {
		b.send(target, "cont", "{}")
	}
	source.kill()

	if when < afterHandover { // as steal in crm/execute.go
		_, err := guest.RemoveLocks(t.Context(), b.files, theVM, []string{ha.LockMigrate}, sourceNode)
		require.NoError(t, err)
		require.NoError(t, guest.Steal(t.Context(), b.files, theVM, sourceNode, b.NodeName()))
	}
	// As reviewTarget in lrm/internal/inventory/resume.go: void if the source is gone and the configuration has not come with its lock.
	record := ha.Migration{From: sourceNode, Paused: paused, Void: when < afterHandover}
	if !record.Paused && !record.Void {
		record.ResumeOn = b.NodeName()
	}
	return target, record
}

// command executes the master's command to start the service, and repeats it as the LRM does.
func (b *bed) command(record ha.Migration) {
	o := action.Command{SID: theVM, UID: "uid", State: ha.Started, Migration: record}
	await.True(b.t, "the end of the order", func() bool {
		o.Permit = safetytest.Start(o.SID)
		out := action.Execute(b, b.agent, o, ha.ServiceConfig{Node: b.NodeName()}, true)
		require.NoError(b.t, out.Err)
		o.Lock = out.Lock
		if out.Code != ha.ExitTryAgain {
			require.Equal(b.t, ha.ExitSuccess, out.Code)
			return true
		}
		return false
	})
}

// theOne returns the only QEMU, after it has checked that nothing else is left of the migration.
func (b *bed) theOne(tasks ...string) *qemu {
	living := b.living()
	require.Len(b.t, living, 1)
	require.Equal(b.t, b.paths.Run, living[0].run)
	require.Equal(b.t, map[string]string{vmConfig: plainConfig}, b.files.Text)
	b.mu.Lock()
	defer b.mu.Unlock()
	require.Equal(b.t, tasks, b.tasks)
	return living[0]
}

// Nothing but the HA stack keeps a second QEMU from the image.
func TestQemuHasNoImageLock(t *testing.T) {
	b := newBed(t)
	for _, attach := range []func(string) []string{asDrive, asDrive, asBlockdev, asBlockdev} {
		b.drive = attach(b.disk.Name())
		_, err := b.start(t.TempDir(), "-S")
		require.NoError(t, err)
	}
	require.Len(t, b.living(), 4)
}

func TestQemuRunsOnce(t *testing.T) {
	for name, c := range map[string]struct {
		when  moment
		left  string // the state of the QEMU on the target
		tasks []string
		boots uint32
	}{
		"in the transfer":    {inTransfer, ha.RunStateEmpty, []string{"vm_start: OK"}, 2},
		"after the transfer": {afterTransfer, ha.RunStatePaused, []string{"vm_start: OK"}, 2},
		"before the resume":  {afterHandover, ha.RunStatePaused, []string{"vm_resume: OK"}, 1},
		"after the resume":   {afterResume, ha.RunStateRunning, nil, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t)
			left, record := b.breakOff(c.when, false)
			require.Equal(t, c.left, b.state(left))
			// The LRM may still have its record when it checks the guest again.
			for range 2 {
				b.command(record)
				q := b.theOne(c.tasks...)
				require.Equal(t, c.boots == 1, q == left, "whether it is the process that has arrived")
				require.Equal(t, ha.RunStateRunning, b.state(q))
				require.Equal(t, c.boots, b.progress().Boots)
			}
		})
	}
}

func TestQemuStaysPaused(t *testing.T) {
	b := newBed(t)
	left, record := b.breakOff(afterHandover, true)
	before := b.counters()
	b.command(record)
	require.Same(t, left, b.theOne())
	require.Equal(t, ha.RunStatePaused, b.state(left))
	require.Equal(t, before, b.counters())

	require.NoError(t, b.task("vm_resume", false), "an administrator can resume it")
	require.Equal(t, before.Boots, b.progress().Boots)
}

// The source may have run the VM since the transfer, so the paused memory may be older than the disk.
func TestQemuPausedWithoutAHandoverBootsAgain(t *testing.T) {
	b := newBed(t)
	left, record := b.breakOff(afterTransfer, true)
	b.command(record)
	q := b.theOne("vm_start: OK")
	require.NotSame(t, left, q)
	require.Equal(t, ha.RunStateRunning, b.state(q))
	require.Equal(t, uint32(2), b.progress().Boots)
}
