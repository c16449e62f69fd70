//go:build e2e

package e2e

import (
	"testing"

	"pveha/internal/ha"
)

// Only the directory of the orders is full, as the stand-ins of the guests need the rest of /run.
func TestFullRunDirectory(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "vm:101": "n1", "vm:102": "n2"})
	c.run("n1", "sh", "-c", "cd /run/pve-ha-lrm && mount -t tmpfs -o size=4k none orders && head -c 4096 /dev/zero >orders/filler")
	send("KILL")(c, "n1", "vm:100")
	c.awaitStatus("the guest that died runs elsewhere", func(s *ha.ManagerStatus) bool {
		died, other := s.ServiceStatus["vm:100"], s.ServiceStatus["vm:101"]
		return died.Node != "n1" && died.Running && other.Node == "n1" && other.Running
	})
	c.run("n2", "ha-manager", "set", "vm:101", "--state", "stopped")
	c.awaitStatus("the stop", func(s *ha.ManagerStatus) bool { return s.ServiceStatus["vm:101"].State == ha.Stopped })
	c.run("n2", "ha-manager", "set", "vm:101", "--state", "started")
	c.awaitStatus("its start elsewhere", func(s *ha.ManagerStatus) bool {
		return s.ServiceStatus["vm:101"].Node != "n1" && s.ServiceStatus["vm:101"].Running
	})
	c.settle()
}
