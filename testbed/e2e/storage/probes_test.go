//go:build e2e

package storage

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// awaitHungDisks waits until the victim reports that the disk of each guest has failed, and returns the entries.
func (c *cluster) awaitHungDisks(guests ...*guest) map[string]condition {
	c.t.Helper()
	disks := map[string]condition{}
	for _, g := range guests {
		now := c.awaitConditions(victim, "the disk of "+g.sid()+" has failed", func(now conditions) bool { return now.Disks[g.sid()].Fault != "" })
		disks[g.sid()] = now.Disks[g.sid()]
		c.t.Logf("the disk of %s: %+v", g.sid(), disks[g.sid()])
		require.Equal(c.t, g.storage, storage(disks[g.sid()].Storage), g.sid())
	}
	return disks
}

func (c *cluster) awaitNoHungDisks() {
	c.t.Helper()
	c.awaitConditions(victim, "no disk has failed", func(now conditions) bool {
		for _, disk := range now.Disks {
			if disk.Fault != "" {
				return false
			}
		}
		return true
	})
}

// Without a policy the probes only report, and the guests outlast the fault.
func TestProbesOfQEMUsOwnClients(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{
		storages: []storage{librbd, iscsi},
		guests: []*guest{
			{id: 100, storage: librbd, busy: true},
			{id: 101, storage: librbd},
			{id: 102, storage: iscsi, busy: true},
			{id: 103, storage: iscsi},
		},
	})
	c.onAllNodes("systemctl", "stop", "pvestatd")
	require.Equal(t, "done active\n", c.run(victim, bed.ActionProgram, "storage-status", string(librbd)))
	for _, node := range names {
		c.awaitWorking(node, librbd, iscsi)
	}
	c.awaitNoHungDisks()

	cut := time.Now()
	require.NoError(t, c.storageNetwork.Cut(c.Node(victim)))
	c.awaitFailed(victim, librbd, iscsi)
	c.measure(cut, time.Now(), "from the cut until both storages are reported")
	for sid, disk := range c.awaitHungDisks(c.guests[0], c.guests[2]) {
		require.Empty(t, disk.Obstacle, sid)
	}
	require.Len(t, c.conditions(victim).Disks, 2, "the idle disks are not tested")
	require.Contains(t, c.run(victim, bed.ActionProgram, "storage-status", string(librbd)), "done failed\n")
	c.awaitLife(c.guests[1], c.guests[3]) // no probe has frozen the idle ones
	require.Regexp(t, `^HA CRITICAL`, c.ask(spare, "status", "--check"))
	c.awaitWorking(spare, librbd, iscsi)

	require.NoError(t, c.storageNetwork.Mend(c.Node(victim)))
	c.awaitWorking(victim, librbd, iscsi)
	c.awaitNoHungDisks()
	c.awaitLife(c.guests...)
	c.requireNoAction(c.guests...)
}

// On an overloaded node, or during an upgrade, the status query may end without a result. That must not end a fault
// that the guests' own disks show.
func TestFaultOutlastsAProbeWithoutAResult(t *testing.T) {
	t.Parallel()
	vm := &guest{id: 100, storage: librbd, busy: true}
	c := newCluster(t, setup{storages: []storage{librbd}, guests: []*guest{vm}})
	require.NoError(t, c.storageNetwork.Cut(c.Node(victim)))
	c.awaitHungDisks(vm)

	c.run(victim, "rm", "/usr/share/perl5/PVE/Storage.pm")
	watch(func() {
		now := c.conditions(victim)
		require.NotEmpty(t, now.Storages[librbd].Fault, "the fault of the storage was withdrawn")
		require.NotEmpty(t, now.Disks[vm.sid()].Fault, "the fault of the disk was withdrawn")
	})

	require.NoError(t, c.storageNetwork.Mend(c.Node(victim)))
	c.awaitNoHungDisks()
	c.awaitLife(vm)
	c.requireNoAction(vm)
}

// The metadata server evicts a client that was away for some minutes. Its mount still answers statfs(2), and fails
// everything else.
func TestProbeOfCephFS(t *testing.T) {
	t.Parallel()
	vm := &guest{id: 100, storage: onCephFS, busy: true}
	idle := &guest{id: 101, storage: onCephFS}
	c := newCluster(t, setup{storages: []storage{cephFS, onCephFS}, guests: []*guest{vm, idle}})
	c.run(victim, "systemctl", "stop", "pvestatd")
	c.awaitWorking(victim, onCephFS)
	c.awaitNoHungDisks()

	require.NoError(t, c.storageNetwork.Cut(c.Node(victim)))
	c.awaitFailed(victim, onCephFS)
	require.Contains(t, c.awaitHungDisks(vm)[vm.sid()].Obstacle, "it has no 'move-after'")
	require.NotContains(t, c.conditions(victim).Disks, idle.sid())
	c.addPolicy()
	c.awaitHungDisks(idle)
	for sid, disk := range c.awaitHungDisks(c.guests...) {
		require.NotEmpty(t, disk.Obstacle, "the stop of %s on CephFS cannot be verified", sid)
	}
	c.awaitLife(idle) // no probe has frozen it
	require.NoError(t, c.storageNetwork.Mend(c.Node(victim)))
	c.awaitWorking(victim, onCephFS)
	c.awaitNoHungDisks()
	c.awaitLife(c.guests...)

	c.run(spare, "ha-manager", "policy", "remove", "follow")
	c.evict(victim)
	c.eventually("the mount answers only statfs", func() (bool, error) {
		_, err := c.Node(victim).Run("sh", "-c", `stat -f "$0" && ! ls "$0"`, cephFSPath)
		return true, err
	})
	c.awaitFailed(victim, onCephFS)
	c.awaitHungDisks(vm)

	c.run(victim, "systemctl", "start", "pvestatd")
	watch(func() {
		require.NotRegexp(t, `^HA OK`, c.ask(spare, "status", "--check"), "the VM cannot write")
	})
	c.requireUntouched(c.guests...)
}

// evict has the metadata server end the session of a node.
func (c *cluster) evict(node string) {
	c.t.Helper()
	c.serve("ceph", "tell", "mds.a", "client", "evict", fmt.Sprintf("client_metadata.hostname=%s", node))
}
