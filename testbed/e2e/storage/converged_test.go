//go:build e2e

package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// A hyper-converged cluster runs Ceph on its nodes, with three copies of which two must remain.

const convergedMonitors = "10.97.0.1 10.97.0.2 10.97.0.3"

// cephDaemons are the arguments of add-ceph for each node, besides its monitor.
var cephDaemons = map[string][]string{
	"n1": {"mgr", "osd 0"},
	"n2": {"mgr", "osd 1"},
	"n3": {"osd 2", "osd 3"},
}

// converge prepares a node for Ceph, and for reboots.
func converge(n *bed.Node) error {
	disk := n.Layer()
	return errors.Join(
		overlay(n, "converged"),
		disk.Pvesh(),
		disk.Link("/usr/lib/systemd/system/pvestatd.service", "etc/systemd/system/pve-guests.service.wants/pvestatd.service"),
	)
}

// startConvergedCeph starts the daemons. The server is only a client.
func (c *cluster) startConvergedCeph() {
	c.t.Helper()
	const shared = bed.SharedInside + "/ceph/"
	c.run(spare, "add-ceph", "cluster")
	install := []string{"install", "-D", "-t", "/etc/ceph", shared + "ceph.conf", shared + "ceph.client.admin.keyring"}
	c.serve(install...)
	c.onAllNodes(install...)
	c.onAllNodes("add-ceph", "mon")
	for _, node := range names {
		for _, daemon := range cephDaemons[node] {
			c.run(node, append([]string{"add-ceph"}, strings.Fields(daemon)...)...)
		}
	}
	// On Debian 13 the manager cannot load its Python modules, none of which is needed here.
	c.ceph("health", "mute", "MGR_MODULE_DEPENDENCY", "--sticky")
	c.ceph("osd", "pool", "create", "rbd", "8")
	c.serve("rbd", "pool", "init", "rbd")
	c.awaitCleanCeph()
}

// ceph runs that command on the server. It must succeed.
func (c *cluster) ceph(args ...string) string {
	c.t.Helper()
	return c.serve(append([]string{"ceph"}, args...)...)
}

// cephStatus is a part of the output of 'ceph status'.
type cephStatus struct {
	Health struct {
		Status string                     `json:"status"`
		Checks map[string]json.RawMessage `json:"checks"`
	} `json:"health"`
	OSDs struct {
		All int `json:"num_osds"`
		Up  int `json:"num_up_osds"`
	} `json:"osdmap"`
	Groups struct {
		ByState []struct {
			State string `json:"state_name"`
		} `json:"pgs_by_state"`
	} `json:"pgmap"`
}

func (c *cluster) cephStatus() (status cephStatus) {
	c.t.Helper()
	out := c.serve("sh", "-c", "ceph status --format json 2>/dev/null")
	require.NoError(c.t, json.Unmarshal([]byte(out), &status), out)
	return status
}

// awaitCleanCeph waits until all OSDs are up, all copies are complete, and nothing else is reported.
func (c *cluster) awaitCleanCeph() {
	c.t.Helper()
	c.eventually("Ceph is clean", func() (bool, error) {
		status := c.cephStatus()
		states := status.Groups.ByState
		clean := len(states) == 1 && states[0].State == "active+clean"
		if !clean || status.OSDs.Up != status.OSDs.All || status.Health.Status != "HEALTH_OK" {
			return false, fmt.Errorf("%s", c.ceph("status"))
		}
		return true, nil
	})
}

// awaitHealthCheck waits until Ceph reports a problem.
func (c *cluster) awaitHealthCheck(code string) {
	c.t.Helper()
	c.eventually("Ceph reports "+code, func() (bool, error) { return c.cephStatus().Health.Checks[code] != nil, nil })
}
