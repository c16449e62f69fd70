//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
	"pveha/testbed/e2e/bed"
)

// everyKind has VMs and containers, in HA and outside, on all three nodes.
var everyKind = drainSetup{
	inHA:    map[string]string{"vm:100": "n1", "vm:101": "n2", "vm:102": "n3", "ct:200": "n1", "ct:201": "n2"},
	outside: map[string]string{"vm:110": "n1", "vm:111": "n2", "vm:112": "n3", "ct:210": "n2", "ct:211": "n3"},
	lines:   map[string]string{"vm:110": "onboot: 1\n", "vm:111": "scsi0: common:111/vm-111-disk-0.raw,size=1G\n"},
}

// serverFirmware is longer than a master waits before it fences a node.
const serverFirmware = 100 * time.Second

func TestClusterReboot(t *testing.T) {
	t.Parallel()
	const crm, lrm = "pve-ha-crm", "pve-ha-lrm"
	for name, variant := range map[string]struct {
		onMaster bool
		perl     map[string][]string
	}{
		"from another node":   {},
		"from the master":     {onMaster: true},
		"under a Perl master": {perl: map[string][]string{"n1": {crm}, "n2": {crm, lrm}, "n3": {crm}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			setup := everyKind
			setup.perl = variant.perl
			c := newDrainCluster(t, setup)
			driver := other(c.master(), "n2")
			if variant.onMaster {
				driver = c.master()
			}
			order := append(slices.DeleteFunc(slices.Clone(names), func(node string) bool { return node == driver }), driver)
			c.Node(order[0]).SetFirmwareTime(serverFirmware)

			c.succeeds(driver, "cluster reboot --dry-run")
			c.requireUnchanged()
			c.rebootAll(driver, "")
			require.Equal(t, order, c.reboots())
			c.requireRestored()
			c.requireNoFencing()
			require.Empty(t, c.notifications())
			require.Contains(t, c.succeeds(order[0], "cluster reboot --status"), "the reboot of the cluster is done")
			history := c.succeeds(driver, "history")
			for _, node := range names {
				require.Contains(t, history, node+" has returned")
			}
		})
	}
}

func TestClusterRebootWithPCIDevice(t *testing.T) {
	t.Parallel()
	const device = "hostpci0: 0000:01:00.0\n"
	homes := map[string]string{"vm:101": "n2", "vm:112": "n3"}
	c := newDrainCluster(t, drainSetup{
		inHA:    map[string]string{"vm:100": "n1", "vm:101": "n2"},
		outside: map[string]string{"vm:110": "n1", "vm:112": "n3"},
		lines:   map[string]string{"vm:101": device, "vm:112": device},
	})
	c.fails("n1", "cluster reboot", `vm:101[^.]*hostpci0.*vm:112[^.]*hostpci0.*--stop 101,112`)
	c.fails("n1", "cluster reboot --stop 101", `vm:112[^.]*hostpci0`)
	c.requireUnchanged()

	c.afterEachWrite(func(run *record.Record) {
		for guest, home := range homes {
			if running, _ := c.Ledger.Running(guest); !running && run.Turn.Node != home {
				t.Errorf("%s is down during the turn of %s", guest, run.Turn.Node)
			}
		}
	})
	c.rebootAll("n1", "--stop 101,vm:112")
	require.Equal(t, []string{"n2", "n3", "n1"}, c.reboots())
	c.requireRestored("vm:101", "vm:112")
	absences, err := c.Ledger.Absences()
	require.NoError(t, err)
	for guest, home := range homes {
		away := absences[slices.IndexFunc(absences, func(a bed.Absence) bool { return a.Node == home })]
		life := c.life(guest)
		require.Len(t, life, 3, "one start, one shutdown and another start")
		require.True(t, life[1].At.Before(away.From), "%s was left to the shutdown of its node", guest)
		require.True(t, life[2].At.After(away.From))
	}
}

// life returns the starts, shutdowns and arrivals of a guest.
func (c *drainCluster) life(guest string) []bed.Note {
	c.t.Helper()
	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	return slices.DeleteFunc(notes, func(n bed.Note) bool {
		return n.Guest != guest || !slices.Contains([]string{"started", "stopped", "resumed"}, n.What)
	})
}

// fewGuests has all its guests on n2, which the tests below reboot from n1.
var fewGuests = drainSetup{
	inHA:    map[string]string{"vm:101": "n2"},
	outside: map[string]string{"vm:111": "n2", "ct:210": "n2"},
}

// rebootOfN2 halts soon if it has to wait.
const rebootOfN2 = "cluster reboot --nodes n2 --timeout 30"

// resumes continues a halted run whose cause has been removed.
func (c *drainCluster) resumes(node string) {
	c.t.Helper()
	c.succeeds(node, "cluster reboot --resume --timeout 600")
	require.Equal(c.t, []string{"n2"}, c.reboots())
	c.requireRestored()
}

func TestClusterRebootWithFailedMigration(t *testing.T) {
	t.Parallel()
	for name, guest := range map[string]string{"of a VM outside HA": "vm:111", "of a container outside HA": "ct:210", "of a VM in HA": "vm:101"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newDrainCluster(t, fewGuests)
			require.NoError(t, c.Ledger.SetBehaviour(guest, bed.BreakTransfer))
			if _, outside := fewGuests.outside[guest]; outside {
				mode := map[string]string{"vm": "--online", "ct": "--restart"}[guest[:2]]
				out, err := c.pveshFor(guest, "n2", "migrate", "--target", "n3", mode, "1")
				require.NoError(t, err, "pvesh has to hide the failure")
				require.Contains(t, out, "migration aborted")
			}

			c.fails("n1", rebootOfN2, "halted.* migration of "+guest+" has failed")
			c.requireHalted()
			require.Equal(t, "n2", c.place(guest))
			for _, report := range []string{"status", "doctor"} {
				out, _ := c.manager("n3", report) // doctor fails
				require.Contains(t, strings.Join(strings.Fields(out), " "), "ha-manager cluster reboot --resume", report)
			}
			require.NoError(t, c.Ledger.SetBehaviour(guest, ""))
			c.resumes("n3")
		})
	}
}

func TestClusterRebootWithGuestStartedOnDrainedNode(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t, fewGuests)
	const late = "vm:119"
	c.write(configOf("n2", late), "description: "+late+"\n")
	c.onceIn(record.Verifying, func() error {
		_, err := c.pveshFor(late, "n2", "status/start")
		return err
	})
	c.fails("n1", rebootOfN2, "halted.*"+late+" runs on n2")
	c.requireHalted()
	c.homes[late] = "n2"
	c.resumes("n1")
}

func TestClusterRebootWithBackupLock(t *testing.T) {
	t.Parallel()
	const lock = "lock: backup\n"
	t.Run("before the plan", func(t *testing.T) {
		t.Parallel()
		c := newDrainCluster(t, fewGuests)
		for guest := range c.homes {
			require.NoError(t, c.setLock("n2", guest, lock))
			c.fails("n1", rebootOfN2, guest+`.* is locked \(backup\)`)
			require.NoError(t, c.setLock("n2", guest, ""))
		}
		c.requireUnchanged()
	})
	for name, late := range map[string]struct {
		guest string
		phase record.Phase
	}{
		"on a guest in HA":      {"vm:101", record.Draining},
		"on a guest outside HA": {"ct:210", record.Draining},
		"on a stopped guest":    {"vm:119", record.Verifying},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newDrainCluster(t, fewGuests)
			c.write(configOf("n2", "vm:119"), "name: stopped\n")
			c.onceIn(late.phase, func() error { return c.setLock("n2", late.guest, lock) })
			c.fails("n1", rebootOfN2, "halted.*"+late.guest)
			c.requireHalted()
			require.NoError(t, c.setLock("n2", late.guest, ""))
			c.succeeds("n3", "cluster reboot --cancel --timeout 600")
			require.Empty(t, c.reboots())
			c.requireRestored()
		})
	}
}
