//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// By their IDs they would start the wrong way round.
const (
	frontEnd = "vm:100"
	shop     = "ct:101"
	database = "vm:102"
)

// setStartup writes that line of the configuration of a guest.
func (c *cluster) setStartup(guest, startup string) {
	c.t.Helper()
	files, err := c.files()
	require.NoError(c.t, err)
	require.NoError(c.t, files.Write(configOf(c.place(guest), guest), []byte("startup: "+startup+"\n")))
}

// lastNotes returns the last line of a kind for each guest, in the order of the ledger.
func (c *cluster) lastNotes(what string) (guests []string, notes map[string]bed.Note) {
	c.t.Helper()
	all, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	notes = map[string]bed.Note{}
	for _, n := range all {
		if n.What == what {
			guests, notes[n.Guest] = append(slices.DeleteFunc(guests, func(g string) bool { return g == n.Guest }), n.Guest), n
		}
	}
	return guests, notes
}

func TestDatabaseAndTwoApplicationsFailOverInOrder(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{frontEnd: "n3", shop: "n3", database: "n3"})
	c.setStartup(database, "up=4")
	c.run("n1", "ha-manager", "policy", "add", "order", "apps", "--services", frontEnd+","+shop, "--after", database)

	c.Node("n3").PowerCut()
	c.eventually("the guests have left", func() (bool, error) {
		_, started := c.lastNotes("started")
		return !slices.ContainsFunc(c.guests, func(g string) bool { return started[g].Node == "n3" }), nil
	})
	_, started := c.lastNotes("started")
	for _, app := range []string{frontEnd, shop} {
		require.True(t, started[app].At.After(started[database].At), app)
	}
	require.NotEqual(t, []string{started[database].Node, started[database].Node}, []string{started[frontEnd].Node, started[shop].Node},
		"one waits for another node")
	c.eventually("the history tells it", func() (bool, error) {
		time.Sleep(time.Second) // each poll starts a process
		return slices.ContainsFunc([]string{"n1", "n2"}, func(node string) bool {
			return strings.Contains(c.run(node, "ha-manager", "history"), shop+" waits until "+database+" is ready (policy 'apps')")
		}), nil
	})
	require.NoError(t, c.Boot("n3"))
	c.judge()
}

func TestClusterIsShutDownAndComesBackWithoutANode(t *testing.T) {
	t.Parallel()
	const spare = "vm:103"
	c := newCluster(t, map[string]string{frontEnd: "n1", shop: "n2", database: "n3", spare: "n1"}, "ha: shutdown_policy=migrate")
	c.setStartup(database, "order=1,up=4")
	c.setStartup(shop, "order=2")
	c.run("n1", "ha-manager", "set", spare, "--state", "stopped")
	c.eventually("one guest is stopped", func() (bool, error) {
		state, err := c.state(spare)
		return state == ha.Stopped, err
	})
	c.guests = []string{frontEnd, shop, database}

	out := c.run("n2", "ha-manager", "cluster", "shutdown", "--start-at-boot", "--node-wait", "15")
	t.Log(out)
	require.Contains(t, out, "3 of 3 guests stopped")
	stopped, _ := c.lastNotes("stopped")
	require.Equal(t, []string{spare, frontEnd, shop, database}, stopped)
	require.Contains(t, c.run("n1", "ha-manager", "cluster", "shutdown", "--start-at-boot", "--node-wait", "15"), "can be switched off")

	// The nodes are left without quorum for longer than a watchdog would allow.
	for _, node := range names {
		require.NoError(t, c.Cut(node))
	}
	time.Sleep(resetTimeout)
	for _, n := range c.Nodes() {
		require.True(t, n.On(), n.Name)
		n.PowerCut()
		require.NoError(t, c.Mend(n.Name))
	}

	require.NoError(t, c.Boot("n1"))
	require.NoError(t, c.Boot("n2"))
	c.eventually("the start is over", func() (bool, error) {
		status, err := c.status()
		return err == nil && status.Disarm == nil && status.Cluster() == nil, err
	})
	t.Log(c.run("n1", "ha-manager", "history"))
	order, started := c.lastNotes("started")
	require.Equal(t, []string{spare, database, shop, frontEnd}, order)
	require.NotEqual(t, "n3", started[database].Node)
	require.Equal(t, []string{"n1", "n2"}, []string{started[frontEnd].Node, started[shop].Node})
	require.Contains(t, c.run("n1", "ha-manager", "cluster", "start"), "the cluster is not shut down")
	require.NoError(t, c.Boot("n3"))
	c.judge()
}
