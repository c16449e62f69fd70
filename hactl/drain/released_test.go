package drain_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/released"
)

// restore puts a file of a release into the cluster.
func (c *cluster) restore(dir, file string) {
	stored, err := os.ReadFile(filepath.Join(dir, filepath.Base(file)))
	require.NoError(c.t, err)
	c.do(func() { c.files[file] = string(stored) })
}

func TestReleasedRecordsAreWhole(t *testing.T) {
	for _, pattern := range []string{"go-drain-*", "*/go-drain", "*/go-drain-last"} {
		released.Files(t, pattern, func(t *testing.T, stored []byte) {
			run, err := record.Parse(store.DrainFile, stored)
			require.NoError(t, err)
			released.Whole(t, stored, run.Encode())
		})
	}
}

// In the record, the guests of node2 have left it, except for vm:120, which is shut down.
func TestReleasedDrainIsUndone(t *testing.T) {
	released.Dirs(t, "drained", func(t *testing.T, dir string) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:102", "node1", "scsi0: shared:a")
			c.add("vm:112", "node1", "scsi0: shared:a")
			c.add("ct:202", "node3")
			stopped := c.add("vm:120", "node2", "hostpci0: 01:00")
			c.addCeph()
			c.do(func() {
				stopped.running = false
				c.ceph.flagged = []int{2}
			})
			c.says(0, "crm-command node-maintenance enable node2")
			c.restore(dir, store.DrainFile)
			c.says(0, "status --json", `"state": "drained"`)
			c.says(0, "node return node2", "node2 has returned")
			c.requireClean(map[ha.SID]string{"vm:102": "node2", "vm:112": "node2", "ct:202": "node2", "vm:120": "node2"})
		})
	})
}

func TestReleasedLastRunIsShown(t *testing.T) {
	released.Dirs(t, "drained", func(t *testing.T, dir string) {
		withCluster(t, 3, func(c *cluster) {
			c.restore(dir, store.LastDrainFile)
			c.says(0, "cluster reboot --status", "vm:120 runs again on node2", "node2 has returned")
		})
	})
}

// In the record, node2 has had its turn, and the driver has died during that of node3.
func TestReleasedRebootIsContinued(t *testing.T) {
	released.Files(t, "go-drain-migrating", func(t *testing.T, stored []byte) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:103", "node1", "scsi0: shared:a")
			c.add("ct:203", "node2")
			c.addCeph()
			c.says(0, "crm-command node-maintenance enable node3")
			c.do(func() {
				c.files[store.DrainFile] = string(stored)
				c.startUnit("node1")
			})
			require.Equal(t, record.Halted, c.settle().State)
			c.says(0, "cluster reboot --resume")
			require.Equal(t, record.Done, c.settle().State)
			require.Equal(t, []string{"node3", "node1"}, c.happened("reboot"))
			c.requireClean(map[ha.SID]string{"vm:103": "node3", "ct:203": "node3"})
		})
	})
}

func TestReleasedRequestCancelsItsRun(t *testing.T) {
	released.Dirs(t, "canceled-reboot", func(t *testing.T, dir string) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			before := c.places()
			c.restore(dir, store.DrainFile)
			c.restore(dir, store.DrainCancelFile)
			run := c.stored(store.DrainFile)
			run.State = record.Requested // so that a new driver takes the place of the one that was running
			c.do(func() {
				c.files[store.DrainFile] = string(run.Encode())
				c.startUnit("node1")
			})
			require.Equal(t, record.Canceled, c.settle().State)
			require.Empty(t, c.happened("reboot"))
			c.requireClean(before)
		})
	})
}

func TestReleasedExitCodes(t *testing.T) {
	var today []string
	note := func(state string, prepare func(c *cluster), calls ...string) {
		withCluster(t, 3, func(c *cluster) {
			prepare(c)
			for i, call := range calls {
				exit := c.newProcess("node1").run(call).exit
				today = append(today, fmt.Sprintf("%s, call %d: %s exits with %d", state, i+1, call, exit))
			}
		})
	}
	note("healthy", (*cluster).addUsual, "node drain node2 --dry-run", "node drain node9", "node drain node2", "node drain node2 --json",
		"node drain node3", "cluster reboot", "node return node3", "node return node2", "node drain node2", "node return node2 --forget")
	note("healthy, for a reboot", (*cluster).addUsual, "cluster reboot --dry-run", "cluster reboot --nodes node2", "cluster reboot --status",
		"cluster reboot --detach", "cluster reboot --cancel")
	note("with a guest on another node", func(c *cluster) { c.addService("vm:100", "node3") }, "simulate --reboot node2")
	note("with a guest that cannot move", func(c *cluster) { c.add("vm:120", "node2", "hostpci0: 01:00") },
		"node drain node2 --dry-run", "node drain node2", "node drain node2 --json", "cluster reboot", "node drain node2 --stop 120")
	note("without a spare vote", func(c *cluster) { c.do(func() { c.powerOff("node3") }) }, "node drain node2", "simulate --reboot node2")
	note("with a migration that fails", func(c *cluster) { c.add("vm:120", "node2").failure = "abort" },
		"cluster reboot --nodes node2", "cluster reboot --status", "cluster reboot --resume", "cluster reboot --cancel")
	released.Offered(t, "ha-manager-drain-exits.txt", today)
}

// A notification template of the administrator may use these keys.
func TestReleasedJSONKeys(t *testing.T) {
	released.Offered(t, "drain-json.txt", released.Keys[drain.Notice]("data of a notification"))
}
