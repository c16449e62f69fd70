//go:build e2e && real

package storage

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

func (g *guest) vmid() string { return strconv.Itoa(g.id) }

// address is that of a real container. It sends no heartbeats, but answers pings through its bridge.
func (g *guest) address() string { return fmt.Sprint("10.96.0.", g.id) }

// tool returns the command of Proxmox VE for the guest.
func (g *guest) tool() string {
	if g.container {
		return "pct"
	}
	return "qm"
}

// startVM gives a node a running VM outside HA, with further lines in its configuration.
func (c *cluster) startVM(id int, node string, lines ...string) *guest {
	c.t.Helper()
	g := &guest{id: id, storage: sharedDir, busy: true}
	c.createVM(g, node, lines...)
	c.start(g, node)
	return g
}

// containerConfig gets the ID, the bridge, the storage and the volume. A node cannot load profiles for AppArmor.
const containerConfig = `arch: amd64
hostname: ct%[1]d
memory: 32
net0: name=eth0,bridge=%[2]s,hwaddr=BC:24:11:00:00:%02[1]X,type=veth
ostype: unmanaged
rootfs: %[3]s:%[4]s,size=0T
lxc.apparmor.profile: unchanged
`

// startLXC is startVM for a container.
func (c *cluster) startLXC(id int, node string, lines ...string) *guest {
	c.t.Helper()
	g := &guest{id: id, storage: sharedDir, container: true}
	c.run(node, "make-container-root", filepath.Join(bed.SharedInside, g.imageName()), g.address())
	config := fmt.Sprintf(containerConfig, id, guestBridge, g.storage, g.volume())
	c.write(fmt.Sprintf("nodes/%s/lxc/%d.conf", node, id), config+strings.Join(lines, "\n")+"\n")
	c.start(g, node)
	return g
}

func (c *cluster) start(g *guest, node string) {
	c.t.Helper()
	c.guests = append(c.guests, g)
	c.run(node, g.tool(), "start", g.vmid())
	c.requireRunning(node, g)
}

// manage puts running guests under HA.
func (c *cluster) manage(guests ...*guest) {
	c.t.Helper()
	for _, g := range guests {
		c.run(spare, "ha-manager", "add", g.sid())
	}
	c.awaitStarted(guests...)
}

// awaitStarted waits until the master has the guests as started and running.
func (c *cluster) awaitStarted(guests ...*guest) {
	c.t.Helper()
	for _, g := range guests {
		c.eventually(g.sid()+" is started", func() (bool, error) {
			service, err := c.service(g)
			return err == nil && service.State == ha.Started && service.Running, err
		})
	}
}

// configPath returns where the configuration of a guest is now.
func (c *cluster) configPath(g *guest) string {
	c.t.Helper()
	return strings.TrimSpace(c.run(spare, "sh", "-c", "ls /etc/pve/nodes/*/*/$0.conf", g.vmid()))
}

// owner returns the node that has the configuration of a guest.
func (c *cluster) owner(g *guest) string {
	c.t.Helper()
	return filepath.Base(filepath.Dir(filepath.Dir(c.configPath(g))))
}

// controlGroup returns the group of a guest's processes. It does not have lxc-start, which outlives a failed start for a moment.
func (g *guest) controlGroup() string {
	if g.container {
		return fmt.Sprintf("/lxc/%d/ns", g.id)
	}
	return fmt.Sprintf("/qemu.slice/%d.scope", g.id)
}

// hosts returns the nodes that have a process of the guest.
func (c *cluster) hosts(g *guest) (nodes []string) {
	c.t.Helper()
	for _, node := range names {
		if c.run(node, "sh", "-c", `pgrep --cgroup "$0" || [ $? = 1 ]`, g.controlGroup()) != "" {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// requireRunning checks that the guests already run on that node alone, and waits for a sign of life from each.
func (c *cluster) requireRunning(node string, guests ...*guest) {
	c.t.Helper()
	for _, g := range guests {
		require.Equal(c.t, []string{node}, c.hosts(g), "the nodes that run %s", g.sid())
	}
	for _, g := range guests {
		if !g.container {
			c.awaitLife(g)
			continue
		}
		c.eventually(g.sid()+" answers a ping", func() (bool, error) {
			_, err := c.server.Run("busybox", "ping", "-c", "1", "-W", "1", g.address())
			return true, err
		})
	}
}

// boots returns how often a guest has booted, as its disk tells.
func (c *cluster) boots(g *guest) int {
	c.t.Helper()
	if !g.container {
		return len(c.records(g))
	}
	lines, err := os.ReadFile(filepath.Join(c.Shared(g.imageName()), bootsFile))
	require.NoError(c.t, err)
	return len(lines)
}

// assertRuns checks the whole history of a VM.
func (c *cluster) assertRuns(g *guest, want ...run) {
	c.t.Helper()
	runs, _ := g.history()
	assert.Equal(c.t, want, runs, "the runs of %s", g.sid())
}

// removeGuests takes the guests of startVM and startLXC out of HA, stops them, and deletes their configurations.
func (c *cluster) removeGuests() {
	c.t.Helper()
	c.write("ha/resources.cfg", "")
	for _, g := range c.guests {
		c.eventually(g.sid()+" has left HA", func() (bool, error) {
			_, err := c.service(g)
			return err != nil, nil
		})
		for _, node := range c.hosts(g) {
			c.run(node, g.tool(), "stop", g.vmid(), "--skiplock")
		}
		c.run(spare, "rm", c.configPath(g))
	}
}
