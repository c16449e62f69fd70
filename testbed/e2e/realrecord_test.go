//go:build e2e && real

package e2e

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// No start waits for a node that the members have on record as down. In these tests n1 and n2 could come by such a
// record although n3 runs a guest. n3 is then cut off, and they get quorum with stale files, which have that guest on n1.

// winningWrites is more than the other nodes write during a test.
const winningWrites = 3000

// stateDirectories are the directories in /var/lib in which corosync, pmxcfs and the daemons keep their state.
var stateDirectories = []string{"corosync", "pve-cluster", "pve-ha"}

// staleRecord is the cluster of such a test.
type staleRecord struct {
	*attended
	guest string // runs on n1 at first
}

func newStaleRecord(t *testing.T) *staleRecord {
	t.Helper()
	c := newAttended(bootReal(t, bed.Real{Nodes: names}))
	return &staleRecord{attended: c, guest: c.guestsOn("n1")[0]}
}

// The root file system of n2 is rolled back to a snapshot from the time when n3 was down.
func TestRealRecordInASnapshot(t *testing.T) {
	t.Parallel()
	c := newStaleRecord(t)
	c.loseForGood("n3")
	c.preferN3()
	restore := c.snapshot("n2")
	c.shutDown("n1")
	c.powerOn("n3")

	c.cutOffN3WithTheGuest()
	c.unplug("n2")
	restore()
	c.powerOn("n1", "n2")
	c.requireStartAfterReset()
}

// n2 gives n3 quorum during a boot with masked HA services. All shutdowns of n1 and n2 are clean.
func TestRealRecordAfterAMaskedBoot(t *testing.T) {
	t.Parallel()
	c := newStaleRecord(t)
	c.loseForGood("n3")
	c.preferN3()
	c.shutDown("n1", "n2")
	c.writeInLocalMode("n1")
	unmask := c.mask("n2", daemons...)
	c.powerOn("n2", "n3")

	c.cutOffN3WithTheGuest()
	c.shutDown("n2")
	unmask()
	c.powerOn("n1", "n2")
	c.requireStartAfterReset()
}

// n1 is isolated, and has quorum by "pvecm expected 1" for longer than the others would need to fence themselves.
func TestRealRecordFromExpectedVotes(t *testing.T) {
	t.Parallel()
	c := newStaleRecord(t)
	require.NoError(t, c.Node("n1").Drop(bed.Everything, time.Now()))
	c.attendFor(recovery)
	c.preferN3()
	c.expectOneVoteAfterReset("n1")
	c.attendFor(store.LockLifetime + recovery)
	c.writeToWin("n1")

	c.cutOffN3WithTheGuest()
	c.unplug("n2")
	require.NoError(t, c.Node("n1").Pass(time.Now()))
	c.powerOn("n2")
	c.requireStartAfterReset()
}

func (c *staleRecord) preferN3() {
	c.run("n2", "ha-manager", "rules", "add", "node-affinity", "home", "--resources", c.guest, "--nodes", "n3:2,n1:1")
}

// snapshot copies the state of a running node. The node must be off when that is restored.
func (c *staleRecord) snapshot(node string) (restore func()) {
	const copies = "/var/snapshot"
	c.run(node, "mkdir", copies)
	c.run(node, "systemctl", "kill", "-s", "STOP", "pve-cluster")
	for _, name := range stateDirectories {
		c.run(node, "cp", "-a", "/var/lib/"+name, copies)
	}
	c.run(node, "systemctl", "kill", "-s", "CONT", "pve-cluster")
	return func() {
		n := c.Node(node)
		for _, name := range stateDirectories {
			current := n.Disk("/var/lib/" + name)
			require.NoError(c.t, os.RemoveAll(current))
			require.NoError(c.t, os.Rename(n.Disk(filepath.Join(copies, name)), current))
		}
	}
}

// mask does what "systemctl mask" does, on a node that is off.
func (c *staleRecord) mask(node string, services ...string) (unmask func()) {
	var links []string
	for _, name := range services {
		link := c.Node(node).Disk("etc/systemd/system/" + name + ".service")
		require.NoError(c.t, os.Symlink(os.DevNull, link))
		links = append(links, link)
	}
	return func() {
		for _, link := range links {
			require.NoError(c.t, os.Remove(link))
		}
	}
}

// writeInLocalMode is writeToWin for a node that is off. corosync does not run, so the node's seal stays intact.
func (c *staleRecord) writeInLocalMode(node string) {
	const dropIn = "etc/systemd/system/pve-cluster.service.d/local.conf"
	n := c.Node(node)
	require.NoError(c.t, n.Layer().Write(dropIn, "[Service]\nExecStart=\nExecStart=/usr/bin/pmxcfs --local\n", 0o644))
	unmask := c.mask(node, "corosync", "pve-ha-crm", "pve-ha-lrm")
	c.powerOn(node)
	c.writeToWin(node)
	c.shutDown(node)
	unmask()
	require.NoError(c.t, os.Remove(n.Disk(dropIn)))
}

// writeToWin makes the replica of a node win the next join.
func (c *staleRecord) writeToWin(node string) {
	c.run(node, "sh", "-ec", "for i in $(seq $0); do echo $i >/etc/pve/$1; done", strconv.Itoa(winningWrites), staleMarker)
}

// cutOffN3WithTheGuest waits until n3 runs the guest, and begins the timeline with the cut.
func (c *staleRecord) cutOffN3WithTheGuest() {
	c.attendUntil(c.guest+" on n3", func() bool { return c.place(c.guest) == "n3" })
	c.awaitProtected(c.guest)
	require.NoError(c.t, c.Node("n3").Files().Write(news, nil))
	c.attendFor(recovery)
	c.begin()
	require.NoError(c.t, c.Node("n3").Drop(bed.Everything, time.Now()))
}

// requireStartAfterReset verifies that the stale files have won while n3 still runs the guest. All guests must then
// run again, each of them once, without the administrator.
func (c *staleRecord) requireStartAfterReset() {
	confirmations := c.confirmations
	files := c.Node("n2").Files()
	c.attendUntil("quorum with stale files", func() bool {
		_, err := files.Read(configOf("n1", c.guest))
		return err == nil && files.Quorate()
	})
	_, err := files.Read(news)
	require.ErrorIs(c.t, err, fs.ErrNotExist, "the staging has failed: the files are current")
	require.Equal(c.t, "n3", c.place(c.guest), "the staging has failed: the guest ended before the join")

	c.attendUntil("the reset of n3", func() bool { return c.booted["n3"].After(c.began) })
	c.awaitGuests()
	c.attendFor(recovery)
	c.report()
	require.Equal(c.t, confirmations, c.confirmations, "confirmations")
}
