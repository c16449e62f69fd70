package pve_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/pve"
	"pveha/testbed/kit/fake"
	"pveha/testbed/nodes"
)

// answering returns an environment on a pmxcfs that only answers questions.
func answering(t *testing.T, ipc *nodes.Answers, workers pve.Workers) (*pve.LRM, *fake.Journal) {
	t.Helper()
	cfg, _, lines := ipc.Config(t)
	env, err := pve.New(pve.Config{Config: cfg, Workers: workers, SystemBus: "unix:path=/nowhere/bus"})
	require.NoError(t, err)
	t.Cleanup(env.Close)
	return env, lines
}

func TestSettingsAreReadFromTheDatacenterFile(t *testing.T) {
	ipc := &nodes.Answers{Members: nodes.ThreeMembers, Files: map[string]string{}}
	l, lines := answering(t, ipc, nil)
	for _, s := range []struct {
		file    string
		workers int
		policy  ha.ShutdownPolicy
	}{
		{"", 4, ha.PolicyConditional},
		{"max_workers: 7\nha: shutdown_policy=migrate\n", 7, ha.PolicyMigrate},
		{"crs: ha=static\nmax_workers: 1\n", 1, ha.PolicyConditional},
	} {
		ipc.Files["datacenter.cfg"] = s.file
		workers, err := l.MaxWorkers()
		require.NoError(t, err)
		require.Equal(t, s.workers, workers, s.file)
		policy, err := l.ShutdownPolicy()
		require.NoError(t, err)
		require.Equal(t, s.policy, policy, s.file)
	}
	require.Empty(t, lines.Texts())

	ipc.Files["datacenter.cfg"] = "max_workers: many\n"
	for range 3 {
		workers, err := l.MaxWorkers()
		require.NoError(t, err)
		require.Equal(t, 4, workers)
	}
	require.Len(t, lines.Texts(), 1, "the problems of a file are logged once, until it changes: %q", lines.Texts())

	ipc.Fail = map[string]syscall.Errno{"file datacenter.cfg": syscall.EIO}
	_, err := l.MaxWorkers()
	require.ErrorIs(t, err, syscall.EIO)
	_, err = l.ShutdownPolicy()
	require.ErrorIs(t, err, syscall.EIO)
}
