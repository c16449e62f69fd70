//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

// checkSays waits until the output of "status --check" contains a text.
func (c *cluster) checkSays(text string) {
	c.eventually("the check says "+text, func() bool { return strings.Contains(c.anywhere("ha-manager status --check"), text) })
}

// node3 runs web, which must not notice what happens to the member.
func TestMemberOnAFullDisk(t *testing.T) {
	t.Parallel()
	const data = "/var/lib/pve-ha-etcd"
	c := bare(t)
	c.run("node3", "mount --mkdir -t tmpfs -o size=500M,mode=700 tmpfs "+data)
	c.found("")
	c.run("node3", "ha-manager add unit:"+web)
	c.protected(web)
	c.checkSays("HA OK")

	c.run("node3", "fallocate -l 200M "+data+"/large")
	c.checkSays("HA WARNING - disk of etcd member is nearly full: node3")
	c.refused("node3", "cat /dev/zero >>"+data+"/large")
	c.put(store.FenceOptionsFile, strings.Repeat("# the database has to grow\n", 30000))
	c.put(store.FenceOptionsFile, "\n")
	c.checkSays("etcd member is down: node3; disk of etcd member is full: node3")
	for _, node := range []string{"node1", "node3"} {
		require.Regexp(t, `(?s)quorum-margin.*member-down.*member-disk`, c.refused(node, "ha-manager doctor"))
		require.Regexp(t, `member\s+is\s+down\s+on\s+node3`, c.refused(node, "ha-manager simulate --fail node2"))
		c.run(node, "ha-manager simulate --fail node3")
		require.Regexp(t, `pveha_member_up\{.*node3"\} 0`, c.run(node, "ha-manager metrics"))
	}
	c.outlast()
	require.True(t, c.loggedAnywhere("notification: the etcd member on 'node3' is down and has a full disk"))
	require.Regexp(t, `^[1-4]\n`, c.run("node3", "systemctl show -P NRestarts pve-ha-member"))
	c.run("node3", "rm "+data+"/large")
	c.checkSays("HA OK")

	c.run("node3", "systemctl kill -s STOP pve-ha-member")
	c.checkSays("etcd member is down: node3")
	c.run("node3", "systemctl kill -s CONT pve-ha-member")
	c.checkSays("HA OK")
	require.Equal(t, 1, c.starts(web))
}
