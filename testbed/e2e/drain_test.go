//go:build e2e

package e2e

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// requireEmpty checks, without waiting, that no guest runs on a node.
func (c *drainCluster) requireEmpty(node string) {
	c.t.Helper()
	for guest := range c.homes {
		require.NotEqual(c.t, node, c.place(guest), guest)
	}
	processes, err := c.Node(node).QEMUs()
	require.NoError(c.t, err)
	require.Empty(c.t, processes)
}

func TestNodeDrain(t *testing.T) {
	t.Parallel()
	t.Run("and return after a power-off", func(t *testing.T) {
		t.Parallel()
		c := newDrainCluster(t, everyKind)
		c.succeeds("n1", "node drain n2 --dry-run")
		c.requireUnchanged()
		var answer struct{ Plan drain.Plan }
		require.NoError(t, json.Unmarshal([]byte(c.run("n2", "sh", "-c", "ha-manager node drain n2 --json 2>/dev/null")), &answer))
		c.requireEmpty("n2")
		require.Len(t, answer.Plan.Nodes[0].Guests, 4)
		for _, planned := range answer.Plan.Nodes[0].Guests {
			require.Equal(t, planned.Target, c.place(string(planned.SID)), "the target of %s", planned.SID)
		}
		c.fails("n1", "simulate --reboot n3", "n2 may go down")
		_, err := c.manager("n1", "node drain n3")
		require.ErrorContains(t, err, "n2 is drained")

		c.run("n2", "systemctl", "--no-block", "poweroff")
		require.NoError(t, c.Node("n2").WaitOff(lab.Patience()))
		require.NoError(t, c.Ledger.Set(bed.SettingInactive, "n2/common"))
		require.NoError(t, c.Boot("n2"))
		c.fails("n3", "node return n2 --timeout 30", "storage 'common' is not active on n2")
		c.requireEmpty("n2")
		require.NoError(t, c.Ledger.Set(bed.SettingInactive, ""))
		c.succeeds("n3", "node return n2 --timeout 600")
		c.requireRestored()
		c.requireNoFencing()
	})

	t.Run("with a local disk and without HA", func(t *testing.T) {
		t.Parallel()
		c := newDrainCluster(t, drainSetup{
			outside: fewGuests.outside,
			lines:   map[string]string{"vm:111": "scsi0: local:111/vm-111-disk-0.raw,size=1G\n"},
		})
		c.fails("n1", "node drain n2", "vm:111.*--with-local-disks")
		c.requireUnchanged()
		c.succeeds("n1", "node drain n2 --with-local-disks --stop 210")
		c.requireEmpty("n2")
		require.Empty(t, c.place("ct:210"))
		c.succeeds("n1", "node return n2")
		c.requireRestored()
	})

	t.Run("leaves changed guests alone", func(t *testing.T) {
		t.Parallel()
		c := newDrainCluster(t, fewGuests)
		c.succeeds("n1", "node drain n2")
		from := c.place("vm:111")
		c.homes["vm:111"] = other("n2", from)
		_, err := c.pveshFor("vm:111", from, "migrate", "--target", c.homes["vm:111"], "--online", "1")
		require.NoError(t, err)
		c.homes["ct:210"] = c.place("ct:210")
		c.run("n1", "ha-manager", "add", "ct:210")
		c.resources = c.read(store.ResourcesFile)

		out := c.succeeds("n1", "node return n2")
		require.Contains(t, out, "vm:111 is left alone")
		require.Contains(t, out, "ct:210 is left alone")
		c.requireRestored()
	})
}
