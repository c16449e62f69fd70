//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/notify"
	"pveha/testbed/e2e/bed"
)

// drainSetup describes a cluster whose nodes can be drained.
type drainSetup struct {
	nodes   []string          // nil for the usual three
	inHA    map[string]string // the nodes of the guests
	outside map[string]string
	lines   map[string]string // further lines for the configuration of a guest
	perl    map[string][]string
}

// drainCluster is a cluster with pvesh, ssh and guests outside HA.
type drainCluster struct {
	*cluster
	homes     map[string]string // of all guests that run
	resources string            // resources.cfg at the beginning
}

const notifyScript = "#!/bin/sh\n(cat; echo) >>" + bed.SharedInside + "/notified\n"

func newDrainCluster(t *testing.T, s drainSetup) *drainCluster {
	t.Helper()
	if s.nodes == nil {
		s.nodes = names
	}
	inner, err := lab.BootWith(t.Name(), bed.Setup{Nodes: s.nodes, Prepare: installPvesh}, t.Logf)
	require.NoError(t, err)
	return s.applyTo(adopt(t, inner))
}

// applyTo adds the guests to a cluster that was booted with installPvesh.
func (s drainSetup) applyTo(bare *cluster) *drainCluster {
	c := &drainCluster{cluster: bare, homes: map[string]string{}}
	c.connectSSH()
	for node, daemons := range s.perl {
		for _, daemon := range daemons {
			c.usePerl(node, daemon)
		}
	}
	c.write("storage.cfg", "dir: local\n\tpath /var/lib/vz\n\tcontent images\n\ndir: common\n\tpath /srv/shared\n\tcontent images\n\tshared 1\n")
	maps.Copy(c.homes, s.inHA)
	maps.Copy(c.homes, s.outside)
	for guest, node := range c.homes {
		c.write(configOf(node, guest), "description: "+guest+"\n"+s.lines[guest])
	}
	for guest, node := range s.outside {
		c.startOutsideHA(guest, node)
	}
	c.guests = slices.Sorted(maps.Keys(s.inHA))
	for _, guest := range c.guests {
		c.run("n1", "ha-manager", "add", guest)
	}
	c.settle()
	for _, node := range s.nodes { // for figures that show the guests as running
		c.run(node, "systemctl", "restart", "pvestatd")
	}
	c.resources = c.read(store.ResourcesFile)
	return c
}

func installPvesh(c *bed.Cluster) error {
	problems := []error{c.Ledger.Set(bed.SettingLoad, "300")}
	for _, n := range c.Nodes() {
		disk := n.Layer()
		problems = append(problems, disk.Pvesh(), disk.Statd(), disk.Write(notify.DefaultProgram, notifyScript, 0o755))
	}
	return errors.Join(problems...)
}

func (c *drainCluster) write(name, text string) {
	c.t.Helper()
	files, err := c.files()
	require.NoError(c.t, err)
	require.NoError(c.t, files.Write(name, []byte(text)))
}

// read returns a file in /etc/pve, or "" if there is none.
func (c *drainCluster) read(name string) string {
	c.t.Helper()
	files, err := c.files()
	require.NoError(c.t, err)
	data, _ := files.Read(name)
	return string(data)
}

// pveshFor calls a route of a guest through n1, and returns the output.
func (c *drainCluster) pveshFor(guest, node string, route ...string) (string, error) {
	kind, id, _ := strings.Cut(guest, ":")
	path := fmt.Sprintf("/nodes/%s/%s/%s/%s", node, map[string]string{"vm": "qemu", "ct": "lxc"}[kind], id, route[0])
	return c.Node("n1").Run(append([]string{"pvesh", "create", path}, route[1:]...)...)
}

func (c *drainCluster) startOutsideHA(guest, node string) {
	c.t.Helper()
	out, err := c.pveshFor(guest, node, "status/start")
	require.NoError(c.t, err)
	require.Equal(c.t, node, c.place(guest), out)
}

// manager runs ha-manager on a node, for as long as a whole run may take.
func (c *drainCluster) manager(node, line string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), lab.Patience())
	defer cancel()
	return c.Node(node).RunContext(ctx, append([]string{"ha-manager"}, strings.Fields(line)...)...)
}

func (c *drainCluster) succeeds(node, line string) string {
	c.t.Helper()
	out, err := c.manager(node, line)
	require.NoError(c.t, err)
	c.t.Logf("%s: ha-manager %s\n%s", node, line, out)
	return out
}

// fails checks that ha-manager exits with 1, and says something that matches a pattern. It ignores
// where the lines are broken.
func (c *drainCluster) fails(node, line, pattern string) {
	c.t.Helper()
	out, err := c.manager(node, line)
	c.t.Logf("%s: ha-manager %s\n%s", node, line, out)
	require.ErrorContains(c.t, err, "exit status 1:")
	require.Regexp(c.t, pattern, strings.Join(strings.Fields(out), " "))
}

// storedRun returns the record in a file, or nil.
func (c *drainCluster) storedRun(name string) (*record.Record, error) {
	files, err := c.files()
	if err != nil {
		return nil, err
	}
	data, err := files.Read(name)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return record.Parse(name, data)
}

// awaitRest waits until the run has halted or is over, and returns its record.
func (c *drainCluster) awaitRest() (run *record.Record) {
	c.t.Helper()
	c.eventually("the end of the run", func() (_ bool, err error) {
		if run, err = c.storedRun(store.DrainFile); run == nil && err == nil {
			run, err = c.storedRun(store.LastDrainFile)
		}
		return run != nil && !run.HasDriver(), err
	})
	return run
}

// rebootAll reboots the cluster from a node. The command ends when that node goes down itself,
// and the shutdown may cut it off before it has an exit status.
func (c *drainCluster) rebootAll(node, options string) {
	c.t.Helper()
	line := "cluster reboot --settle 10 " + options
	out, err := c.manager(node, line)
	c.t.Logf("%s: ha-manager %s\n%s", node, line, out)
	require.NotContains(c.t, fmt.Sprint(err), "exit status")
	run := c.awaitRest()
	require.Equal(c.t, record.Done, run.State, "%v", run.Waiting)
}

// reboots returns the nodes in the order in which they went down. No two may have been away at once.
func (c *drainCluster) reboots() []string {
	c.t.Helper()
	nodes, err := c.Ledger.Reboots()
	require.NoError(c.t, err)
	return nodes
}

// notifications returns those about a halted run.
func (c *drainCluster) notifications() []string {
	all, _ := os.ReadFile(c.Shared("notified"))
	return slices.DeleteFunc(strings.Split(string(all), "\n"), func(line string) bool { return !strings.Contains(line, `"ha-drain"`) })
}

// requireHalted checks that the run has halted without a reboot, and with one notification.
func (c *drainCluster) requireHalted() {
	c.t.Helper()
	require.Equal(c.t, record.Halted, c.awaitRest().State)
	require.Empty(c.t, c.reboots())
	c.eventually("the notification", func() (bool, error) { return len(c.notifications()) > 0, nil })
	require.Len(c.t, c.notifications(), 1)
}

// requireUnchanged checks that no run has begun.
func (c *drainCluster) requireUnchanged() {
	c.t.Helper()
	require.Empty(c.t, c.read(store.LastDrainFile))
	require.Empty(c.t, c.reboots())
	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	for _, n := range notes {
		require.NotContains(c.t, []string{"stopped", "resumed"}, n.What, n.Guest)
	}
	c.requireRestored()
}

// requireRestored checks, without waiting, that the cluster is as it was before the run. No VM
// has restarted, except for those that are named.
func (c *drainCluster) requireRestored(restarted ...string) {
	c.t.Helper()
	require.Empty(c.t, c.read(store.DrainFile))
	require.Equal(c.t, c.resources, c.read(store.ResourcesFile))
	for guest, home := range c.homes {
		require.Equal(c.t, home, c.place(guest), "the node of %s", guest)
		config := c.read(configOf(home, guest))
		require.Contains(c.t, config, guest)
		require.NotContains(c.t, config, "lock:", guest)
		if strings.HasPrefix(guest, "vm:") && !slices.Contains(restarted, guest) {
			starts, err := c.Ledger.Starts(guest)
			require.NoError(c.t, err)
			require.Equal(c.t, 1, starts, "the starts of %s", guest)
		}
	}
	c.requireNoMaintenance()
	for _, n := range c.Nodes() {
		require.Zero(c.t, n.WatchdogFired(), "%s was reset", n.Name)
	}
	c.judge()
}

func (c *drainCluster) requireNoMaintenance() {
	c.t.Helper()
	if len(c.guests) == 0 {
		return
	}
	status, err := c.status()
	require.NoError(c.t, err)
	for _, n := range c.Nodes() {
		require.False(c.t, status.NodeRequest[n.Name].Maintenance, n.Name)
		require.NotEqual(c.t, ha.NodeMaintenance, status.NodeStatus[n.Name], n.Name)
	}
}

// requireNoFencing reads the journals, because a Perl master records no history.
func (c *drainCluster) requireNoFencing() {
	c.t.Helper()
	for _, n := range c.Nodes() {
		log, err := n.Log()
		require.NoError(c.t, err)
		require.NotRegexp(c.t, `(=>|to) 'fence'`, log, "the journal of %s", n.Name)
	}
}
