//go:build e2e

package storage

import (
	"strings"

	"github.com/stretchr/testify/require"
)

// A mute hides an error, but not the flag nodown.
func (c *cluster) playMutes() {
	c.serve("sh", "-ec", "ceph osd set-nearfull-ratio 0.99; ceph osd set nodown")
	for _, code := range []string{"OSD_OUT_OF_ORDER_FULL", "OSDMAP_FLAGS"} {
		c.awaitHealthCheck(code)
		c.ceph("health", "mute", code)
	}
	verdict, err := c.newCephRecorder().client().MayStop(c.t.Context(), "n3")
	require.NoError(c.t, err)
	require.Len(c.t, verdict.Checks, 1)
	require.Equal(c.t, "OSDMAP_FLAGS", verdict.Checks[0].Code)
	c.serve("sh", "-ec", "ceph osd set-nearfull-ratio 0.85; ceph osd unset nodown")
}

// The command runs on a node without /etc/ceph. Then Ceph cannot be asked at all, and the nodes' processes decide.
func (c *cluster) playComputeNode() {
	const unknown = "it is not known whether the Ceph daemons"
	await := func(node, want string) {
		c.eventually(node+": "+want, func() (bool, error) {
			out := c.run("n1", "sh", "-c", "ha-manager simulate --reboot "+node+" 2>&1; true")
			c.t.Log(out)
			return strings.Contains(strings.Join(strings.Fields(out), " "), want), nil
		})
	}
	c.run("n1", "mv", "/etc/ceph", "/etc/ceph.away")
	await("n3", "can do without n3")
	c.run("n1", "mv", "/etc/ceph.away", "/etc/ceph")

	config := c.run("n1", "cat", "/etc/pve/ceph.conf")
	c.write("ceph.conf", "[global]\nmon_host = 127.0.0.1\n")
	await("n3", unknown)
	units := []string{"ceph@mon.n2", "ceph@mgr.n2", "ceph@osd.1"}
	c.run("n2", append([]string{"systemctl", "stop"}, units...)...)
	await("n2", "can do without n2")
	c.run("n2", append([]string{"systemctl", "start"}, units...)...)
	c.write("ceph.conf", config+"\n")
}
