package pve_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm"
	"pveha/crm/placement"
	"pveha/crm/pve"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node"
	"pveha/node/linkwatch"
	"pveha/pmxcfsio"
	"pveha/testbed/cfsemu"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
	"pveha/testbed/nodes"
)

// answering returns an environment with a pmxcfs that only answers queries.
func answering(t *testing.T, ipc *nodes.Answers) (*pve.CRM, *nodes.TickClock, *fake.Journal) {
	t.Helper()
	cfg, clock, lines := ipc.Config(t)
	env, err := pve.New(pve.Config{Config: cfg})
	require.NoError(t, err)
	t.Cleanup(env.Close)
	return env, clock, lines
}

func TestPmxcfsFiles(t *testing.T) {
	t.Run("empty queue is not written", func(t *testing.T) {
		w := nodes.New(t)
		n := w.Cluster.Node("node1")
		require.NoError(t, n.Replace(store.CommandsFile, nil))
		require.NoError(t, n.Utime(store.CommandsFile, time.Unix(1000, 0)))
		content, err := w.CRM("node1").TakeCommands()
		require.NoError(t, err)
		require.Empty(t, content)
		a, err := n.Stat(store.CommandsFile)
		require.NoError(t, err)
		require.Equal(t, int64(1000), a.Mtime.Unix())
	})

	// If the file system hangs, every call of the daemon returns an error in the end.
	t.Run("file system that hangs fails every call", func(t *testing.T) {
		w := nodes.New(t)
		fs, err := pmxcfsio.New(pmxcfsio.Config{
			Root: w.Mounts.Path("node1"), ReadTimeout: 200 * time.Millisecond, WriteTimeout: 400 * time.Millisecond,
		})
		require.NoError(t, err)
		var lines fake.Journal
		c, err := pve.New(pve.Config{Config: node.Config{Node: "node1", Files: node.Pmxcfs{FS: fs}, Log: lines.Log, StateDir: t.TempDir(), Links: linkwatch.Config{Off: true}}})
		require.NoError(t, err)
		t.Cleanup(c.Close)
		_, err = w.Cluster.Inject(cfsemu.Fault{Node: "node1", Kind: cfsemu.FaultHang})
		require.NoError(t, err)
		defer w.Cluster.ClearFaults()
		require.False(t, c.Refresh())
		require.False(t, c.Quorate())
		require.False(t, c.ManagerLock())
		for name, call := range map[string]func() error{
			"read status":  func() error { _, err := c.ReadManagerStatus(); return err },
			"write status": func() error { return c.WriteManagerStatus(&ha.ManagerStatus{}) },
			"services":     func() error { _, _, err := c.Services(); return err },
			"members":      func() error { _, err := c.Members(); return err },
			"steal":        func() error { return c.Steal("vm:101", "node1", "node2") },
			"commands":     func() error { _, err := c.TakeCommands(); return err },
		} {
			err := call()
			require.Error(t, err, name)
			require.True(t, errors.Is(err, store.ErrTimeout) || errors.Is(err, context.DeadlineExceeded), "%s: %v", name, err)
		}
	})

	// Commands open the environment of a master to view the cluster. They must leave the fence
	// record to the daemon.
	t.Run("environment that is opened changes nothing", func(t *testing.T) {
		dir := t.TempDir()
		record := filepath.Join(dir, "crm-fence.json")
		require.NoError(t, os.WriteFile(record, []byte(`{"boot":"another","armed":"2026-11-22T10:00:00Z"}`), 0o600))
		cfg, _, lines := (&nodes.Answers{}).Config(t)
		cfg.StateDir = dir
		c, err := pve.New(pve.Config{Config: cfg})
		require.NoError(t, err)
		defer c.Close()
		require.FileExists(t, record)
		require.Empty(t, lines.Texts())
		c.ReportReset()
		await.True(t, "the rename of the record", func() bool {
			_, err := os.Stat(record)
			return errors.Is(err, os.ErrNotExist)
		})
		require.True(t, lines.Has("this node went down while its watchdog was active"))
	})
}

// A write may time out and still succeed. In that case, commands must neither be lost nor
// carried out twice.
func TestCommandsOfAWriteThatTimedOutAreNeitherLostNorRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		after bool // the write happened
		later string
		want  string
	}{
		"the write failed":                          {false, "", "arm-ha\n"},
		"the write failed, and more came":           {false, "disarm-ha freeze", "arm-ha\ndisarm-ha freeze\n"},
		"the write happened":                        {true, "", "arm-ha\n"},
		"the write happened, and more came":         {true, "disarm-ha freeze", "arm-ha\ndisarm-ha freeze\n"},
		"the write happened, and it was said again": {true, "arm-ha", "arm-ha\n"},
	} {
		t.Run(name, func(t *testing.T) {
			w := nodes.New(t)
			env := w.CRM("node1")
			require.True(t, env.ManagerLock())
			w.Queue("arm-ha")
			_, err := w.Cluster.Inject(cfsemu.Fault{
				Node: "node1", Op: cfsemu.OpRename, Path: store.CommandsFile,
				Kind: cfsemu.FaultError, Errno: syscall.EBUSY, After: c.after, Count: 1,
			})
			require.NoError(t, err)
			content, err := env.TakeCommands()
			require.ErrorIs(t, err, store.ErrBusy)
			require.Empty(t, content)
			if c.later != "" {
				w.Queue(c.later)
			}
			waits, err := env.CommandsPending()
			require.NoError(t, err)
			require.True(t, waits)
			require.Equal(t, c.want, take(t, env))
			require.Empty(t, take(t, env))
		})
	}
}

func take(t *testing.T, env crm.Env) string {
	t.Helper()
	content, err := env.TakeCommands()
	require.NoError(t, err)
	return content
}

// The next master takes the commands in the queue, so the last one must forget those that
// it has kept.
func TestCommandsAreForgottenWithTheLock(t *testing.T) {
	w := nodes.New(t)
	env := w.CRM("node1")
	require.True(t, env.ManagerLock())
	w.Queue("arm-ha")
	_, err := w.Cluster.Inject(cfsemu.Fault{
		Node: "node1", Op: cfsemu.OpRename, Path: store.CommandsFile, Kind: cfsemu.FaultError, Errno: syscall.EBUSY, Count: 1,
	})
	require.NoError(t, err)
	_, err = env.TakeCommands()
	require.Error(t, err)
	require.NoError(t, w.Cluster.Partition("node1"))
	require.False(t, env.ManagerLock())
	require.Equal(t, "arm-ha\n", take(t, w.CRM("node2")))
	require.NoError(t, w.Cluster.Heal("node1"))
	require.Empty(t, take(t, env))
}

func TestSchedulingIsReadFromTheDatacenterFile(t *testing.T) {
	ipc := &nodes.Answers{Members: nodes.ThreeMembers, Files: map[string]string{}, KV: nodes.Versions("9.2.11", "", "9.1.14")}
	c, _, lines := answering(t, ipc)
	for _, s := range []struct {
		file string
		want func(*placement.Scheduling)
	}{
		{"", func(*placement.Scheduling) {}},
		{"max_workers: 7\n", func(*placement.Scheduling) {}},
		{
			"crs: ha=dynamic,ha-rebalance-on-start=1,ha-auto-rebalance=1,ha-auto-rebalance-threshold=25," +
				"ha-auto-rebalance-method=topsis,ha-auto-rebalance-hold-duration=2.5,ha-auto-rebalance-margin=5\n",
			func(s *placement.Scheduling) {
				s.Mode, s.RebalanceOnStart = placement.SchedulerDynamic, true
				s.AutoRebalance = placement.AutoRebalance{Enabled: true, Threshold: 25, Hold: 3, Margin: 5, Method: usage.TOPSIS}
			},
		},
		{"crs: ha=static\nmax_workers: 1\n", func(s *placement.Scheduling) { s.Mode = placement.SchedulerStatic }},
	} {
		ipc.Files["datacenter.cfg"] = s.file
		want := placement.DefaultScheduling()
		s.want(&want)
		got, err := c.Scheduling()
		require.NoError(t, err)
		require.Equal(t, want, got, s.file)
	}
	require.Empty(t, lines.Texts())

	ipc.Fail = map[string]syscall.Errno{"file datacenter.cfg": syscall.EIO}
	_, err := c.Scheduling()
	require.ErrorIs(t, err, syscall.EIO)
	require.ErrorContains(t, err, "unable to get HA settings from datacenter.cfg - ")
}
