//go:build e2e && real

package storage

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

// slowFirmware keeps one node off for longer than the master takes to fence a node that it has lost.
const slowFirmware = 2 * time.Minute

// resident is a VM with the node on which it runs before and after the reboot of the cluster.
type resident struct {
	*guest
	home    string
	managed bool // it is in HA
}

func TestRealClusterReboot(t *testing.T) {
	c := newRealCluster(t)
	vms := c.startResidents(101)
	resources := c.run(spare, "cat", "/etc/pve/ha/resources.cfg")
	c.Node(victim).SetFirmwareTime(slowFirmware)

	began := time.Now()
	t.Log(c.run(spare, "ha-manager", "cluster", "reboot", "--settle", "0", "--detach"))
	c.awaitEndOfRun()
	ended := time.Now()
	load, err := os.ReadFile("/proc/loadavg")
	require.NoError(t, err)

	for _, vm := range vms {
		c.awaitLife(vm.guest)
	}
	migrations, reboots := c.spans(migrationBegins, migrationEnds), c.spans(rebootBegins, rebootEnds)
	c.checkReboots(reboots)
	for _, vm := range vms {
		c.checkResident(vm, migrations)
	}
	assert.Equal(t, resources, c.run(spare, "cat", "/etc/pve/ha/resources.cfg"))
	assert.NotContains(t, c.run(spare, "ha-manager", "status"), "maintenance")
	assert.Empty(t, c.notifications())

	work := slices.SortedFunc(slices.Values(slices.Concat(migrations, reboots)), byBeginning)
	for _, s := range work {
		t.Logf("%s: from %.1f to %.1f s", s.subject, s.from.Sub(began).Seconds(), s.to.Sub(began).Seconds())
	}
	t.Log(c.run(spare, "ha-manager", "history"))
	total := ended.Sub(began)
	added := (total - covered(work...)) / time.Duration(len(names))
	t.Logf("MEASURED cluster reboot: %.0f s in all, %.0f s in %d migrations, %.0f s in reboots, %.1f s a node in neither (load %s)",
		total.Seconds(), covered(migrations...).Seconds(), len(migrations), covered(reboots...).Seconds(), added.Seconds(),
		strings.Fields(string(load))[1]) // of the last five minutes
}

// startResidents gives each node one running VM in HA and one outside it. Those outside have onboot, so that a node
// would start a second copy if it took them for its own. Their IDs are higher by 100.
func (c *cluster) startResidents(firstID int) (vms []resident) {
	c.t.Helper()
	for i, node := range names {
		inside := resident{guest: &guest{id: firstID + i, storage: sharedDir, busy: true}, home: node, managed: true}
		c.createVM(inside.guest, node)
		c.run(node, "ha-manager", "add", inside.sid())
		outside := resident{guest: &guest{id: firstID + 100 + i, storage: sharedDir, busy: true}, home: node}
		c.createVM(outside.guest, node, "onboot: 1")
		c.run(node, "qm", "start", strconv.Itoa(outside.id))
		vms = append(vms, inside, outside)
		c.guests = append(c.guests, inside.guest, outside.guest)
	}
	for _, vm := range vms {
		if vm.managed {
			c.settle(vm.guest)
		}
		c.awaitLife(vm.guest)
	}
	return vms
}

// awaitEndOfRun waits until the run is done. The test fails if it halts.
//
// The absence of the record proves nothing, because pmxcfs hides a file for a moment while it is replaced.
func (c *cluster) awaitEndOfRun() {
	c.t.Helper()
	for turns := 1; turns <= len(names); turns++ { // each turn has the patience of the lab
		c.eventually(fmt.Sprint("the end of turn ", turns), func() (bool, error) {
			data, err := c.readOnAnyNode(store.DrainFile, store.LastDrainFile)
			if err != nil {
				return false, err
			}
			var record struct {
				State         string
				Done, Waiting []string
			}
			require.NoError(c.t, json.Unmarshal(data, &record))
			require.NotEqual(c.t, "halted", record.State, "%q", record.Waiting)
			return len(record.Done) >= turns, nil
		})
	}
}

// readOnAnyNode returns the first of some files in /etc/pve that a node with quorum has.
func (c *cluster) readOnAnyNode(files ...string) ([]byte, error) {
	for _, n := range c.Nodes() {
		for _, name := range files {
			if data, err := n.Files().Read(name); err == nil && n.Files().Quorate() {
				return data, nil
			}
		}
	}
	return nil, fmt.Errorf("no node with quorum has any of %q", files)
}

// checkReboots checks that each node has rebooted once, in its own time, and that none was reset or fenced.
func (c *cluster) checkReboots(reboots []span) {
	c.t.Helper()
	var rebooted []string
	for i, s := range reboots {
		rebooted = append(rebooted, s.subject)
		if i > 0 {
			assert.True(c.t, s.from.After(reboots[i-1].to), "%s and %s were away together", reboots[i-1].subject, s.subject)
		}
	}
	assert.ElementsMatch(c.t, names, rebooted)
	for _, n := range c.Nodes() {
		assert.True(c.t, n.On() && n.WatchdogFired().IsZero(), "%s was reset", n.Name)
		fenced, err := n.Said("pve-ha-crm", "=> 'fence'", time.Time{})
		require.NoError(c.t, err)
		assert.Zero(c.t, fenced, "%s has fenced a node", n.Name)
	}
}

// checkResident checks that a VM has left its node and is back, without a restart. A second copy would make its
// heartbeats change the node more often than it was migrated.
func (c *cluster) checkResident(vm resident, migrations []span) {
	c.t.Helper()
	runs, _ := vm.history()
	own := slices.DeleteFunc(slices.Clone(migrations), func(s span) bool { return s.subject != strconv.Itoa(vm.id) })
	assert.GreaterOrEqual(c.t, len(own), 2, "the migrations of %s", vm.sid())
	assert.Len(c.t, runs, len(own)+1, "the runs of %s", vm.sid())
	assert.Equal(c.t, run{Boot: 1, Node: vm.home}, runs[0], "the first run of %s", vm.sid())
	assert.Equal(c.t, run{Boot: 1, Node: vm.home}, runs[len(runs)-1], "the last run of %s", vm.sid())
	assert.Len(c.t, c.records(vm.guest), 1, "the boots on the disk of %s", vm.sid())
	config := c.run(spare, "cat", fmt.Sprintf("/etc/pve/nodes/%s/qemu-server/%d.conf", vm.home, vm.id))
	assert.NotContains(c.t, config, "lock:", vm.sid())
}
