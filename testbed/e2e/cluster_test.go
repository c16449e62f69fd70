//go:build e2e

package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// resetTimeout is how long a node that cannot refresh its lock may live: 20 seconds in
// which its LRM still feeds the watchdog, the client timeout of a minute, the device
// timeout of ten seconds, and two seconds because some checks run only once a second.
// See lrm.Config.
const resetTimeout = 92 * time.Second

var names = []string{"n1", "n2", "n3"}

// cluster is a running cluster with its test.
type cluster struct {
	*bed.Cluster
	t      testing.TB
	guests []string // guests that must run
	ssh    bool     // see connectSSH
}

// newCluster boots three nodes with guests, "vm:100" or "ct:200", on the given nodes,
// and waits until the guests run.
func newCluster(t testing.TB, places map[string]string, datacenter ...string) *cluster {
	t.Helper()
	c := bootCluster(t, datacenter...)
	c.start(places)
	return c
}

// bootCluster boots three nodes without guests.
func bootCluster(t testing.TB, datacenter ...string) *cluster {
	t.Helper()
	inner, err := lab.Boot(t.Name(), names, t.Logf)
	require.NoError(t, err)
	return adopt(t, inner, datacenter...)
}

// adopt gives a cluster that has booted to a test, and waits for quorum.
func adopt(t testing.TB, inner *bed.Cluster, datacenter ...string) *cluster {
	t.Helper()
	c := &cluster{Cluster: inner, t: t}
	c.CloseAfter(t)
	c.awaitQuorum()
	if len(datacenter) > 0 {
		require.NoError(t, c.Node("n1").Files().Write("datacenter.cfg", []byte(strings.Join(datacenter, "\n")+"\n")))
	}
	return c
}

// awaitQuorum waits until every node has quorum.
func (c *cluster) awaitQuorum() {
	c.t.Helper()
	c.eventually("quorum", func() (bool, error) {
		return !slices.ContainsFunc(c.Nodes(), func(n *bed.Node) bool { return !n.Files().Quorate() }), nil
	})
}

// start adds the first guests, and waits until they run.
func (c *cluster) start(places map[string]string) {
	t := c.t
	t.Helper()
	c.guests = slices.Sorted(maps.Keys(places))
	for _, guest := range c.guests {
		key := map[string]string{"vm": "name", "ct": "hostname"}[guest[:2]]
		require.NoError(t, c.Node("n1").Files().Write(configOf(places[guest], guest), []byte(key+": "+strings.ReplaceAll(guest, ":", "")+"\n")))
		c.run("n1", "ha-manager", "add", guest)
	}
	c.settle()
	for guest, node := range places {
		require.Equal(t, node, c.place(guest))
	}
}

// configOf returns the path of a guest's configuration.
func configOf(node, guest string) string { return bed.GuestConfig(node, guest) }

// run runs a command on a node. The command must succeed.
func (c *cluster) run(node string, args ...string) string {
	c.t.Helper()
	out, err := c.Node(node).Run(args...)
	require.NoError(c.t, err)
	return out
}

// eventually waits until ask returns true. If this takes too long, the daemons hang.
func (c *cluster) eventually(what string, ask func() (bool, error)) {
	c.t.Helper()
	require.NoError(c.t, c.Eventually(ask), what)
}

// files returns the cluster file system of a node with quorum.
func (c *cluster) files() (bed.Files, error) {
	for _, n := range c.Nodes() {
		if files := n.Files(); files.Quorate() {
			return files, nil
		}
	}
	return nil, fmt.Errorf("no node has quorum")
}

// status returns the manager status.
func (c *cluster) status() (*ha.ManagerStatus, error) {
	files, err := c.files()
	if err != nil {
		return nil, err
	}
	return bed.ManagerStatus(files)
}

// master returns the node of the master. A real pmxcfs can lack the status for a moment while that is replaced.
func (c *cluster) master() string {
	c.t.Helper()
	var status *ha.ManagerStatus
	c.eventually("the manager status", func() (_ bool, err error) {
		status, err = c.status()
		return err == nil, err
	})
	return status.MasterNode
}

// other returns the first node that is none of these.
func other(nodes ...string) string {
	for _, name := range names {
		if !slices.Contains(nodes, name) {
			return name
		}
	}
	return ""
}

// place returns the node on which a guest runs, or "".
func (c *cluster) place(guest string) string {
	c.t.Helper()
	place, err := c.Ledger.Place(guest)
	require.NoError(c.t, err)
	return place
}

// state returns the state of a service in the manager status.
func (c *cluster) state(guest string) (ha.ServiceState, error) {
	status, err := c.status()
	if err != nil {
		return "", err
	}
	sid, err := ha.ParseSID(guest)
	if err != nil {
		return "", err
	}
	if s := status.ServiceStatus[sid]; s != nil {
		return s.State, nil
	}
	return "", nil
}

// settle waits until everything is in order, and then calls judge.
func (c *cluster) settle() {
	c.t.Helper()
	c.eventually("order in the cluster", func() (bool, error) { return true, c.disorder() })
	c.judge()
}

// disorder returns what is not in order yet. At the end every node must be online, and
// every guest started and running on the node of its configuration. Without guests
// there is no master.
func (c *cluster) disorder() error {
	if len(c.guests) == 0 {
		return nil
	}
	status, err := c.status()
	if err != nil {
		return err
	}
	for _, n := range c.Nodes() {
		if state := status.NodeStatus[n.Name]; n.On() != (state == ha.NodeOnline) {
			return fmt.Errorf("%s: power on: %t, state %q", n.Name, n.On(), state)
		}
	}
	for _, guest := range c.guests {
		if err := c.astray(status, guest); err != nil {
			return err
		}
	}
	return nil
}

// astray returns what is not in order yet with one guest.
func (c *cluster) astray(status *ha.ManagerStatus, guest string) error {
	sid, err := ha.ParseSID(guest)
	if err != nil {
		return err
	}
	place, err := c.Ledger.Place(guest)
	if err != nil {
		return err
	}
	service := status.ServiceStatus[sid]
	if service == nil || service.State != ha.Started || service.Node != place || !service.Running {
		return fmt.Errorf("%s runs on %q, its status is %+v", guest, place, service)
	}
	files, err := c.files()
	if err != nil {
		return err
	}
	for _, n := range c.Nodes() {
		if _, err := files.Read(configOf(n.Name, guest)); (err == nil) != (n.Name == place) {
			return fmt.Errorf("%s runs on %q, and looking for its configuration on %s says %w", guest, place, n.Name, err)
		}
	}
	return nil
}

// judge checks what must always be true.
func (c *cluster) judge() {
	c.t.Helper()
	require.NoError(c.t, c.Ledger.Verify())
	require.NoError(c.t, c.Problems())
}
