package drain_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// refuses checks that a command is refused with some texts, and changes nothing.
func (c *cluster) refuses(words string, texts ...string) {
	c.t.Helper()
	before := c.places()
	c.says(1, words, append(texts, "Nothing was changed")...)
	require.Nil(c.t, c.stored(store.LastDrainFile))
	c.requireClean(before)
}

func TestPlan(t *testing.T) {
	t.Run("shows each guest and changes nothing", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.add("vm:300", "node2", "onboot: 1").running = false
			c.add("vm:301", "node2", "onboot: 1", "template: 1").running = false
			before := c.places()
			c.says(0, "node drain node2 --dry-run --stop 202",
				"ct:202 no - shut down until the node returns", "vm:102 yes node1 live", "vm:112 no node3 live",
				"- vm:300: stopped now, but the setting onboot", "Nothing blocks this plan")
			c.says(0, "node drain node2 --dry-run", "ct:202 no node3 with a restart")
			c.says(0, "cluster reboot --dry-run --json", `"possible": true`, `"sid": "vm:113", "ha": false, "way": "live"`)
			c.requireClean(before)
		})
	})
	t.Run("has the targets of the drain, in which the services leave first", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.add("vm:100", "node2")
			c.addService("vm:101", "node2")
			c.says(0, "node drain node2", "vm:100 no node3 live", "vm:101 yes node1 live")
			require.Equal(t, map[ha.SID]string{"vm:100": "node3", "vm:101": "node1"}, c.places())
		})
	})
	t.Run("works without HA resources", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.add("vm:100", "node2")
			c.do(func() { c.status.MasterNode, c.status.Proofs = "", nil })
			c.says(0, "node drain node2", "vm:100 has moved from node2 to node1")
			require.Empty(t, c.state().requests, "no master is woken")
			c.says(0, "node return node2")
			c.requireClean(map[ha.SID]string{"vm:100": "node2"})
		})
	})
	for name, test := range map[string]struct{ setting, want string }{
		"a PCI device": {"hostpci0: 0000:01:00.0", "because of hostpci0"},
		"a USB device": {"usb0: host=1-2", "usb0 (1-2) is a device of its own node"},
		"a local disk": {"scsi0: thin:vm-100-disk-0", "has local disks on 'thin', which a move would copy"},
		"a local CD":   {"ide2: local:iso/a.iso,media=cdrom", "ide2"},
	} {
		for kind, add := range map[string]func(*cluster, ha.SID, string, ...string) *guest{"in HA": (*cluster).addService, "outside HA": (*cluster).add} {
			t.Run(name+" blocks a guest "+kind, func(t *testing.T) {
				withCluster(t, 3, func(c *cluster) {
					add(c, "vm:100", "node3", test.setting)
					c.refuses("cluster reboot", "vm:100: ", test.want, "With '--stop 100'")
					c.says(0, "cluster reboot --stop 100 --dry-run")
				})
			})
		}
	}
	t.Run("local disks are copied on request", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.add("vm:100", "node2", "scsi0: thin:vm-100-disk-0")
			c.says(0, "node drain node2 --with-local-disks", "live, with a copy of its disks")
			c.says(0, "node return node2")
			c.requireClean(map[ha.SID]string{"vm:100": "node2"})
		})
	})
	t.Run("a replicated disk goes to its replica", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.add("vm:100", "node2", "scsi0: tank:vm-100-disk-0")
			c.do(func() { c.files["replication.cfg"] = "local: 100-0\n\ttarget node3\n" })
			c.says(0, "node drain node2", "vm:100 has moved from node2 to node3")
			c.says(0, "node return node2")
			c.requireClean(map[ha.SID]string{"vm:100": "node2"})
		})
	})
	t.Run("a strict rule blocks it", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addUsual()
			c.do(func() {
				c.files[store.RulesFile] = "resource-affinity: apart\n\taffinity negative\n\tresources vm:101,vm:102,vm:103\n"
			})
			c.refuses("node drain node2", "vm:102: cannot move: no other node is allowed")
		})
	})
	t.Run("a lock blocks it, also on a stopped guest", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			g := c.add("vm:100", "node2")
			g.lock, g.running = "backup", false
			c.refuses("node drain node2", "vm:100: is locked (backup)")
			c.do(func() { g.lock = "suspended" })
			c.says(0, "node drain node2 --dry-run")
		})
	})
	t.Run("a guest that runs in state error blocks it", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.addService("vm:100", "node2")
			c.do(func() { c.status.ServiceStatus["vm:100"].State = ha.Error; c.round() })
			c.refuses("node drain node2 --stop 100", "vm:100: runs although it is in state error")
		})
	})
	t.Run("bad arguments are refused", func(t *testing.T) {
		withCluster(t, 3, func(c *cluster) {
			c.add("vm:100", "node2")
			files := c.state().files
			c.says(255, "node drain node9", "no such cluster node 'node9'")
			c.says(255, "node return node9", "no such cluster node 'node9'")
			c.says(255, "node drain node2 --stop 999", "--stop 999", "does not exist")
			c.says(255, "node drain node2 --stop ct:100", "is not a container")
			c.says(255, "cluster reboot --nodes node2,node9", "no such cluster node 'node9'")
			c.says(255, "cluster reboot --resume --dry-run", "--resume does not go with --dry-run")
			c.says(255, "cluster reboot --resume --cancel", "--cancel does not go with --resume")
			c.says(255, "cluster reboot --resume", "no reboot of the cluster is under way")
			c.says(0, "cluster reboot --status", "no node has been drained yet")
			c.says(0, "node return node2", "node2 is not drained")
			require.Equal(t, files, c.state().files)
		})
	})
}
