//go:build e2e

package e2e

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// statusUnreachable is what pveproxy answers if it cannot connect to another node.
const statusUnreachable = 595

// The tests that involve several nodes rely on this behaviour, with the stand-ins and with a real Proxmox VE.
func TestHarnessWithSeveralNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1"})
	c.startWebOn("node2")
	c.useGuestPvesh()
	cl := c.client(t, admin)

	c.run("node2", "pvesh", "create", prefix+"/maintenance/node3")
	c.run("node2", "pvesh", "delete", prefix+"/maintenance/node3")
	upid := c.run("node2", "find", "/var/log/pve/tasks", "-name", "UPID:*", "-printf", "%f", "-quit")
	exitStatus, _ := cl.awaitTask(upid)
	require.Equal(t, "OK", exitStatus, "the task of another node")

	c.createGuest("vm:300", "node2")
	c.eventually("the guest on its node", func() (bool, error) {
		_, err := c.Node("node2").Files().Read("nodes/node2/qemu-server/300.conf")
		return err == nil, err
	})
	c.run(webNode, "pvesh", "create", "/nodes/node2/qemu/300/status/start")
	require.Equal(t, "node2", c.place("vm:300"))

	c.run(webNode, "ha-manager", "cluster", "reboot", "--nodes", "node2")
	reboots, err := c.Ledger.Reboots()
	require.NoError(t, err)
	require.Equal(t, []string{"node2"}, reboots)
	require.Equal(t, "node2", c.place("vm:300"))
	status := "/nodes/node2/tasks/" + upid + "/status"
	c.eventually("pveproxy after the reboot", func() (bool, error) { return cl.get(status).Status == http.StatusOK, nil })

	c.Node("node2").PowerCut()
	require.Equal(t, statusUnreachable, cl.get(status).Status)
}
