//go:build e2e

package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// webNode is the node that runs pveproxy and pvedaemon.
const webNode = "node1"

var nodeNames = []string{webNode, "node2", "node3"}

// cluster is a running cluster of three nodes with its test.
type cluster struct {
	*bed.Cluster
	t   testing.TB
	url string // of the web interface
}

// newCluster boots a cluster with pve-ha-go. guests maps "vm:100" or "ct:200" to its node.
func newCluster(t testing.TB, guests map[string]string) *cluster {
	t.Helper()
	c := bootCluster(t)
	for _, node := range nodeNames {
		c.installProgram(node, haManager)
	}
	c.startWeb()
	c.addGuests(guests)
	return c
}

// newObservedCluster boots a cluster with the stand-ins of the Perl stack and the observer.
// The test can still use /usr/sbin/ha-manager, in the role of Perl's command.
func newObservedCluster(t testing.TB, guests map[string]string) *cluster {
	t.Helper()
	c := bootCluster(t)
	for _, node := range nodeNames {
		c.switchToPerl(node)
		c.startObserver(node)
	}
	c.startWeb()
	c.addGuests(guests)
	return c
}

// bootCluster waits for quorum. At its end, the test fails if a guest has ever run twice.
func bootCluster(t testing.TB) *cluster {
	t.Helper()
	inner, err := chosenProxmox().boot(t)
	require.NoError(t, err)
	c := &cluster{Cluster: inner, t: t}
	c.CloseAfter(t)
	t.Cleanup(func() {
		require.NoError(t, c.Ledger.Verify())
		require.NoError(t, c.Problems())
	})
	require.NoError(t, c.Ledger.Set(bed.SettingLoad, "0"))
	for _, n := range c.Nodes() {
		c.eventually("quorum on "+n.Name, func() (bool, error) { return n.Files().Quorate(), nil })
	}
	require.NoError(t, c.ConnectSSH()) // the history is collected from all nodes
	return c
}

// run runs a command on a node, and returns both of its outputs. The command must succeed.
func (c *cluster) run(node string, args ...string) string {
	c.t.Helper()
	out, err := c.Node(node).Run(args...)
	require.NoError(c.t, err)
	return out
}

// eventually waits until ask returns true.
func (c *cluster) eventually(what string, ask func() (bool, error)) {
	c.t.Helper()
	require.NoError(c.t, c.Eventually(ask), what)
}

// status returns the manager status as the web node sees it.
func (c *cluster) status() (*ha.ManagerStatus, error) {
	return bed.ManagerStatus(c.Node(webNode).Files())
}

// awaitStatus waits until the manager status is as wanted.
func (c *cluster) awaitStatus(what string, wanted func(*ha.ManagerStatus) bool) {
	c.t.Helper()
	c.eventually(what, func() (bool, error) {
		status, err := c.status()
		return err == nil && wanted(status), err
	})
}

// master returns the node of the master, or "" before the first guest is added.
func (c *cluster) master() string {
	status, err := c.status()
	if err != nil {
		return ""
	}
	return status.MasterNode
}

// place returns the node on which the process of a guest runs, or "".
func (c *cluster) place(guest string) string {
	c.t.Helper()
	place, err := c.Ledger.Place(guest)
	require.NoError(c.t, err)
	return place
}

// awaitPlace waits until a guest runs on one of the nodes, and the master knows it.
func (c *cluster) awaitPlace(guest string, nodes ...string) {
	c.t.Helper()
	c.awaitStatus(fmt.Sprintf("%s runs on one of %v", guest, nodes), func(s *ha.ManagerStatus) bool {
		service := s.ServiceStatus[ha.SID(guest)]
		return service != nil && service.State == ha.Started && service.Running &&
			slices.Contains(nodes, service.Node) && c.place(guest) == service.Node
	})
}

// addGuests creates HA guests on the given nodes, and waits until they run. The name of
// vm:100 is vm100.
func (c *cluster) addGuests(guests map[string]string) {
	c.t.Helper()
	if len(guests) == 0 {
		return
	}
	c.addResources(guests, ha.Started)
	for guest, node := range guests {
		c.awaitPlace(guest, node)
	}
	c.publishUsage()
}

// addStoppedGuests spreads HA guests from vm:1000 on over the nodes. They need no processes.
func (c *cluster) addStoppedGuests(count int) {
	c.t.Helper()
	guests := map[string]string{}
	for i := range count {
		guests[fmt.Sprintf("vm:%d", 1000+i)] = nodeNames[i%len(nodeNames)]
	}
	c.addResources(guests, ha.Stopped)
	c.awaitStatus("the new guests are stopped", func(s *ha.ManagerStatus) bool {
		for guest := range guests {
			if service := s.ServiceStatus[ha.SID(guest)]; service == nil || service.State != ha.Stopped {
				return false
			}
		}
		return true
	})
	c.publishUsage()
}

// addResources creates guests and puts them under HA. The first guest causes an election, which
// the web node is made to win: the loss of another node then does not wait for a new master.
func (c *cluster) addResources(guests map[string]string, state ha.ServiceState) {
	c.t.Helper()
	var others []string
	if c.master() == "" {
		others = nodeNames[1:]
	}
	for _, node := range others {
		c.run(node, "systemctl", "stop", "pve-ha-crm")
	}

	files := c.Node(webNode).Files()
	resources, _ := files.Read("ha/resources.cfg") // missing before the first guest
	for _, guest := range slices.Sorted(maps.Keys(guests)) {
		c.createGuest(guest, guests[guest])
		resources = fmt.Appendf(resources, "\n%s\n\tstate %s\n", strings.Replace(guest, ":", ": ", 1), state)
	}
	require.NoError(c.t, files.Write("ha/resources.cfg", resources))

	c.awaitStatus("a master", func(s *ha.ManagerStatus) bool { return s.MasterNode != "" })
	for _, node := range others {
		c.run(node, "systemctl", "start", "pve-ha-crm")
	}
}

// createGuest writes the configuration of a guest, without putting it under HA.
func (c *cluster) createGuest(guest, node string) {
	c.t.Helper()
	kind, id, _ := strings.Cut(guest, ":")
	key := map[string]string{"vm": "name", "ct": "hostname"}[kind]
	path := bed.GuestConfig(node, guest)
	require.NoError(c.t, c.Node(webNode).Files().Write(path, fmt.Appendf(nil, "%s: %s%s\n", key, kind, id)))
}

// publishUsage makes pvestatd report now instead of at its next interval.
func (c *cluster) publishUsage() {
	c.t.Helper()
	for _, n := range c.Nodes() {
		if n.On() {
			c.run(n.Name, "systemctl", "restart", "pvestatd")
		}
	}
}

// loseNode cuts the power of a node, and returns when its guests wait for "fence confirm".
// They wait because HA is disarmed at the moment of the loss, so no watchdog protects them.
// This takes more than a minute, because the master's fence delay cannot be configured.
func (c *cluster) loseNode(node string) {
	c.t.Helper()
	c.run(webNode, "ha-manager", "crm-command", "disarm-ha", string(ha.DisarmFreeze))
	c.awaitStatus("HA is disarmed", func(s *ha.ManagerStatus) bool { return s.Disarm != nil && s.Disarm.State == ha.Disarmed })
	c.Node(node).PowerCut()
	c.awaitStatus("the loss of "+node, func(s *ha.ManagerStatus) bool { return s.NodeStatus[node] != ha.NodeOnline })
	c.run(webNode, "ha-manager", "crm-command", "arm-ha")
	c.awaitStatus("a guest waits for a fencing confirmation", func(s *ha.ManagerStatus) bool {
		for sid, service := range s.ServiceStatus {
			if service.Node == node && s.AwaitsConfirmation(sid) {
				return true
			}
		}
		return false
	})
}

// loseQuorum cuts the power of the other nodes, and keeps the web node from being reset. They
// must stay off, or they could recover guests that still run.
func (c *cluster) loseQuorum() {
	c.t.Helper()
	c.Node(webNode).DisableWatchdog()
	for _, node := range nodeNames[1:] {
		c.Node(node).PowerCut()
	}
	c.eventually("the loss of quorum", func() (bool, error) {
		// Asked inside the node, whose kernel caches the mode that shows the quorum.
		_, err := c.Node(webNode).Run("sh", "-c", `stat -c %A /etc/pve/local | grep -qv w`)
		return err == nil, err
	})
}
