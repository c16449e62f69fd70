//go:build e2e

package storage

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// cephCluster has a busy and an idle VM on RBD, with move-after, and further storages that they do not use.
func cephCluster(t *testing.T, more ...storage) *cluster {
	t.Helper()
	c := newCluster(t, setup{
		storages: append(more, librbd),
		guests:   []*guest{{id: 100, storage: librbd, busy: true}, {id: 101, storage: librbd}},
	})
	c.addPolicy()
	c.awaitAllClear()
	return c
}

// requireNoAction checks that the master has the guests as started on the victim, and that they were not restarted.
func (c *cluster) requireNoAction(guests ...*guest) {
	c.t.Helper()
	c.requireUntouched(guests...)
	for _, g := range guests {
		service, err := c.service(g)
		require.NoError(c.t, err)
		require.Equal(c.t, "started on "+victim, string(service.State)+" on "+service.Node, g.sid())
	}
}

// requireUndisturbed checks that nothing is done and nothing is reported. It goes on after a false alarm, to show what
// comes of it.
func (c *cluster) requireUndisturbed() {
	c.t.Helper()
	quiet := true
	watch(func() {
		c.requireNoAction(c.guests...)
		quiet = quiet && assert.Empty(c.t, c.alarms(), "false alarms")
	})
	assert.Empty(c.t, c.notifications())
}

func TestStoppedPvestatdIsNoFault(t *testing.T) {
	t.Parallel()
	c := cephCluster(t)
	c.run(victim, "systemctl", "stop", "pvestatd")
	c.requireUndisturbed()
	c.awaitWorking(victim, librbd)
	c.awaitLife(c.guests...)
	c.requireUntouched(c.guests...)
}

func TestUnrelatedNASIsNoFault(t *testing.T) {
	t.Parallel()
	c := cephCluster(t, nfs, backupNFS)
	c.silence(victim, nasAddress)
	c.requireUndisturbed()
	c.awaitWorking(victim, librbd) // so pvestatd was late, and the LRM had to probe
	c.awaitLife(c.guests...)
	c.requireUntouched(c.guests...)
}

// No node is better off than another, and the guests continue afterwards.
func TestPausedCephMovesNothing(t *testing.T) {
	t.Parallel()
	for name, probes := range map[string]bool{"with pvestatd": false, "without pvestatd": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cephCluster(t)
			if probes {
				c.run(victim, "systemctl", "stop", "pvestatd")
			}
			c.serve("ceph", "osd", "pause")
			beatsBefore, requestsBefore := c.guests[0].totals()
			c.requireUndisturbed()
			beats, requests := c.guests[0].totals()
			// A working guest completes a request for every second heartbeat.
			require.Less(t, requests-requestsBefore, (beats-beatsBefore)/10, "the busy VM was not stalled")

			c.serve("ceph", "osd", "unpause")
			c.awaitLife(c.guests...)
			c.requireNoAction(c.guests...)
		})
	}
}

// The status query of RBD needs the monitors, and running guests do not. So the probe of the storage fails, and
// those of the guests' disks disprove it.
func TestGuestsThatReachTheirDisksStay(t *testing.T) {
	t.Parallel()
	c := cephCluster(t)
	c.silence(victim, monitorAddress)
	watch(func() {
		c.requireNoAction(c.guests...)
		now := c.conditions(victim)
		require.Empty(t, now.Storages[librbd].Fault)
		for sid, disk := range now.Disks {
			require.Empty(t, disk.Fault, sid)
		}
	})
	require.Contains(t, c.run(victim, bed.ActionProgram, "storage-status", string(librbd)), "done failed\n")
	require.Empty(t, c.notifications())
	c.awaitLife(c.guests...)
	c.requireUntouched(c.guests...)
}
