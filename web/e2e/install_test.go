//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
	"pveha/web/manual"
)

// The nodes get the files of the packages directly from the source tree. The packages
// themselves are tested in the directory packaging.

// Paths inside a node.
const (
	haManager       = "/usr/libexec/pveha/ha-manager"
	observerProgram = "/usr/sbin/pve-ha-observer"
	unitDir         = "/usr/lib/systemd/system"
)

// source returns a file of the repository.
func (c *cluster) source(name string) string {
	c.t.Helper()
	data, err := os.ReadFile(filepath.Join("..", "..", name))
	require.NoError(c.t, err)
	return string(data)
}

// installFile writes a file on the disk of a node.
func (c *cluster) installFile(node, path, content string) {
	c.t.Helper()
	require.NoError(c.t, c.Node(node).Layer().Write(path, content, 0o644))
}

// installProgram copies one of the product's commands to a node.
func (c *cluster) installProgram(node, path string) {
	c.t.Helper()
	built := filepath.Join(os.Getenv(binVariable), filepath.Base(path))
	require.NoError(c.t, c.Node(node).Layer().Copy(built, path))
}

// replaceProgram puts a script in the place of a program on the web node, until restore is
// called. The script can run the program as "$0.real".
func (c *cluster) replaceProgram(path, script string) (restore func()) {
	c.t.Helper()
	require.NoError(c.t, c.Node(webNode).Layer().Write(path+".new", script, 0o755))
	c.run(webNode, "ln", path, path+".real")
	c.run(webNode, "mv", path+".new", path)
	return func() { c.run(webNode, "mv", path+".real", path) }
}

// switchToPerl replaces the idle daemons of a node by the stand-ins of the Perl stack.
func (c *cluster) switchToPerl(node string) {
	c.t.Helper()
	c.run(node, "systemctl", "stop", "pve-ha-lrm", "pve-ha-crm")
	for _, daemon := range []string{"crm", "lrm"} {
		c.installFile(node, fmt.Sprintf("%s/pve-ha-%s.service.d/perl.conf", unitDir, daemon),
			fmt.Sprintf("[Service]\nType=exec\nPIDFile=\nExecStop=\nExecStart=\nExecStart=%s/perl-%s\n", bed.PerlDir, daemon))
	}
	c.run(node, "systemctl", "daemon-reload")
	c.run(node, "systemctl", "start", "pve-ha-lrm", "pve-ha-crm")
}

func (c *cluster) startObserver(node string) {
	c.t.Helper()
	c.installProgram(node, observerProgram)
	c.installFile(node, unitDir+"/pve-ha-observer.service", c.source("packaging/observer/pve-ha-observer.service"))
	c.run(node, "systemctl", "enable", "--now", "pve-ha-observer")
}

// pveshChooser passes the calls for the guests and storages of a node to the pvesh of the test bed.
const pveshChooser = `#!/bin/sh
case "$*" in
*" /nodes/"*/qemu* | *" /nodes/"*/lxc* | *" /nodes/"*/storage* | *" /nodes/"*/startall | *" /nodes/"*/stopall)
	exec /usr/lib/guests/pvesh "$@" ;;
esac
exec /usr/lib/api/pvesh "$@"
`

// useGuestPvesh lets pvesh list, migrate, shut down and start the stand-in guests on all nodes, as a
// drain needs it. The routes of pveproxy stay as they are. From now on the ledger notes the reboots.
func (c *cluster) useGuestPvesh() {
	c.t.Helper()
	for _, n := range c.Nodes() {
		c.run(n.Name, "mkdir", "/usr/lib/api", "/usr/lib/guests")
		c.run(n.Name, "mv", "/usr/bin/pvesh", "/usr/lib/api")
		require.NoError(c.t, n.Layer().Pvesh())
		c.run(n.Name, "mv", "/usr/bin/pvesh", "/usr/lib/guests")
		require.NoError(c.t, n.Layer().Write("usr/bin/pvesh", pveshChooser, 0o755))
		c.run(n.Name, "systemctl", "daemon-reload")
		c.run(n.Name, "systemctl", "start", "pve-guests")
	}
}

// installWeb puts the files of pve-ha-go-web on a node.
func (c *cluster) installWeb(node string) {
	c.t.Helper()
	const diverted = "/usr/share/perl5/PVE/API2/HAConfig.pm"
	c.run(node, "mv", diverted, diverted+".distrib")
	require.NoError(c.t, copyTree("../perl", c.Node(node).Disk("usr/share/perl5")))

	var script strings.Builder
	for name := range strings.FieldsSeq(c.source("web/ui/files.txt")) {
		script.WriteString(c.source("web/ui/" + name))
	}
	c.installFile(node, "/usr/share/pve-manager/js/pve-ha-go.js", script.String())
	c.installFile(node, "/usr/share/pve-manager/css/pve-ha-go.css", c.source("web/ui/pve-ha-go.css"))
	c.installFile(node, "/usr/lib/tmpfiles.d/pve-ha-go-web.conf", c.source("packaging/web/tmpfiles.conf"))
	pages, err := manual.Build(os.DirFS("../../docs"))
	require.NoError(c.t, err)
	require.NoError(c.t, pages.Write(c.Node(node).Disk("usr/share/pve-docs/pve-ha-go")))
	c.run(node, "systemd-tmpfiles", "--create", "pve-ha-go-web.conf")
}

// startWebOn installs the package on a node, and starts pvedaemon and pveproxy, also after a reboot.
// The web node can then pass requests on to that node.
func (c *cluster) startWebOn(node string) {
	c.t.Helper()
	c.installWeb(node)
	require.NoError(c.t, chosenProxmox().configure(c.Node(node)))
	c.run(node, "systemctl", "enable", "--now", "pvedaemon", "pveproxy")
}

// startWeb starts the daemons on the web node, and makes pveproxy reachable at c.url.
func (c *cluster) startWeb() {
	c.t.Helper()
	c.startWebOn(webNode)

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(c.t, err)
	c.t.Cleanup(func() { require.NoError(c.t, listener.Close()) })
	c.url = "http://" + listener.Addr().String()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go c.forward(conn)
		}
	}()
}

// forward connects a client with pveproxy. The client sees any error as a closed connection.
func (c *cluster) forward(conn net.Conn) {
	defer conn.Close()
	server, err := chosenProxmox().dial(c.Node(webNode))
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_ = copyWholeRequests(server, conn)
	}()
	_, _ = io.Copy(conn, server)
}

// copyWholeRequests writes each request at once. Crypt::OpenSSL::RSA of Debian 13 leaves an error in OpenSSL's queue
// when it verifies a ticket. If the real pveproxy then has to wait for the body, it finds that error and hangs up.
func copyWholeRequests(server io.Writer, client io.Reader) error {
	var received bytes.Buffer
	requests := bufio.NewReader(io.TeeReader(client, &received))
	for {
		request, err := http.ReadRequest(requests)
		if err != nil {
			return err
		}
		if _, err := io.Copy(io.Discard, request.Body); err != nil {
			return err
		}
		if _, err := received.WriteTo(server); err != nil {
			return err
		}
	}
}
