//go:build e2e && real

package e2e

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/hactl/timeline"
	"pveha/internal/history"
	"pveha/node/notify"
	"pveha/testbed/e2e/bed"
)

// newWithStallableDisks boots a cluster whose disks can stall, and which keeps its notifications elsewhere.
func newWithStallableDisks(t *testing.T) *cluster {
	t.Helper()
	c := newReal(t, bed.Real{Nodes: names, StallableDisks: names, Prepare: func(c *bed.Cluster) (err error) {
		for _, n := range c.Nodes() {
			err = errors.Join(err, n.Layer().Write(notify.DefaultProgram, notifyScript, 0o755))
		}
		return err
	}})
	c.connectSSH()
	c.awaitProtected(c.guests...)
	return c
}

// bootNotifications returns the notifications about unplanned boots of a node.
func (c *cluster) bootNotifications(node string) (found []string) {
	all, _ := os.ReadFile(c.Shared("notified")) // it is missing before the first
	for line := range strings.Lines(string(all)) {
		if strings.Contains(line, "node '"+node+"' has booted after") {
			found = append(found, line)
		}
	}
	return found
}

func (c *cluster) awaitBootNotification(node string) {
	c.t.Helper()
	c.eventually("the notification of the boot", func() (bool, error) { return len(c.bootNotifications(node)) > 0, nil })
	c.t.Log(c.bootNotifications(node))
}

// printsSoon checks that a shell command prints a text. The test continues if it does not, to show all reports.
func (c *cluster) printsSoon(node, command, want string) {
	c.t.Helper()
	const tries = 20
	var out string
	for range tries {
		out, _ = c.Node(node).Run("sh", "-c", command+" || true") // the node may still be booting
		if strings.Contains(out, want) {
			break
		}
		time.Sleep(2 * time.Second)
	}
	c.t.Logf("%s# %s\n%s", node, command, out)
	assert.Contains(c.t, out, want)
}

// The disk loses the node's own record of the reset, and may still be read-only after the boot.
func TestRealResetByTheDiskIsExplained(t *testing.T) {
	t.Parallel()
	for name, ofMaster := range map[string]bool{"master": true, "read-only afterwards": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newWithStallableDisks(t)
			sick := c.Node(c.pick(ofMaster, 0))
			peer := other(sick.Name)
			stalled := time.Now()
			sick.StallDisk()
			require.NoError(t, sick.WaitOff(resetTimeout+lab.Patience()))
			c.wasReset(sick.Name, stalled)
			c.measured("reset after %.0f s", time.Since(stalled).Seconds())
			c.printsSoon(peer, "ha-manager history --local "+sick.Name, "lost, after its LRM had been silent for at least")
			if !ofMaster {
				sick.FailDiskWrites(syscall.EROFS)
			}
			require.NoError(t, c.Boot(sick.Name))

			finding := sick.Name + " went down without a shutdown"
			c.printsSoon(sick.Name, "journalctl -b -u pve-ha-lrm -p warning", "this node went down")
			if !ofMaster { // pmxcfs cannot start until the disk is repaired
				c.awaitBootNotification(sick.Name)
				sick.FailDiskWrites(0)
				c.run(sick.Name, "sh", "-c", "systemctl reset-failed; systemctl restart pve-cluster corosync")
				c.settle()
				c.run(sick.Name, "systemctl", "restart", "pve-ha-lrm")
			}
			c.settle()
			c.printsSoon(sick.Name, "ha-manager doctor", finding)
			c.printsSoon(peer, "ha-manager doctor", finding)
			c.printsSoon(peer, "ha-manager history "+sick.Name, "so this was no sudden power cut")
			c.awaitBootNotification(sick.Name)
			require.Len(t, c.bootNotifications(sick.Name), 1)
			c.spared(stalled, sick.Name)
		})
	}
}

// The node boots without quorum after a power cut. Neither its return, a restart of its LRM nor a planned reboot
// repeats the notification.
func TestRealPowerCutIsNotifiedOnce(t *testing.T) {
	t.Parallel()
	c := newWithStallableDisks(t)
	n := c.Node(c.pick(false, 0))
	n.PowerCut()
	require.NoError(t, n.Withhold("corosync"))
	require.NoError(t, c.Boot(n.Name))
	c.awaitBootNotification(n.Name)
	require.False(t, n.Files().Quorate())
	require.NoError(t, n.Release("corosync"))
	c.settle()
	c.run(n.Name, "systemctl", "restart", "pve-ha-lrm")
	c.settle()
	c.powerOffSoon(n.Name)
	require.NoError(t, n.WaitOff(lab.Patience()))
	c.revive(n.Name)

	require.NotContains(t, c.showsDown(n.Name, history.CauseUnknown), "silent")
	require.Len(t, c.bootNotifications(n.Name), 1)
	c.printsSoon(n.Name, "ha-manager watchdog status", "unplanned: cause unknown")
}

// The LRM of one node is stopped for a while, and the disk of another stalls.
func TestRealNearMissesAreVisible(t *testing.T) {
	t.Parallel()
	const stall = 42 * time.Second
	c := newWithStallableDisks(t)
	healthy, paused, sick := c.master(), c.pick(false, 0), c.pick(false, 1)
	began := time.Now()
	pid := strings.TrimSpace(c.run(paused, "systemctl", "show", "--value", "-p", "MainPID", "pve-ha-lrm"))
	c.Node(sick).StallDisk()
	c.run(paused, "sh", "-c", fmt.Sprintf("kill -STOP %s; sleep %.0f; kill -CONT %[1]s", pid, stall.Seconds()))
	c.Node(sick).ResumeDisk()
	c.settle()

	for _, node := range []string{paused, sick} {
		const warning = "came close to a reset"
		c.printsSoon(node, "journalctl -u pve-ha-lrm -p warning", warning)
		c.printsSoon(node, "ha-manager doctor", warning)
		c.printsSoon(node, "ha-manager metrics | grep -e ^pveha_near -e '^pveha.*_gap'", "pveha_watchdog_update_gap_seconds{")
		c.printsSoon(healthy, "ha-manager history "+node, warning)
	}
	c.printsSoon(healthy, "ha-manager watchdog status", "29 s would not have reset this node")
	c.spared(began)
	c.neverShows(healthy, timeline.Down)

	c.Node(paused).PowerCut()
	c.revive(paused)
	c.printsSoon(paused, "ha-manager watchdog status", "29 s would have reset this node")
}

// preventRestart keeps systemd from restarting a service until the next boot. Withholding it is not enough, because
// systemd 257 checks no conditions before an automatic restart.
func (c *cluster) preventRestart(node, service string) {
	const script = `mkdir -p "$0" && printf '[Service]\nRestart=no\n' >"$0/no-restart.conf" && systemctl daemon-reload`
	c.run(node, "sh", "-c", script, "/run/systemd/system/"+service+".service.d")
}

// Two daemons die without a successor. SIGABRT makes the Go runtime write a stack trace, as a panic does.
func TestRealKillIsToldFromACrash(t *testing.T) {
	t.Parallel()
	for signal, death := range map[string]struct{ daemon, text string }{
		"KILL": {"pve-ha-lrm", "pve-ha-lrm had died without a stack trace"},
		"ABRT": {"pve-ha-crm", "pve-ha-crm had died of a defect (SIGABRT"},
	} {
		t.Run(signal, func(t *testing.T) {
			t.Parallel()
			c := newWithStallableDisks(t)
			n := c.Node(c.master())
			require.NoError(t, n.Withhold(death.daemon))
			c.preventRestart(n.Name, death.daemon)
			c.run(n.Name, "systemctl", "kill", "-s", signal, "--kill-who=main", death.daemon)
			require.NoError(t, n.WaitOff(resetTimeout+lab.Patience()))
			require.NoError(t, c.Boot(n.Name))
			c.awaitQuorum()
			require.NoError(t, n.Release(death.daemon))
			c.settle()
			require.Contains(t, c.showsDown(n.Name, timeline.CauseWatchdog), death.text)
			c.awaitBootNotification(n.Name)
			require.Contains(t, c.bootNotifications(n.Name)[0], death.text)
		})
	}
}
