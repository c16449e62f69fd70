package drain_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

// deleteDrained drains node4, switches it off and runs "pvecm delnode". The master keeps it in maintenance, as a Perl one does.
func (c *cluster) deleteDrained(options string) {
	c.says(0, "node drain node4"+options)
	c.do(func() { c.powerOff("node4") })
	c.says(0, "status", "node4 is drained", "lrm node4")
	c.do(func() { delete(c.nodes, "node4") })
	time.Sleep(time.Minute)
}

func TestDrainedNodeIsDeleted(t *testing.T) {
	t.Run("nothing is left to do", func(t *testing.T) {
		withCluster(t, 4, func(c *cluster) {
			c.addService("vm:100", "node4")
			c.deleteDrained("")
			require.NotContains(t, c.says(0, "status"), "node4")
			c.says(0, "node drain node3", "node3 is drained")
			c.says(0, "node return node3")
			require.Nil(t, c.stored(store.DrainFile))
		})
	})
	t.Run("a script still forgets it", func(t *testing.T) {
		withCluster(t, 4, func(c *cluster) {
			c.deleteDrained("")
			c.says(0, "node return node4 --forget")
			require.Nil(t, c.stored(store.DrainFile))
		})
	})
	t.Run("flags of Ceph are not hidden", func(t *testing.T) {
		withCluster(t, 4, func(c *cluster) {
			c.addCeph()
			c.deleteDrained("")
			c.says(0, "status", "node4 has been deleted", "keep the flag noout", "Continue with 'ha-manager node return node4'")
			c.says(0, "node return node4")
			require.Empty(t, c.ceph.flagged)
			require.Nil(t, c.stored(store.DrainFile))
		})
	})
	t.Run("nor is a guest that it has stopped", func(t *testing.T) {
		withCluster(t, 4, func(c *cluster) {
			c.add("vm:100", "node4")
			c.deleteDrained(" --stop 100")
			c.says(0, "status", "node4 has been deleted")
			c.says(0, "node return node4", "/nodes/node4/qemu/100/status/start")
		})
	})
}
