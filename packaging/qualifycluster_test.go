//go:build deb

package packaging

import (
	"crypto/rand"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// What "Prepare the cluster" in docs/tasks/qualify.md asks for.
const (
	firstNestedVMID = 9001
	fenceUser       = "fence@pve"
	container       = "ct:200"
	containerNode   = "node2"
)

var (
	nestedNodes = []string{"node1", "node2", "node3"}
	nestedVMs   = map[string]string{"vm:101": "node1", "vm:102": "node2", "vm:103": "node3"}
)

// plainApt keeps the progress bar and the colours out of the log of the test.
const plainApt = `Binary::apt::DPkg::Progress-Fancy "false"; Binary::apt::APT::Color "false";` + "\n"

// nestedCluster is that cluster. It runs the stand-in for the Perl stack.
type nestedCluster struct {
	*cluster
	host     *bed.Host
	password string // of fenceUser
}

func newNestedCluster(t *testing.T) *nestedCluster {
	t.Helper()
	c := &nestedCluster{cluster: newCluster(t, nestedNodes, nestedVMs), password: rand.Text() + "$&=;"}
	var err error
	c.host, err = c.AddHost(firstNestedVMID, fenceUser, c.password)
	require.NoError(t, err)
	require.NoError(t, c.ConnectSSH())
	c.configureGuests()
	for _, node := range nestedNodes {
		c.addProxmoxTools(node)
		c.keepStandIns(node)
		c.run(node, "cp", nativeFile(firstNative), "/root")
		require.NoError(t, c.Node(node).Layer().Write("etc/apt/apt.conf.d/plain", plainApt, 0o644))
	}
	c.run(containerNode, "pvesh", "create", "/nodes/localhost/lxc/200/status/start")
	return c
}

// configureGuests gives every guest a disk on shared storage.
func (c *nestedCluster) configureGuests() {
	files := map[string]string{
		"storage.cfg": "dir: common\n\tpath " + bed.SharedInside + "\n\tcontent images,rootdir\n\tshared 1\n",
		bed.GuestConfig(containerNode, container): "rootfs: common:200/vm-200-disk-0.raw,size=1G\n",
	}
	for guest, node := range nestedVMs {
		id := strings.TrimPrefix(guest, "vm:")
		files[bed.GuestConfig(node, guest)] = fmt.Sprintf("scsi0: common:%[1]s/vm-%[1]s-disk-0.raw,size=1G\n", id)
	}
	for name, text := range files {
		require.NoError(c.t, c.Files.Node(nestedNodes[0]).Write(name, []byte(text)))
	}
}

// pveversion prints no real versions. The page only saves its output.
const pveversion = "#!/bin/sh\necho 'proxmox-ve: stand-in'\n"

func (c *nestedCluster) addProxmoxTools(node string) {
	disk := c.Node(node).Layer()
	require.NoError(c.t, disk.Pvesh())
	require.NoError(c.t, disk.Statd())
	require.NoError(c.t, disk.Write("usr/bin/pveversion", pveversion, 0o755))
	c.run(node, "systemctl", "daemon-reload")
	c.run(node, "systemctl", "start", "pve-guests", "pvestatd")
}

// keepStandIns diverts the two programs of the package that need a watchdog device and the
// Perl API, so that the commands of the page need no additions.
func (c *nestedCluster) keepStandIns(node string) {
	for _, program := range []string{"/usr/libexec/pveha/watchdog-mux", bed.ActionProgram} {
		c.run(node, "dpkg-divert", "--local", "--no-rename", "--add", program)
		c.run(node, "mkdir", "-p", path.Dir(program))
		c.run(node, "cp", "/usr/lib/standin", program)
	}
}
