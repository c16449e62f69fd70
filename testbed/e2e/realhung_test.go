//go:build e2e && real

package e2e

import (
	"context"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// hungCluster has a guest on each node but the last, whose disk can stall.
type hungCluster struct {
	*cluster
	sick  *bed.Node
	began time.Time
}

func newHungCluster(t *testing.T, size int, programs string) *hungCluster {
	t.Helper()
	all := nodes(size)
	sick := all[size-1]
	c := bootReal(t, bed.Real{Nodes: all, StallableDisks: []string{sick}, Programs: programs, Prepare: installPvesh})
	c.run(sick, "systemctl", "stop", "pve-ha-crm") // as the master it would have a watchdog
	places := map[string]string{}
	for _, node := range all[:size-1] {
		places["vm:10"+node[1:]] = node
	}
	c.start(places)
	c.awaitProtected(c.guests...)
	c.run(sick, "systemctl", "start", "pve-ha-crm")
	return &hungCluster{cluster: c, sick: c.Node(sick), began: time.Now()}
}

// alarms returns the notifications about a pmxcfs.
func (c *hungCluster) alarms() (alarms []string) {
	all, _ := os.ReadFile(c.Shared("notified"))
	for line := range strings.Lines(string(all)) {
		if strings.Contains(line, `"subject":"pmxcfs on node`) {
			alarms = append(alarms, line)
		}
	}
	return alarms
}

var removalRemedy = regexp.MustCompile(`Run '(corosync-cfgtool [^']+)' on a healthy node`)

// awaitAlarm returns the command in the notification.
func (c *hungCluster) awaitAlarm() []string {
	c.t.Helper()
	since := time.Now()
	c.eventually("the notification", func() (bool, error) { return c.alarms() != nil, nil })
	c.measured("notified after %.0f s: %s", time.Since(since).Seconds(), c.alarms()[0])
	remedy := removalRemedy.FindStringSubmatch(c.alarms()[0])
	require.NotNil(c.t, remedy)
	return strings.Fields(remedy[1])
}

// report returns the output of ha-manager in one line, whatever its exit status. It is empty if the command hangs.
func (c *hungCluster) report(node, command string) string {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	since := time.Now()
	out, _ := c.Node(node).RunContext(ctx, strings.Fields("ha-manager "+command)...)
	c.measured("%s on %s took %.1f s:\n%s", command, node, time.Since(since).Seconds(), out)
	return strings.Join(strings.Fields(out), " ")
}

func (c *hungCluster) awaitNoFault() {
	c.t.Helper()
	c.eventually("the end of the finding", func() (bool, error) {
		out, err := c.Node("n1").Run("ha-manager", "status")
		return !strings.Contains(out, "pmxcfs"), err
	})
}

// requireNoReset fails if any node but the victims is reset.
func (c *hungCluster) requireNoReset(victims ...string) {
	c.t.Helper()
	time.Sleep(resetTimeout)
	c.spared(c.began, victims...)
	c.judge()
}

// A member without a watchdog hangs. With the command from the notification, the loss of another node is an ordinary
// failover.
func TestRealHungMemberIsNamed(t *testing.T) {
	t.Parallel()
	const named = "pmxcfs on node 'n5' hangs"
	c := newHungCluster(t, 5, "")
	c.connectSSH()
	c.run("n1", "ha-manager", "crm-command", "node-maintenance", "enable", "n5")
	c.awaitStatus("the maintenance", func(s *ha.ManagerStatus) bool { return s.NodeStatus["n5"] == ha.NodeMaintenance })
	c.sick.StallDisk()
	remedy := c.awaitAlarm()
	for _, node := range []string{"n1", "n5"} {
		require.Contains(t, c.report(node, "doctor"), "pmxcfs: "+named)
		require.Contains(t, c.report(node, "status"), named)
		require.Contains(t, c.report(node, "status --check"), "CRITICAL")
	}
	require.Contains(t, c.report("n1", "relocate vm:101 n5"), "its cluster file system hangs")
	require.Contains(t, c.report("n1", "simulate --fail n4"), "nothing would be recovered")
	require.NotContains(t, c.report("n1", "simulate --fail n5"), named)
	require.Contains(t, c.report("n1", "simulate --reboot n4"), "n4 must not go down now")
	require.Contains(t, c.report("n4", "node drain n4 --dry-run"), named)
	c.eventually("the local record", func() (bool, error) { return strings.Contains(c.report("n1", "history n5 --local"), named), nil })
	require.Equal(t, 1, strings.Count(c.report("n1", "history n5"), named))

	c.run("n1", remedy...)
	c.awaitNoFault()
	c.Node("n4").PowerCut()
	c.requireNoReset("n4")
	c.restarted([]string{"vm:104"}, "n4", c.began)
	require.Len(t, c.alarms(), 1)
}

// The membership changes before anybody has acted, so writes hang on all nodes. The reports must still answer, and the
// remedy must still work.
func TestRealHungMemberBlocksAll(t *testing.T) {
	t.Parallel()
	const named = "pmxcfs on node 'n3' hangs"
	c := newHungCluster(t, 3, "")
	c.sick.StallDisk()
	remedy := c.awaitAlarm()
	c.run("n2", "systemctl", "restart", "pve-cluster")
	c.run("n1", "sh", "-c", "sleep 3; touch /etc/pve/ha/blocked >/dev/null 2>&1 & sleep 1")
	status := c.report("n1", "status")
	require.Contains(t, status, named)
	require.Contains(t, status, "pmxcfs on node 'n1' does not complete writes")
	require.Contains(t, status, "service vm:101 (n1, started)")
	require.Contains(t, c.report("n1", "doctor"), named)
	c.run("n1", remedy...)
	c.requireNoReset()

	c.sick.ResumeDisk()
	c.run("n3", "systemctl", "start", "corosync")
	c.settle()
	c.awaitNoFault()
	time.Sleep(recovery)
	require.Len(t, c.alarms(), 1)
}

// This is the harm of which the notification warns. With PVEHA_E2E_FROM it shows what an earlier release says.
func TestRealHungMemberResetsTheOthers(t *testing.T) {
	t.Parallel()
	c := newHungCluster(t, 3, os.Getenv(fromVariable))
	c.sick.StallDisk()
	time.Sleep(resetTimeout)
	c.measured("%d notifications", len(c.alarms()))
	c.report("n1", "doctor")
	c.report("n1", "simulate --fail n2")
	c.spared(c.began)
	master := c.master()
	c.run("n2", "systemctl", "restart", "pve-cluster")
	time.Sleep(recovery)
	c.report(master, "status")
	for _, node := range nodes(2) {
		require.NoError(t, c.Node(node).WaitOff(resetTimeout+lab.Patience()))
	}
	require.True(t, c.sick.On(), "nothing evicts it")
}

// Stopped services are no hang, with either stack. A member that runs the Perl stack is named when it does hang.
func TestRealHungMemberWithPerl(t *testing.T) {
	t.Parallel()
	c := newHungCluster(t, 3, "")
	c.usePerl("n3", "pve-ha-crm")
	c.usePerl("n3", "pve-ha-lrm")
	time.Sleep(recovery)
	for _, node := range []string{"n2", "n3"} {
		c.run(node, "systemctl", "stop", "pve-ha-lrm", "pve-ha-crm", "pvestatd")
	}
	time.Sleep(resetTimeout + recovery)
	require.Empty(t, c.alarms())
	require.NotContains(t, c.report("n1", "doctor"), "pmxcfs on node")
	for _, node := range []string{"n2", "n3"} {
		c.run(node, "systemctl", "start", "pve-ha-lrm", "pve-ha-crm", "pvestatd")
	}
	time.Sleep(recovery)

	c.sick.StallDisk()
	remedy := c.awaitAlarm()
	require.Contains(t, c.report("n2", "doctor"), "pmxcfs on node 'n3' seems to hang")
	c.run("n1", remedy...)
	time.Sleep(recovery)
	c.run("n2", "systemctl", "restart", "pve-cluster")
	c.requireNoReset()
	require.Len(t, c.alarms(), 1)
}

// On a read-only disk pmxcfs keeps its old files, in which all daemons seem dead.
func TestRealReadOnlyDiskBlamesNoOtherNode(t *testing.T) {
	t.Parallel()
	const named = "pmxcfs on node 'n3' no longer receives changes"
	c := newHungCluster(t, 3, "")
	c.sick.FailDiskWrites(syscall.EROFS)
	c.eventually("the finding on a healthy node", func() (bool, error) {
		out, err := c.Node("n1").Run("ha-manager", "status")
		return strings.Contains(out, named), err
	})
	time.Sleep(recovery)
	doctor := c.report("n3", "doctor")
	require.Contains(t, doctor, named)
	require.NotContains(t, doctor, "has not written its status")
	require.NotContains(t, doctor, "clock")
	require.Empty(t, c.alarms())
	log, err := c.Node("n1").Log()
	require.NoError(t, err)
	require.NotRegexp(t, `\[QB *\].*(rror|ail|denied)`, log, "corosync has no complaint about the requests")
}

// Without the vote of the member that hangs there is no quorum, so the notification says to close the watchdogs.
func TestRealHungMemberHoldsTheQuorum(t *testing.T) {
	t.Parallel()
	c := newHungCluster(t, 3, "")
	c.run("n1", "ha-manager", "migrate", "vm:102", "n1")
	c.eventually("the migration", func() (bool, error) { return c.place("vm:102") == "n1", c.disorder() })
	c.run("n3", "systemctl", "stop", "pve-ha-crm")
	c.powerOffSoon("n2")
	require.NoError(t, c.Node("n2").WaitOff(lab.Patience()))
	c.settle()
	c.sick.StallDisk()
	c.eventually("the notification", func() (bool, error) { return c.alarms() != nil, nil })
	require.NotContains(t, c.alarms()[0], "corosync-cfgtool")
	commands := regexp.MustCompile(`systemctl stop [a-z-]+`).FindAllString(c.alarms()[0], -1)
	require.Len(t, commands, 2)
	for _, command := range commands {
		since := time.Now()
		c.run("n1", strings.Fields(command)...)
		c.measured("%s took %.0f s", command, time.Since(since).Seconds())
	}
	c.sick.PowerCut()
	c.requireNoReset("n2", "n3")
	require.Equal(t, "n1", c.place("vm:101"))
}
