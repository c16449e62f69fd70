//go:build e2e && real

package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// pmxcfsVariable is the environment variable with the program pmxcfs.
const pmxcfsVariable = "PVEHA_PMXCFS"

func init() {
	lab.Target = "reboot-test PVE=DIR"
	lab.Variables = append(lab.Variables, pveVariable, pmxcfsVariable)
	lab.Furnish = furnishReal
}

// copyServices copies from the Proxmox VE in $1 to $2 what a node needs besides copyProxmox to boot, to shut down,
// and to run and migrate its guests.
const copyServices = `cd "$1"
units=usr/lib/systemd/system
cp -a --parents --remove-destination usr/bin/pvesh usr/bin/vzdump usr/sbin/pvesm usr/sbin/qmeventd usr/share/pve-manager/helpers \
	usr/sbin/pct usr/share/lxc/lxcnetaddbr usr/share/lxc/pve-container-stop-wrapper usr/share/lxc/hooks/lxc-pve-* \
	usr/share/lxc/config/common.conf.d/01-pve.conf $units/pve-container@.service \
	usr/sbin/conntrack usr/share/dbus-1/system.d/org.qemu.VMState1.conf $units/pve-dbus-vmstate@.service \
	$units/pve-guests.service $units/pvestatd.service $units/qmeventd.service "$2"
ln -s /$units/pve-guests.service /$units/pvestatd.service "$2/etc/systemd/system/multi-user.target.wants"`

// keptStandIns are the files of testdata/node that a real Proxmox VE does not replace.
var keptStandIns = []string{"usr/bin/kvm", "usr/lib/tmpfiles.d/proxmox.conf", "usr/share/perl5/PVE/Notify.pm"}

// furnishReal adds pmxcfs, pvesh and the services of Proxmox VE to what furnish adds.
func furnishReal(machine *bed.Layer) error {
	problems := []error{
		furnish(machine),
		machine.Pmxcfs(os.Getenv(pmxcfsVariable)),
		shell(copyServices, os.Getenv(pveVariable), machine.Dir()),
		shell(`cp -r testdata/real/. "$1"`, machine.Dir()),
		os.Remove(filepath.Join(machine.Dir(), "usr", "bin", "lxc-start")), // the stand-in hides Debian's
		machine.Link("/dev/null", "etc/systemd/system/lxc-net.service"),
		machine.Link("/dev/null", "etc/systemd/system/lxc.service"), // it would wait 30 seconds for the bridge of lxc-net
		// vzdump insists on these programs, but does not run them here.
		machine.Link("false", "usr/bin/sendmail"),
		machine.Link("false", "usr/bin/cstream"),
	}
	for _, name := range keptStandIns {
		problems = append(problems, machine.Copy(filepath.Join("testdata", "node", name), name))
	}
	return errors.Join(problems...)
}

// newRealCluster boots three nodes with corosync and pmxcfs, and a server that receives the heartbeats. It has no guests.
// The changes are applied to each node before it boots.
func newRealCluster(t *testing.T, changes ...func(*bed.Node) error) *cluster {
	t.Helper()
	c := &cluster{t: t}
	prepare := func(inner *bed.Cluster) error { return c.prepareReal(inner, changes) }
	_, err := lab.BootReal(t.Name(), bed.Real{Nodes: names, Prepare: prepare}, t.Logf)
	require.NoError(t, err)
	t.Cleanup(c.closeReal)
	require.NoError(t, c.ConnectSSH())
	c.startStorages([]storage{sharedDir, local}, false)
	return c
}

func (c *cluster) prepareReal(inner *bed.Cluster, changes []func(*bed.Node) error) (err error) {
	c.Cluster = inner
	if c.server, err = c.AddServer("server"); err != nil {
		return err
	}
	for range 3 { // eth1 to eth3
		if _, err := c.AddNetwork(); err != nil {
			return err
		}
	}
	problems := []error{configureNetwork(c.server, serverOnGuestNetwork)}
	for _, n := range c.Nodes() {
		problems = append(problems, configureGuestBridge(n))
		for _, change := range changes {
			problems = append(problems, change(n))
		}
	}
	return errors.Join(problems...)
}

func (c *cluster) closeReal() {
	assert.NoError(c.t, c.Problems())
	if c.t.Failed() {
		c.t.Logf("notifications:\n%s%s", strings.Join(c.notifications(), ""), c.Report())
		for _, n := range c.Nodes() {
			tasks, _ := n.Run("sh", "-c", "tail /var/log/pve/tasks/*/UPID*") // for the report only
			c.t.Logf("---- %s: tasks\n%s", n.Name, tasks)
		}
	}
	assert.NoError(c.t, c.Close())
}

// createVM gives a node a stopped VM, with further lines in its configuration.
func (c *cluster) createVM(g *guest, node string, lines ...string) {
	c.t.Helper()
	socket, err := c.server.ListenUDP(heartbeatPort(g.id))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = socket.Close() })
	go g.listen(socket)
	c.createDisk(g)
	_, config := g.config()
	config = strings.Replace(config, "vmbr0", guestBridge, 1)
	for _, line := range lines {
		config += line + "\n"
	}
	c.write(fmt.Sprintf("nodes/%s/qemu-server/%d.conf", node, g.id), config)
}
