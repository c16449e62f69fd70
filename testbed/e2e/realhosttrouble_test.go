//go:build e2e && real

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
	"pveha/testbed/kit/stallfs"
)

// The stall begins shortly before a refresh of the agent lock. That write then hangs beyond the grace period.
func TestRealDiskStallsForAMinute(t *testing.T) {
	t.Parallel()
	c := newReal(t, bed.Real{Nodes: names, StallableDisks: names, Programs: os.Getenv(fromVariable)})
	before := c.starts()
	for _, master := range []bool{false, true} {
		n := c.Node(c.victim(master))
		refreshed := func() time.Time {
			info, err := os.Stat(filepath.Join(n.Mount(), store.LockPath(store.AgentLock(n.Name))))
			require.NoError(t, err)
			return info.ModTime()
		}
		last := refreshed()
		c.eventually("a refresh", func() (bool, error) { return refreshed().After(last), nil })
		time.Sleep(time.Until(refreshed().Add(9900 * time.Millisecond)))
		n.StallDisk()
		time.Sleep(time.Minute)
		n.ResumeDisk()
		c.outlastWatchdogs()
		c.settle()
	}
	require.Equal(t, before, c.starts())
}

// limitTasks lets the daemons of a node create no further thread or process, until the result is called.
func (c *cluster) limitTasks(node string) (lift func()) {
	units := []string{"watchdog-mux", "pve-ha-crm", "pve-ha-lrm"}
	const legacy = "/sys/fs/cgroup/pids" // the systemd of a container cannot use this hierarchy
	if _, err := os.Stat(legacy); err != nil {
		set := func(limit string) {
			for _, unit := range units {
				c.run(node, "systemctl", "set-property", "--runtime", unit, "TasksMax="+limit)
			}
		}
		set("1")
		return func() { set("infinity") }
	}
	group, err := os.MkdirTemp(legacy, "pveha-")
	require.NoError(c.t, err)
	require.NoError(c.t, os.WriteFile(filepath.Join(group, "pids.max"), []byte("1"), 0))
	leader := strconv.Itoa(c.Node(node).Leader())
	children, err := os.ReadFile("/proc/" + leader + "/task/" + leader + "/children")
	require.NoError(c.t, err)
	limited := 0
	for _, pid := range strings.Fields(string(children)) {
		name, _ := os.ReadFile("/proc/" + pid + "/comm")
		if slices.Contains(units, strings.TrimSpace(string(name))) {
			require.NoError(c.t, os.WriteFile(filepath.Join(group, "cgroup.procs"), []byte(pid), 0))
			limited++
		}
	}
	require.Equal(c.t, len(units), limited)
	return func() {
		left, _ := os.ReadFile(filepath.Join(group, "cgroup.procs"))
		for _, pid := range strings.Fields(string(left)) {
			_ = os.WriteFile(filepath.Join(legacy, "cgroup.procs"), []byte(pid), 0) // it may have ended
		}
		require.NoError(c.t, os.Remove(group))
	}
}

// Each call that hangs in pmxcfs needs a thread.
func TestRealPmxcfsPausesAtTheTaskLimit(t *testing.T) {
	t.Parallel()
	c := newReal(t, bed.Real{Nodes: names, Programs: os.Getenv(fromVariable)})
	node := c.master()
	pids := func() []string { return []string{c.pid(node, "pve-ha-crm"), c.pid(node, "pve-ha-lrm")} }
	before := pids()
	defer c.limitTasks(node)()
	c.run(node, "systemctl", "kill", "-s", "STOP", "pve-cluster")
	time.Sleep(40 * time.Second)
	require.True(t, c.Node(node).On(), "%s was reset", node)
	c.run(node, "systemctl", "kill", "-s", "CONT", "pve-cluster")
	c.outlastWatchdogs()
	require.Equal(t, before, pids())
	c.settle()
}

// The program that acts on guests is on a disk that stalls, while pmxcfs works.
func TestRealSlowExec(t *testing.T) {
	t.Parallel()
	const node = "n1"
	backing := t.TempDir()
	var disk *stallfs.Mount
	c := newReal(t, bed.Real{Nodes: names, Programs: os.Getenv(fromVariable), Prepare: func(c *bed.Cluster) (err error) {
		path := c.Node(node).Disk("srv/slow")
		if err := os.MkdirAll(path, 0o755); err != nil {
			return err
		}
		disk, err = stallfs.NewDisk(backing, path)
		return err
	}})
	t.Cleanup(func() { _ = disk.Close() })
	guests := c.guestsOn(node)
	for _, guest := range []string{"vm:2000", "vm:2001", "vm:2002"} { // several actions at once start the fork server
		c.add(guest, node)
		guests = append(guests, guest)
	}
	c.settle()
	c.run(node, "cp", "-L", bed.ActionProgram, "/srv/slow/guest-action")
	c.run(node, "ln", "-sf", "/srv/slow/guest-action", bed.ActionProgram)
	c.run(node, "systemctl", "reload", "pve-ha-lrm") // it ends the fork server
	time.Sleep(quietTime)

	disk.Stall()
	defer disk.Resume()
	crashed := time.Now()
	for _, guest := range guests {
		send("KILL")(c, node, guest)
	}
	c.eventually("an exec that hangs", func() (bool, error) { return disk.Waiting() > 0, nil })
	c.outlastWatchdogs()
	disk.Resume()
	for _, guest := range guests {
		c.runs(guest+" runs again", guest, crashed, func(string) bool { return true })
	}
	c.settle()
}
