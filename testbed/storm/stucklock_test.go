package storm

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/store"
	"pveha/testbed/storm/scenario"
)

const (
	configLock = "priv/lock/domain-ha"
	// lockPin keeps the lock from expiring, because pmxcfs removes no directory that has a file in it.
	lockPin = configLock + "/pin"
)

var selfFencing = setup{"default", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}

// pinConfigLock leaves the lock of the configuration behind, with these commands in the queue.
func (b fenceBed) pinConfigLock(queue string) {
	files := b.master().Emu
	require.NoError(b.t, files.Mkdir(configLock))
	require.NoError(b.t, files.Create(lockPin))
	require.NoError(b.t, files.Write(store.CommandsFile, []byte(queue)))
}

// failover cuts the power of a node, and returns how many seconds pass until one of its guests is recovered.
func (b fenceBed) failover() float64 {
	b.standby().CutPower(time.Hour)
	return b.until("recover service")
}

func TestStuckConfigLockDelaysNoRecovery(t *testing.T) {
	usual := selfFencing.start(t)
	usual.pass(time.Minute)
	want := usual.failover()
	for name, queue := range map[string]string{"empty queue": "", "queued command": "stop vm:100 0\n"} {
		t.Run(name, func(t *testing.T) {
			b := selfFencing.start(t)
			b.pinConfigLock(queue)
			b.pass(time.Minute)
			require.InDelta(t, want, b.failover(), pollInterval)
			b.pass(5 * time.Minute)
			require.Equal(t, 1, strings.Count(b.log(), "=> master"), "the master does not step down")
			require.Equal(t, queue, string(b.master().Emu.Disk().File(store.CommandsFile)))
		})
	}
}

func TestMasterWaitsOnceForAStuckConfigLock(t *testing.T) {
	b := selfFencing.start(t)
	b.pinConfigLock("stop vm:100 0\n")
	b.until("commands stay queued until the lock is free")
	waits := strings.Count(b.log(), "trying to acquire")
	b.pass(5 * time.Minute)
	require.Equal(t, waits, strings.Count(b.log(), "trying to acquire"))
	require.Equal(t, 1, strings.Count(b.log(), "commands stay queued"))
	require.NotContains(t, b.log(), "got crm command")

	require.NoError(t, b.master().Emu.Unlink(lockPin))
	b.until("lock 'domain-ha' is free again")
	b.until("vm:100 is stopped")
	require.Equal(t, 1, strings.Count(b.log(), "got crm command"))
}

// No command could remove this lock, because each waits for only ten seconds.
func TestMasterRemovesAnAbandonedConfigLockThatItDoesNotNeed(t *testing.T) {
	b := selfFencing.start(t)
	files := b.master().Emu
	require.NoError(t, b.standby().Emu.Mkdir(configLock))
	b.Nodes[0].StepClock(-time.Hour)
	b.pass(store.LockLifetime)
	require.NoError(t, files.Open(configLock), "its holder may still work")
	b.pass(time.Minute)
	require.Error(t, files.Open(configLock))
	require.NotContains(t, b.log(), "trying to acquire")
}
