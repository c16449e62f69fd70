//go:build e2e

package storage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

const (
	spare  = "n1" // a node without a fault
	victim = "n3" // the node on which the guests start
)

var names = []string{spare, "n2", victim}

// setup describes the cluster of a test.
//
// A test that sets kernel or converged must not call t.Parallel. An emulated node needs a core to itself, or its LRM
// misses the watchdog's deadline. The commands give Ceph only a few seconds to answer, which is too little on a busy machine.
type setup struct {
	storages []storage
	guests   []*guest
	// kernel makes the victim a virtual machine. Then all nodes have the stand-ins, because the real modules of
	// Proxmox VE accept no NFS or krbd storage in a container.
	kernel bool
	// cards is the number of further cards, and network has commands for them that the victim runs at its boot.
	cards   int
	network []string
	// converged runs Ceph on the nodes instead of the server.
	converged bool
	// relocate leaves max_relocate at its default, so that a guest that fails to start is tried on another node.
	relocate bool
}

// cluster is a running cluster with its test.
type cluster struct {
	*bed.Cluster
	t      *testing.T
	guests []*guest
	server *bed.Node

	storageNetwork bed.Network
	cards          []bed.Network
}

// newCluster boots three nodes and a server, and waits until the guests run under HA.
func newCluster(t *testing.T, s setup) *cluster {
	t.Helper()
	c := &cluster{t: t, guests: s.guests}
	machines := bed.Setup{Nodes: names, Prepare: func(inner *bed.Cluster) error { return c.prepare(inner, s) }}
	if s.kernel {
		machines.VM = victim
	}
	began := time.Now()
	_, err := lab.BootWith(t.Name(), machines, t.Logf)
	require.NoError(t, err)
	t.Cleanup(c.close)
	booted := make(chan error, 1)
	go func() { booted <- c.Boot(victim) }() // a container is on already
	c.eventually("quorum", func() (bool, error) { return c.Node(spare).Files().Quorate(), nil })
	c.startStorages(s.storages, s.converged)
	require.NoError(t, <-booted)
	require.NoError(t, c.ConnectSSH())
	c.onAllNodes("systemctl", "start", "pvestatd")
	c.startGuests(s)
	t.Logf("the guests run after %.0f s", time.Since(began).Seconds())
	return c
}

func (c *cluster) prepare(inner *bed.Cluster, s setup) (err error) {
	c.Cluster = inner
	if c.server, err = c.AddServer("server"); err != nil {
		return err
	}
	var networks []bed.Network
	for range 2 + s.cards {
		network, err := c.AddNetwork()
		if err != nil {
			return err
		}
		networks = append(networks, network)
	}
	c.storageNetwork, c.cards = networks[1], networks[2:]
	problems := []error{
		c.mountExport(),
		overlay(c.server, "server"),
		configureNetwork(c.server, "ip address add "+monitorAddress+"/24 dev eth2", "ip address add "+nasAddress+"/24 dev eth2"),
	}
	for _, n := range c.Nodes() {
		if s.kernel || os.Getenv(pveVariable) == "" {
			problems = append(problems, overlay(n, "proxmox"))
		}
		var network []string
		if n.Name == victim {
			network = s.network
		}
		problems = append(problems, overlay(n, "node"), configureNetwork(n, network...))
		if s.converged {
			problems = append(problems, converge(n))
		}
	}
	if s.kernel { // the slow node is not to be the master, so startGuests starts its CRM
		problems = append(problems, os.Remove(c.Node(victim).Disk("etc/systemd/system/multi-user.target.wants/pve-ha-crm.service")))
	}
	return errors.Join(problems...)
}

// startGuests starts one guest at a time if the node is a virtual machine, which is slow.
func (c *cluster) startGuests(s setup) {
	c.t.Helper()
	for _, g := range c.guests {
		socket, err := c.server.ListenUDP(heartbeatPort(g.id))
		require.NoError(c.t, err)
		c.t.Cleanup(func() { _ = socket.Close() })
		go g.listen(socket)
		c.createDisk(g)
		c.write(g.config())
	}
	for _, g := range c.guests {
		add := []string{"ha-manager", "add", g.sid()}
		if !s.relocate {
			add = append(add, "--max_relocate", "0")
		}
		c.run(spare, add...)
		if s.kernel {
			c.settle(g)
		}
	}
	c.settle(c.guests...)
	c.awaitLife(c.guests...)
	c.requireUntouched(c.guests...)
	if s.kernel && len(c.guests) > 0 { // another node is the master by now
		c.run(victim, "systemctl", "start", "pve-ha-crm")
	}
}

// close checks what must hold in every test, and removes the cluster.
func (c *cluster) close() {
	for _, n := range c.Nodes() {
		assert.True(c.t, n.On() && n.WatchdogFired().IsZero(), "%s was reset", n.Name)
	}
	for _, g := range c.guests {
		runs, _ := g.history()
		inOrder := slices.IsSortedFunc(runs, func(a, b run) int { return a.Boot - b.Boot })
		assert.True(c.t, inOrder, "%s ran twice: %v", g.sid(), runs)
	}
	assert.NoError(c.t, c.Problems())
	if c.t.Failed() {
		c.t.Logf("notifications:\n%s%s", strings.Join(c.notifications(), ""), c.Report())
		for _, n := range c.Nodes() {
			tasks, _ := n.Run("sh", "-c", "tail /var/log/pve/tasks/*/UPID*") // only a real Proxmox VE has them
			c.t.Logf("---- %s: tasks\n%s", n.Name, tasks)
		}
	}
	assert.NoError(c.t, shell(`umount --lazy "$1"`, c.Shared(exportName)))
	assert.NoError(c.t, c.Close())
}

// runOn runs a command on a machine. It must succeed.
func (c *cluster) runOn(n *bed.Node, args ...string) string {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), lab.Patience())
	defer cancel()
	out, err := n.RunContext(ctx, args...)
	require.NoError(c.t, err)
	return out
}

func (c *cluster) run(node string, args ...string) string {
	c.t.Helper()
	return c.runOn(c.Node(node), args...)
}

func (c *cluster) onAllNodes(args ...string) {
	c.t.Helper()
	for _, node := range names {
		c.run(node, args...)
	}
}

// write writes a file in /etc/pve.
func (c *cluster) write(name, text string) {
	c.t.Helper()
	require.NoError(c.t, c.Node(spare).Files().Write(name, []byte(text)))
}

func (c *cluster) eventually(what string, ask func() (bool, error)) {
	c.t.Helper()
	require.NoError(c.t, c.Eventually(ask), what)
}

// service returns a guest's entry in the manager status.
func (c *cluster) service(g *guest) (*ha.ServiceStatus, error) {
	status, err := bed.ManagerStatus(c.Node(spare).Files())
	if err != nil {
		return nil, err
	}
	if service := status.ServiceStatus[ha.SID(g.sid())]; service != nil {
		return service, nil
	}
	return nil, fmt.Errorf("the master does not know %s", g.sid())
}

// settle waits until the master has the guests as started, on the nodes where they last ran.
func (c *cluster) settle(guests ...*guest) {
	c.t.Helper()
	for _, g := range guests {
		c.eventually(g.sid()+" is started", func() (bool, error) {
			service, err := c.service(g)
			if err != nil {
				return false, err
			}
			require.NotEqual(c.t, ha.Error, service.State, g.sid())
			runs, _ := g.history()
			if len(runs) == 0 || service.State != ha.Started || !service.Running || service.Node != runs[len(runs)-1].Node {
				return false, fmt.Errorf("its runs are %v, and its status is %+v", runs, service)
			}
			return true, nil
		})
	}
}

const (
	moveAfter = 30 * time.Second
	// watchTime is how long a test watches that nothing happens. The product takes about a minute to act on a fault.
	watchTime = 4 * moveAfter
)

// addPolicy gives all guests move-after.
func (c *cluster) addPolicy() {
	c.t.Helper()
	said := c.run(spare, "ha-manager", "policy", "add", "health", "follow", "--all", "--move-after", fmt.Sprint(moveAfter.Seconds()))
	c.t.Logf("policy add: %s", said)
}

// watch calls check every few seconds for watchTime, and once more at the end.
func watch(check func()) {
	for end := time.Now().Add(watchTime); time.Now().Before(end); time.Sleep(5 * time.Second) {
		check()
	}
	check()
}

// measure logs the time from a fault to its consequence.
func (c *cluster) measure(from, to time.Time, format string, args ...any) {
	c.t.Helper()
	c.t.Logf("MEASURED %s: %.0f s", fmt.Sprintf(format, args...), to.Sub(from).Seconds())
}
