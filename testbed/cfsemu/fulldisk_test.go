package cfsemu_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/cfsemu"
	"pveha/testbed/kit/await"
)

// withFailedDatabase returns a cluster in which node3 could not store the creation of the file "first".
func withFailedDatabase(t *testing.T) *bed {
	t.Helper()
	b := newBed(t, cfsemu.MeasuredTiming())
	require.NoError(t, b.SetDiskFull("node3", true))
	require.False(t, b.n3.DatabaseFailed(), "nothing was written yet")
	require.Zero(t, counted(t, b.n1, "clinfo", func() { require.NoError(t, b.n1.Create("first")) }))
	require.True(t, b.n3.DatabaseFailed())
	return b
}

// restartNode3 returns at the moment at which the new pmxcfs tries to join.
func (b *bed) restartNode3() {
	b.t.Helper()
	require.NoError(b.t, b.Crash("node3"))
	require.NoError(b.t, b.Start("node3"))
	b.clock.Advance(cfsemu.MeasuredTiming().Start)
}

// createOnNode3 returns when pmxcfs has the call, with a channel for its result. A fault without an effect counts the call.
func (b *bed) createOnNode3(file string) <-chan error {
	b.t.Helper()
	counter, err := b.Inject(cfsemu.Fault{Node: "node3", Op: cfsemu.OpCreate, Kind: cfsemu.FaultTruncate, Count: 1})
	require.NoError(b.t, err)
	result := make(chan error, 1)
	go func() { result <- b.n3.Create(file) }()
	await.True(b.t, "the call has begun", func() bool { return b.Hits(counter) > 0 })
	return result
}

// requireOnlyTheFilesAreCutOff checks that node3 is online and has quorum, but misses a new file.
func (b *bed) requireOnlyTheFilesAreCutOff(file string) {
	t := b.t
	t.Helper()
	require.NoError(t, b.n1.Create(file), "the others are not delayed")
	requireMembers(t, b.n1, "123", true)
	requireMembers(t, b.n3, "123", true)
	errno(t, syscall.ENOENT, b.n3.Open(file))
	require.False(t, b.n3.Member())
	for from, to := range map[*cfsemu.Node]*cfsemu.Node{b.n1: b.n3, b.n3: b.n1} {
		require.NoError(t, from.IPC().SetStatus("kv/probe", []byte(file)))
		value, err := to.IPC().Status(from.Name(), "kv/probe")
		require.NoError(t, err)
		require.Equal(t, file, string(value))
	}
}

func TestFullDiskHaltsARunningPmxcfs(t *testing.T) {
	b := withFailedDatabase(t)
	b.requireOnlyTheFilesAreCutOff("second")
	hangs := b.createOnNode3("own")
	require.NoError(t, b.SetDiskFull("node3", false))
	b.seconds(3600)
	b.requireOnlyTheFilesAreCutOff("third")
	require.Empty(t, hangs)
	b.restartNode3()
	errno(t, syscall.ECONNABORTED, <-hangs)
	errno(t, syscall.ENOENT, b.n1.Open("own"))
	require.NoError(t, b.n3.Open("third"))
	require.NoError(t, b.n3.Create("own"))
}

func TestChangeThatFindsTheDiskFullTakesEffectElsewhere(t *testing.T) {
	b := newBed(t, cfsemu.MeasuredTiming())
	require.NoError(t, b.SetDiskFull("node3", true))
	errno(t, syscall.EIO, b.n3.Create("own"))
	require.NoError(t, b.n1.Open("own"))
	require.NoError(t, b.n3.Open("own"), "it is in the memory")
	b.restartNode3()
	errno(t, syscall.ENOENT, b.n3.Open("own"), "it is not on the disk")
}

func TestPmxcfsThatStartsOnAFullDiskTriesToJoinEveryTwelveSeconds(t *testing.T) {
	b := withFailedDatabase(t)
	b.restartNode3()
	require.Zero(t, counted(t, b.n1, "clinfo", func() {
		for _, file := range []string{"second", "third"} {
			b.requireOnlyTheFilesAreCutOff(file)
			blocks := b.waits(func() error { return b.n3.Create("own") })
			b.seconds(5)
			require.Empty(t, blocks)
			b.seconds(1)
			errno(t, syscall.EBUSY, <-blocks)
			errno(t, syscall.EBUSY, b.n3.Mkdir("own"))
			b.seconds(6)
		}
	}))
}

func TestFreeSpaceBringsOneUpdateAndNoRepair(t *testing.T) {
	b := withFailedDatabase(t)
	b.restartNode3()
	b.requireOnlyTheFilesAreCutOff("second")
	require.NoError(t, b.SetDiskFull("node3", false))
	b.seconds(12)
	require.NoError(t, b.n3.Open("second"))
	b.requireOnlyTheFilesAreCutOff("third")
	b.seconds(3600)
	b.requireOnlyTheFilesAreCutOff("fourth")
	b.restartNode3()
	require.NoError(t, b.n3.Open("fourth"))
	require.False(t, b.n3.DatabaseFailed())
}

func TestHaltedPmxcfsOutlastsARestartOfCorosync(t *testing.T) {
	b := withFailedDatabase(t)
	require.NoError(t, b.SetDiskFull("node3", false))
	require.NoError(t, b.StopCorosync("node3"))
	require.NoError(t, b.StartCorosync("node3"))
	b.seconds(60)
	b.requireOnlyTheFilesAreCutOff("second")
}
