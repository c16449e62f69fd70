package cfsemu

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// picture returns the content of a tree as text.
func (t *tree) picture() []string {
	var lines []string
	var walk func(path string, e *entry)
	walk = func(path string, e *entry) {
		lines = append(lines, fmt.Sprintf("%s %v %d %d %d %d %d %q", path, e.isDir, e.inode, e.version, e.writer, e.mtime, e.size, e.data))
		for _, child := range e.entries {
			walk(path+"/"+child.name, child)
		}
	}
	walk("", t.root)
	slices.Sort(lines)
	return lines
}

// someName returns one of a few names, so that calls affect the same files.
func someName(r *rand.Rand) string {
	return []string{
		"ha/manager_status", "ha/a", "ha", "d", "d/e", "d/e/f", "priv/lock", "priv/lock/l", "priv/lock/l/f", "priv/lock/m", "corosync.conf",
		"nodes/node1/qemu-server/100.conf", "nodes/node2/qemu-server/100.conf", "nodes/node2/lxc/100.conf", "nodes/node1/lxc/200.conf", "",
	}[r.IntN(16)]
}

func someCall(r *rand.Rand, c *Cluster, clock *ManualClock) {
	n := c.nodes[r.IntN(len(c.nodes))]
	name, other := someName(r), someName(r)
	switch r.IntN(14) {
	case 0, 1:
		_ = n.Mkdir(name)
	case 2:
		_ = n.Rmdir(name)
	case 3:
		_ = n.Unlink(name)
	case 4, 5:
		_ = n.Create(name)
	case 6:
		_, _ = n.WriteAt(name, make([]byte, r.IntN(10)), int64(r.IntN(10)))
	case 7:
		if a, err := n.Stat(name); err == nil && a.Size > 0 { // reading an extended empty file would crash pmxcfs
			_ = n.Truncate(name, int64(r.IntN(20)))
		}
	case 8, 9:
		_ = n.Rename(name, other)
	case 10:
		_ = n.Touch(name)
	case 11:
		_ = n.Utime(name, time.Unix(0, 0))
	case 12:
		_ = n.Replace(name, []byte("replaced"))
	case 13:
		clock.Advance(time.Duration(r.IntN(60)) * time.Second)
	}
}

// Whatever calls are made on any node, connected nodes have the same files and the same
// list of guests. A newly created list has the same IDs, except for those removed by
// the bug with directories.
func TestReplicasAgree(t *testing.T) {
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 1))
		clock := NewManualClock(time.Unix(1_795_295_841, 0))
		c, err := New(Config{Nodes: []string{"node1", "node2", "node3"}, Clock: clock})
		require.NoError(t, err)
		for range 500 {
			someCall(r, c, clock)
		}
		require.NoError(t, c.SetDelay("node2", 3*time.Second))
		called, ticked := make(chan struct{}), make(chan struct{})
		go func() { // the calls of a delayed node wait for the clock
			defer close(ticked)
			for {
				select {
				case <-called:
					return
				default:
					clock.Advance(time.Second)
					runtime.Gosched()
				}
			}
		}()
		for range 50 {
			someCall(r, c, clock)
		}
		close(called)
		<-ticked
		clock.Advance(time.Hour)
		for _, n := range c.nodes {
			require.Equal(t, StateRunning, n.State()) // also runs all events that are due
			require.Equal(t, c.nodes[0].pmxcfs.db.tree.picture(), n.pmxcfs.db.tree.picture(), "seed %d, %s", seed, n.name)
			require.Equal(t, c.nodes[0].pmxcfs.db.guests.ids, n.pmxcfs.db.guests.ids)
			var anew guestList
			anew.rebuild(n.pmxcfs.db.tree)
			require.Subset(t, anew.sorted(), n.pmxcfs.db.guests.sorted())
		}
		require.NoError(t, c.Close())
	}
}

// After partitions, crashes and any calls in between, the nodes of a repaired cluster
// agree on the files of the part that had quorum.
func TestReplicasAgreeAfterPartitions(t *testing.T) {
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 2))
		clock := NewManualClock(time.Unix(1_795_295_841, 0))
		c, err := New(Config{Nodes: []string{"node1", "node2", "node3"}, Clock: clock})
		require.NoError(t, err)
		for range 60 {
			name := c.nodes[r.IntN(3)].name
			action := []func(string) error{
				func(name string) error { return c.Partition(name) }, func(name string) error { return c.Heal(name) },
				c.Crash, c.Start, c.Stop, c.KillCorosync, c.StopCorosync, c.StartCorosync, c.PowerOff, c.PowerOn,
			}[r.IntN(10)]
			_ = action(name) // fails if it is not possible
			for range 10 {
				someCall(r, c, clock)
			}
			quorate := slices.DeleteFunc(slices.Clone(c.nodes), func(n *Node) bool { return n.State() != StateRunning || !n.Quorate() })
			for _, n := range quorate {
				require.Equal(t, quorate[0].pmxcfs.db.tree.picture(), n.pmxcfs.db.tree.picture(), "seed %d, %s", seed, n.name)
			}
		}
		newest := slices.MaxFunc(c.nodes, func(a, b *Node) int { return int(a.pmxcfs.db.tree.root.version) - int(b.pmxcfs.db.tree.root.version) }).pmxcfs.db.tree.picture()
		require.NoError(t, c.Heal())
		for _, n := range c.nodes {
			require.NoError(t, c.StartCorosync(n.name))
			_ = c.Start(n.name) // it may be running
		}
		for _, n := range c.nodes {
			require.Equal(t, StateRunning, n.State())
			require.True(t, n.Quorate())
			require.Equal(t, newest, n.pmxcfs.db.tree.picture(), "seed %d, %s", seed, n.name)
		}
		require.NoError(t, c.Close())
	}
}

// Every node writes its database for each change that takes effect there, and for no
// other.
func TestJournalReportsChangesOnEveryNode(t *testing.T) {
	var reported []string
	c, err := New(Config{
		Nodes: []string{"node1", "node2"}, Clock: NewManualClock(time.Unix(1e9, 0)),
		Journal: func(node string) { reported = append(reported, node) },
	})
	require.NoError(t, err)
	defer c.Close()
	taken := func() []string {
		all := reported
		reported = nil
		slices.Sort(all)
		return slices.Compact(all)
	}
	taken()
	require.NoError(t, c.Node("node1").Mkdir("priv/lock"))
	require.Equal(t, []string{"node1", "node2"}, taken())
	require.Error(t, c.Node("node2").Mkdir("priv/lock"))
	_, err = c.Node("node2").Read("ha/manager_status")
	require.Error(t, err)
	require.Empty(t, taken())
}
