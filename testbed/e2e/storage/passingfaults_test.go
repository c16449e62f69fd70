//go:build e2e

package storage

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// In these tests a guest cannot start because of a fault that passes. It must then run without an administrator.

// All nodes have the storage, so nothing in the configuration tells that only one of them has the disk.
func TestVMReturnsToItsLocalDisk(t *testing.T) {
	t.Parallel()
	bound := &guest{id: 100, storage: local, busy: true}
	portable := &guest{id: 101, storage: sharedDir, busy: true}
	c := newCluster(t, setup{storages: []storage{local, sharedDir}, guests: []*guest{bound, portable}, relocate: true})
	volumes := c.localVolumes()
	require.Contains(t, volumes[victim], bound.volume())
	config := c.configOnVictim(bound)
	c.run(victim, "systemctl", "add-wants", "multi-user.target", "pvestatd.service")

	c.Node(victim).PowerCut()
	c.awaitRestartElsewhere(portable)
	watch(func() {
		c.requireNoError(bound)
		c.requireUntouched(bound)
	})

	returned := time.Now()
	require.NoError(t, c.Boot(victim))
	c.measure(returned, c.awaitSecondBoot(bound), "from the return of its node until %s runs", bound.sid())
	c.settle(c.guests...)
	c.awaitLife(c.guests...)

	runs, _ := bound.history()
	require.Equal(t, []run{{1, victim}, {2, victim}}, runs)
	c.requireNoLateWrite(bound)
	c.requireOneRestartElsewhere(portable)
	require.Equal(t, volumes, c.localVolumes(), "a volume was copied, created or deleted")
	require.Equal(t, config, c.configOnVictim(bound))
}

// The storage is away as after a blackout, so that CephFS cannot be mounted, and a start on it is refused at once.
// A start on RBD times out instead, and leaves a QEMU behind that waits for its disk. On each of the two, one guest
// has to start before any node has noticed the outage, and one after all have reported it.
func TestVMsStartWhenTheirStorageReturns(t *testing.T) {
	t.Parallel()
	const outage = 3 * time.Minute
	early := []*guest{{id: 100, storage: librbd, busy: true}, {id: 101, storage: onCephFS, busy: true}}
	late := []*guest{{id: 102, storage: librbd, busy: true}, {id: 103, storage: onCephFS, busy: true}}
	affected := slices.Concat(early, late)
	healthy := &guest{id: 104, storage: sharedDir, busy: true}
	c := newCluster(t, setup{
		storages: []storage{librbd, cephFS, onCephFS, sharedDir},
		guests:   append(slices.Clone(affected), healthy),
		relocate: true,
	})
	c.request("stopped", c.guests...)
	c.awaitStopped(c.guests...)

	c.onAllNodes("systemctl", "stop", "pvestatd") // or it would mount CephFS again
	c.onAllNodes("sh", "-c", `! mountpoint -q "$0" || umount --lazy "$0"`, cephFSPath)
	cut := time.Now()
	require.NoError(t, c.storageNetwork.Cut(c.server))
	c.onAllNodes("systemctl", "start", "pvestatd")
	c.request("started", early...)
	for _, node := range names {
		c.awaitFailed(node, librbd, onCephFS)
	}
	c.measure(cut, time.Now(), "from the cut until all nodes report it")
	c.request("started", late...)
	requested := time.Now()
	c.request("started", healthy)
	c.measure(requested, c.awaitSecondBoot(healthy), "from the request until %s runs beside the failing starts", healthy.sid())
	for ; time.Since(cut) < outage; time.Sleep(time.Second) {
		c.requireNoError(affected...)
	}
	c.requireUntouched(affected...)

	mended := time.Now()
	require.NoError(t, c.storageNetwork.Mend(c.server))
	for _, g := range affected {
		c.measure(mended, c.awaitSecondBoot(g), "from the return of '%s' until %s runs", g.storage, g.sid())
	}
	c.settle(c.guests...)
	c.awaitLife(c.guests...)
	for _, g := range c.guests {
		runs, _ := g.history()
		require.Len(t, runs, 2, "the runs of %s", g.sid())
	}
	c.awaitAllClear()
}

// request sets the requested state of the guests.
func (c *cluster) request(state string, guests ...*guest) {
	c.t.Helper()
	for _, g := range guests {
		c.run(spare, "ha-manager", "set", g.sid(), "--state", state)
	}
}

func (c *cluster) awaitStopped(guests ...*guest) {
	c.t.Helper()
	for _, g := range guests {
		c.eventually(g.sid()+" is stopped", func() (bool, error) {
			service, err := c.service(g)
			return err == nil && service.State == ha.Stopped, err
		})
	}
}

func (c *cluster) requireNoError(guests ...*guest) {
	c.t.Helper()
	for _, g := range guests {
		service, err := c.service(g)
		require.NoError(c.t, err)
		require.NotEqual(c.t, ha.Error, service.State, "%s waits for an administrator", g.sid())
	}
}

// awaitSecondBoot waits until a guest runs again, on any node, and returns when it began to.
func (c *cluster) awaitSecondBoot(g *guest) time.Time {
	c.t.Helper()
	c.eventually(g.sid()+" runs again", func() (bool, error) {
		c.requireNoError(g)
		runs, _ := g.history()
		return len(runs) > 1, nil
	})
	_, began := g.history()
	return began
}

// localVolumes lists the files in the local storage of each node. The inode shows a file that was replaced.
func (c *cluster) localVolumes() map[string]string {
	c.t.Helper()
	volumes := map[string]string{}
	for _, node := range names {
		volumes[node] = c.run(node, "find", "/var/lib/vz", "-type", "f", "-printf", `%p, inode %i, %s bytes\n`)
	}
	return volumes
}

func (c *cluster) configOnVictim(g *guest) string {
	c.t.Helper()
	text, err := c.Node(spare).Files().Read(bed.GuestConfig(victim, g.sid()))
	require.NoError(c.t, err)
	return string(text)
}
