//go:build deb

package packaging

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// cluster is a set of nodes with the stand-in for the Perl package.
type cluster struct {
	*bed.Cluster
	t      *testing.T
	places map[string]string // guest: its node
}

// bootCluster boots nodes without any package.
func bootCluster(t *testing.T, nodes []string) *cluster {
	t.Helper()
	inner, err := lab.Boot(t.Name(), nodes, t.Logf)
	require.NoError(t, err)
	c := &cluster{Cluster: inner, t: t}
	c.CloseAfter(t)
	return c
}

// newCluster boots nodes, installs the stand-in on them, and starts the guests.
func newCluster(t *testing.T, nodes []string, places map[string]string) *cluster {
	t.Helper()
	return newClusterWith(t, firstPerl, firstManager, nodes, places)
}

// newClusterWith is newCluster with a release of the stand-in, and the version of
// pve-manager that the nodes publish.
func newClusterWith(t *testing.T, perl, manager string, nodes []string, places map[string]string) *cluster {
	t.Helper()
	c := bootCluster(t, nodes)
	c.places = places
	files := c.Files.Node(nodes[0])
	c.eventually("quorum", func() (bool, error) { return files.Quorate(), nil })
	c.publish(manager)
	var resources strings.Builder
	for guest, node := range places {
		kind, id, _ := strings.Cut(guest, ":")
		require.NoError(t, files.Write(bed.GuestConfig(node, guest), []byte("name: x\n")))
		fmt.Fprintf(&resources, "%s: %s\n\tstate started\n\n", kind, id)
	}
	if err := files.Mkdir("ha"); err != nil {
		t.Log("the directory ha: ", err) // it already exists
	}
	require.NoError(t, files.Write("ha/resources.cfg", []byte(resources.String())))
	for _, n := range nodes {
		c.run(n, "dpkg", "-i", perlFile(perl))
	}
	c.settle()
	return c
}

// publish lets every node report a version of pve-manager.
func (c *cluster) publish(manager string) {
	c.t.Helper()
	for _, n := range c.Files.Nodes() {
		require.NoError(c.t, n.IPC().SetStatus("kv/version-info", []byte(`{"release":"`+manager[:3]+`","version":"`+manager+`","repoid":"x"}`+"\x00")))
	}
}

// run runs a command on a node. The command must succeed.
func (c *cluster) run(node string, args ...string) string {
	c.t.Helper()
	out, err := c.Node(node).Run(args...)
	require.NoError(c.t, err)
	return out
}

// shell runs a shell command line on a node.
func (c *cluster) shell(node, line string) string {
	c.t.Helper()
	return c.run(node, "sh", "-c", line)
}

func (c *cluster) eventually(what string, ask func() (bool, error)) {
	c.t.Helper()
	require.NoError(c.t, c.Eventually(ask), what)
}

// files returns the cluster file system of a node with quorum, or else of the first node.
func (c *cluster) files() bed.Files {
	for _, n := range c.Nodes() {
		if files := n.Files(); files.Quorate() {
			return files
		}
	}
	return c.Nodes()[0].Files()
}

func (c *cluster) read(name string) ([]byte, error) { return c.files().Read(name) }

func (c *cluster) status() (*ha.ManagerStatus, error) { return bed.ManagerStatus(c.files()) }

// lrm returns the status of a node's LRM.
func (c *cluster) lrm(node string) (*ha.LRMStatus, error) {
	return bed.LRMStatus(c.Node(node).Files(), node)
}

// settle waits until every guest runs on its node and is protected by its LRM.
func (c *cluster) settle() {
	c.t.Helper()
	c.eventually("order in the cluster", func() (bool, error) {
		status, err := c.status()
		if err != nil {
			return false, err
		}
		for guest, node := range c.places {
			s := status.ServiceStatus[ha.SID(guest)]
			running, err := c.Ledger.Running(guest)
			if err != nil || !running || s == nil || s.State != ha.Started || s.Node != node {
				return false, fmt.Errorf("%s: running %t, status %+v: %w", guest, running, s, err)
			}
			if lrm, err := c.lrm(node); err != nil || lrm.State != ha.LRMActive {
				return false, fmt.Errorf("LRM of %s: %+v: %w", node, lrm, err)
			}
		}
		return true, nil
	})
}

// judge checks that the guests were not affected: each was started only once and still
// runs on its node.
func (c *cluster) judge() {
	c.t.Helper()
	for guest, node := range c.places {
		starts, err := c.Ledger.Starts(guest)
		require.NoError(c.t, err)
		require.Equal(c.t, 1, starts, "starts of %s", guest)
		place, err := c.Ledger.Place(guest)
		require.NoError(c.t, err)
		require.Equal(c.t, node, place, guest)
		beats, pause, err := c.Ledger.Beats(guest)
		require.NoError(c.t, err)
		c.t.Logf("MEASURED %s: 1 start, %d beats, longest pause %s", guest, beats, pause)
	}
	require.NoError(c.t, c.Ledger.Verify())
	for _, n := range c.Nodes() {
		require.Zero(c.t, n.WatchdogFired(), "watchdog of %s", n.Name)
	}
	require.NoError(c.t, c.Problems())
}
