//go:build deb

package packaging

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/version"
	"pveha/testbed/cfsemu/nsthread"
)

// originalSimulator builds and installs a package with the files that
// debian/pve-ha-simulator.install of pve-ha-manager 5.2.0 lists.
const originalSimulator = `set -e; cd /tmp; mkdir -p p/DEBIAN p/usr/bin p/usr/share/pve-ha-simulator/PVE
echo original >p/usr/bin/pve-ha-simulator
printf 'Package: pve-ha-simulator\nVersion: 5.2.0\nArchitecture: all\nMaintainer: x\nDescription: x\n' >p/DEBIAN/control
dpkg-deb -b p p.deb; dpkg -i p.deb`

// plainDebian boots a node without any package of Proxmox VE.
func plainDebian(t *testing.T) *cluster {
	t.Helper()
	c := bootCluster(t, []string{"n1"})
	c.shell("n1", "rm /etc/pve; ! dpkg-query -W 'pve*'")
	return c
}

func TestSimulatorPackage(t *testing.T) {
	t.Parallel()
	c := plainDebian(t)
	c.run("n1", "dpkg", "-i", fmt.Sprintf("%s/pve-ha-go-simulator_%s_%s.deb", debsInside, firstNative, architecture()))
	c.useSimulator("/usr", firstNative)
	c.shell("n1", originalSimulator)
	c.run("n1", "dpkg", "-P", "pve-ha-go-simulator")
	require.Equal(t, "original\n", c.shell("n1", "cat /usr/bin/pve-ha-*"))
}

func TestSimulatorByMakeInstall(t *testing.T) {
	t.Parallel()
	c := plainDebian(t)
	const prefix = "/opt/my lab"
	runMake := func(target string) {
		out, err := exec.Command("make", "-C", "..", target, "DESTDIR="+c.Node("n1").Disk(""), "PREFIX="+prefix).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	runMake("install")
	c.useSimulator(prefix, version.Number)
	runMake("uninstall")
	require.Empty(t, c.run("n1", "find", prefix, "-type", "f"))
}

// useSimulator plays a failover with each program, as a user who is not root.
func (c *cluster) useSimulator(prefix, number string) {
	t := c.t
	t.Helper()
	for _, name := range []string{"pve-ha-go-simulator", "pve-ha-tester"} {
		require.Equal(t, name+" (pve-ha-go) "+number+"\n", c.run("n1", prefix+"/bin/"+name, "--version"))
		require.Contains(t, c.run("n1", prefix+"/bin/"+name, "--help"), "usage: "+name+" ")
		require.Contains(t, c.shell("n1", "zcat -f '"+prefix+"'/share/man/man1/"+name+".1*"), ".SH SYNOPSIS")
	}
	require.Contains(t, c.run("n1", "runuser", "-u", "nobody", prefix+"/bin/pve-ha-tester", "demo"), "recovered: ")

	c.run("n1", "systemd-run", "--uid=nobody", "--setenv=HOME=/tmp/home", prefix+"/bin/pve-ha-go-simulator")
	var address []string
	c.eventually("the address of the page", func() (bool, error) {
		log, err := c.Node("n1").Log()
		address = regexp.MustCompile(`The cluster is at ((http://[^/]+)\S+)`).FindStringSubmatch(log)
		return address != nil, err
	})
	browser := c.browserOn("n1")
	read := func(answer *http.Response, err error) *bufio.Reader {
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, answer.Body.Close()) })
		require.Equal(t, http.StatusOK, answer.StatusCode, answer.Request.URL)
		return bufio.NewReader(answer.Body)
	}
	page, err := io.ReadAll(read(browser.Get(address[1])))
	require.NoError(t, err)
	require.Contains(t, string(page), "<title>HA simulator</title>")
	read(browser.Get(address[2] + "/main.js"))

	nodeOf := func(sid string) string {
		var explained struct{ Node, State string }
		require.NoError(t, json.NewDecoder(read(browser.Get(address[2]+"/api/explain?service="+sid))).Decode(&explained))
		require.Equal(t, "started", explained.State)
		return explained.Node
	}
	post := func(path, body string) {
		read(browser.Post(address[2]+path, "application/json", strings.NewReader(body)))
	}
	post("/api/step", `{"rounds": 10}`)
	lost := nodeOf("vm:101")
	post("/api/commands", `{"commands": ["power `+lost+` off"]}`)
	post("/api/step", `{"rounds": 20}`)
	require.NotEqual(t, lost, nodeOf("vm:101"))
}

// browserOn returns a client whose connections begin inside a node.
func (c *cluster) browserOn(node string) *http.Client {
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", c.Node(node).Leader()))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { require.NoError(c.t, network.Close()) })
	jar, err := cookiejar.New(nil)
	require.NoError(c.t, err)
	dial := func(ctx context.Context, kind, address string) (conn net.Conn, err error) {
		err = nsthread.Run(network, nsthread.Network, func() (err error) {
			conn, err = (&net.Dialer{}).DialContext(ctx, kind, address)
			return err
		})
		return conn, err
	}
	return &http.Client{Jar: jar, Timeout: lab.Patience(), Transport: &http.Transport{DialContext: dial}}
}
