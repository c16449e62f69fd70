//go:build e2e && real

package storage

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// firstNode is the first of a run that is driven from the spare node.
const firstNode = "n2"

func TestRealUpgrade(t *testing.T) {
	c := newRealCluster(t)
	c.installPackages()
	c.scenario("Good", goodUpdateReachesAllNodes) // the first one, because it counts all reboots
	c.scenario("BrokenQEMU", brokenQEMUStopsAtTheFirstNode)
	c.scenario("FailedPostinst", failedPostinstStopsAtTheFirstNode)
}

// beginUpgrade detaches, because the spare node may reboot itself.
func (c *cluster) beginUpgrade(settle time.Duration) {
	c.t.Helper()
	c.succeeds("cluster", "reboot", "--upgrade", "--settle", fmt.Sprint(settle.Seconds()), "--timeout", "2h", "--detach")
}

func goodUpdateReachesAllNodes(c *cluster) {
	const (
		version = "5.2-2"
		settle  = 90 * time.Second // longer than the drain of the second node
	)
	vms := c.startResidents(101)
	resources := c.run(spare, "cat", "/etc/pve/ha/resources.cfg")
	changedFile := c.run(spare, "cat", corosyncFile)
	for _, name := range packages {
		c.publish(name, version)
	}

	plan, err := c.command("cluster", "reboot", "--upgrade", "--dry-run")
	require.NoError(c.t, err)
	for _, name := range packages {
		assert.Contains(c.t, plan, name)
		require.Empty(c.t, c.nodesWith(name, version), "after the dry run")
	}

	c.beginUpgrade(settle)
	c.awaitEndOfRun()
	c.awaitBoots()
	c.succeeds("cluster", "reboot", "--status")

	for _, name := range packages {
		assert.Equal(c.t, names, c.nodesWith(name, version), name)
	}
	for _, node := range names {
		assert.Empty(c.t, c.run(node, "dpkg", "--audit"), node)
		assert.Equal(c.t, changedFile, c.run(node, "cat", corosyncFile), node)
		assert.Contains(c.t, c.run(node, "cat", corosyncFile+".dpkg-dist"), version, node)
		assert.Equal(c.t, "0\n0\n", c.run(node, "cat", "/var/log/vms-during-upgrades"), node)
	}
	migrations, reboots := c.spans(migrationBegins, migrationEnds), c.spans(rebootBegins, rebootEnds)
	c.checkReboots(reboots)
	for _, vm := range vms {
		c.awaitLife(vm.guest)
		c.checkResident(vm, migrations)
	}
	firstReturn := slices.IndexFunc(migrations, func(s span) bool { return s.from.After(reboots[0].to) })
	secondUpgrade := c.latestUpgrade(reboots[1].subject)
	assert.Less(c.t, migrations[firstReturn].from.Add(settle), secondUpgrade, "the first node has not settled")
	assert.Equal(c.t, resources, c.run(spare, "cat", "/etc/pve/ha/resources.cfg"))
	assert.NotContains(c.t, c.ask(spare, "status"), "maintenance")
	assert.Empty(c.t, c.notifications())

	c.succeeds("cluster", "reboot", "--upgrade") // nothing is left to install
	assert.Equal(c.t, reboots, c.spans(rebootBegins, rebootEnds))
	assert.Equal(c.t, migrations, c.spans(migrationBegins, migrationEnds))
}

func brokenQEMUStopsAtTheFirstNode(c *cluster) {
	const cause = "Could not access KVM kernel module"
	vms := c.startResidents(111)
	before := c.rebooted()

	repair := c.haltsAtTheFirstNode("5.2-3", "no-start", cause)
	for _, reason := range c.runReport().Reasons {
		if strings.Contains(reason, "migration") { // in HA or not
			assert.Contains(c.t, reason, cause)
		}
	}
	assert.Equal(c.t, append(before, firstNode), c.rebooted())

	repair()
	c.cancelsWithoutRestart(vms)
}

func failedPostinstStopsAtTheFirstNode(c *cluster) {
	vms := c.startResidents(121)
	before := c.rebooted()

	repair := c.haltsAtTheFirstNode("5.2-4", "postinst", "cannot update the list of machine versions")
	assert.Equal(c.t, before, c.rebooted())
	assert.Regexp(c.t, firstNode+" .*maintenance", c.ask(spare, "status"))

	repair()
	c.cancelsWithoutRestart(vms)
}

// haltsAtTheFirstNode offers all nodes a QEMU with a fault, and checks that only the first gets it. It returns a
// function that installs the earlier version there.
func (c *cluster) haltsAtTheFirstNode(version, fault, cause string) (repair func()) {
	c.t.Helper()
	earlier := c.installed(firstNode, qemuPackage)
	c.publish(qemuPackage, version, fault)

	c.beginUpgrade(10 * time.Second)
	c.awaitRun("the run halts", func(r runReport) bool { return r.State == "halted" })

	assert.Equal(c.t, []string{firstNode}, c.nodesWith(qemuPackage, version))
	report := c.runReport()
	assert.Equal(c.t, firstNode, report.Node)
	assert.Empty(c.t, report.Down)
	c.awaitNotification(cause)
	status := strings.Join(strings.Fields(c.fails("cluster", "reboot", "--status")), " ")
	for _, text := range []string{status, strings.Join(c.notifications(), "")} {
		assert.Contains(c.t, text, cause)
		assert.Regexp(c.t, qemuPackage+"[ =]"+earlier, text)
	}
	for _, vm := range c.guests {
		node := c.owner(vm)
		require.NotEqual(c.t, firstNode, node, vm.sid())
		c.requireRunning(node, vm)
	}

	return func() {
		c.publish(qemuPackage, earlier)
		c.aptGet(firstNode, "update")
		c.aptGet(firstNode, "install", "--allow-downgrades", qemuPackage+"="+earlier)
	}
}

// cancelsWithoutRestart cancels the run, and checks that the VMs are on their nodes and have never restarted.
func (c *cluster) cancelsWithoutRestart(vms []resident) {
	c.t.Helper()
	c.succeeds("cluster", "reboot", "--cancel")
	for _, vm := range vms {
		c.requireRunning(vm.home, vm.guest)
		assert.Equal(c.t, 1, c.boots(vm.guest), "the boots of %s", vm.sid())
	}
	assert.NotContains(c.t, c.ask(spare, "status"), "maintenance")
}
