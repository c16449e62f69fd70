//go:build e2e

package storage

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The kernel's clients keep a request until the server is back, and nothing can take it away from them.

func TestHardNFS(t *testing.T) {
	c := newCluster(t, setup{
		kernel: true, storages: []storage{nfs},
		guests: []*guest{{id: 100, storage: nfs, busy: true}, {id: 101, storage: nfs}},
	})
	require.Regexp(t, `/mnt/pve/nas nfs4 \S*\bhard\b`, c.run(victim, "cat", "/proc/mounts"))
	c.outlastLostStorage(nfs)
}

func TestKernelRBD(t *testing.T) {
	c := newCluster(t, setup{
		kernel: true, network: []string{"modprobe rbd"}, storages: []storage{krbd, librbd},
		guests: []*guest{
			{id: 100, storage: krbd, busy: true},
			{id: 101, storage: krbd, noIOThread: true},
			{id: 102, storage: librbd, busy: true, tpm: true},
			{id: 200, storage: krbd, busy: true, container: true},
			{id: 201, storage: krbd, container: true},
		},
	})
	require.Len(t, strings.Fields(c.run(victim, "ls", "/sys/bus/rbd/devices")), len(c.guests))
	require.Contains(t, c.run(victim, "sh", "-c", "ls -l /proc/$(pidof swtpm)/fd"), "/dev/rbd")
	c.outlastLostStorage(krbd, librbd)
}

// outlastLostStorage cuts the storage network of the victim, whose guests have move-after. Each must either run
// elsewhere during the outage, or be left alone, with a notification, and continue afterwards.
func (c *cluster) outlastLostStorage(storages ...storage) {
	t := c.t
	t.Helper()
	c.addPolicy()
	c.run(victim, "systemctl", "stop", "pvestatd")
	c.awaitWorking(victim, storages...)
	c.awaitNoHungDisks()
	c.run(victim, "systemctl", "start", "pvestatd")

	cut := time.Now()
	require.NoError(t, c.storageNetwork.Cut(c.Node(victim)))
	c.awaitFailed(victim, storages...)
	c.measure(cut, time.Now(), "from the cut until the storage is reported")
	var moved, left []*guest
	for _, g := range c.guests {
		c.eventually(g.sid()+" runs elsewhere, or a notification says that it is not moved", func() (bool, error) {
			runs, _ := g.history()
			return len(runs) > 1 || c.notifiedNotMoved(g), nil
		})
	}
	c.measure(cut, time.Now(), "from the cut until the administrator is told")
	watch(func() { require.Regexp(t, `^HA (WARNING|CRITICAL)`, c.ask(spare, "status", "--check")) })
	require.Contains(t, c.ask(victim, "status"), c.guests[0].sid(), "the commands of the node must not hang")
	for _, g := range c.guests {
		if runs, _ := g.history(); len(runs) > 1 {
			moved = append(moved, g)
		} else {
			left = append(left, g)
		}
	}
	c.awaitLife(moved...)
	t.Logf("%d guests have moved, and %d were left alone", len(moved), len(left))
	disks := c.conditions(victim).Disks
	for _, g := range left {
		t.Logf("the disk of %s: %+v", g.sid(), disks[g.sid()])
		assert.NotEmpty(t, disks[g.sid()].Fault, "the probe has not found that the disk of %s hangs", g.sid())
		assert.NotEmpty(t, disks[g.sid()].Obstacle, "why is %s not moved?", g.sid())
		if !g.busy {
			c.awaitLife(g) // it needs no disk, so only a probe or a kill could have stopped it
		}
	}

	require.NoError(t, c.storageNetwork.Mend(c.Node(victim)))
	c.awaitLife(c.guests...)
	c.awaitNoHungDisks()
	c.settle(c.guests...)
	c.awaitAllClear()
	c.requireUntouched(left...)
	for _, g := range moved {
		c.requireOneRestartElsewhere(g)
		if !g.container {
			c.requireNoLateWrite(g)
		}
	}
}
