//go:build e2e

package storage

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

// newConvergedCluster has a VM that writes to Ceph, and the administrator's flag noout on osd.3.
func newConvergedCluster(t *testing.T) (*cluster, *guest) {
	t.Helper()
	vm := &guest{id: 100, storage: librbd, busy: true, noIOThread: migrationCrashesQEMU(t)}
	c := newCluster(t, setup{storages: []storage{librbd}, guests: []*guest{vm}, converged: true})
	c.ceph("osd", "set-group", "noout", "osd.3")
	return c, vm
}

// migrationCrashesQEMU reports whether the nodes have the QEMU that can crash when it migrates a VM on RBD with an I/O
// thread, even without any HA stack. See docs/design/limits.md.
func migrationCrashesQEMU(t *testing.T) bool {
	t.Helper()
	root := filepath.Join(os.Getenv("PVEHA_E2E_ROOT"), "root")
	version, err := exec.Command("chroot", root, "qemu-system-x86_64", "--version").Output()
	require.NoError(t, err)
	return strings.Contains(string(version), "version 10.0.2 ")
}

// rebootCommand runs "cluster reboot" on the spare node, and returns its output as one line.
func (c *cluster) rebootCommand(options ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*lab.Patience())
	defer cancel()
	out, err := c.Node(spare).RunContext(ctx, append([]string{"ha-manager", "cluster", "reboot"}, options...)...)
	c.t.Logf("cluster reboot %s\n%s", strings.Join(options, " "), out)
	return strings.Join(strings.Fields(out), " "), err
}

func (c *cluster) requireNoReboot(pattern string, options ...string) {
	c.t.Helper()
	out, err := c.rebootCommand(options...)
	require.ErrorContains(c.t, err, "exit status 1:")
	require.Regexp(c.t, pattern, out)
	c.requireReboots()
}

// awaitBlockedPreview repeats a dry run, which must fail, until it gives a reason. On a busy machine, it may give up on
// a Ceph that would have answered.
func (c *cluster) awaitBlockedPreview(reason string) {
	c.t.Helper()
	c.eventually("the preview says: "+reason, func() (bool, error) {
		out, err := c.rebootCommand("--nodes", victim, "--dry-run")
		require.ErrorContains(c.t, err, "exit status 1:")
		return strings.Contains(out, reason), nil
	})
	c.requireReboots()
}

func (c *cluster) requireReboots(nodes ...string) {
	c.t.Helper()
	reboots, err := c.Ledger.Reboots()
	require.NoError(c.t, err)
	require.Equal(c.t, nodes, reboots)
}

// awaitRebootDone waits for the end of the run, which must not halt.
func (c *cluster) awaitRebootDone() {
	c.t.Helper()
	c.eventually("the end of the run", func() (bool, error) {
		files := c.Node("n2").Files()
		current, _ := files.Read(store.DrainFile)
		require.NotContains(c.t, string(current), `"halted"`)
		last, err := files.Read(store.LastDrainFile)
		return strings.Contains(string(last), `"state": "done"`), err
	})
}

// osdsWithNoout reads the flags without the product's code.
func (c *cluster) osdsWithNoout() (osds []int) {
	c.t.Helper()
	var dump struct {
		Flags string
		OSDs  []struct {
			OSD   int
			State []string
		}
	}
	require.NoError(c.t, json.Unmarshal([]byte(c.serve("sh", "-c", "ceph osd dump --format json 2>/dev/null")), &dump))
	require.NotContains(c.t, dump.Flags, "noout")
	for _, osd := range dump.OSDs {
		if slices.Contains(osd.State, "noout") {
			osds = append(osds, osd.OSD)
		}
	}
	return osds
}

// requireBackHome checks that the VM has never restarted, and writes to Ceph from its first node.
func (c *cluster) requireBackHome(vm *guest) {
	c.t.Helper()
	c.awaitLife(vm)
	runs, _ := vm.history()
	require.Equal(c.t, run{1, victim}, runs[len(runs)-1], "%v", runs)
	require.Equal(c.t, []int{3}, c.osdsWithNoout(), "only the flag of the administrator remains")
}

func TestClusterRebootWithCephClockSkew(t *testing.T) {
	c, vm := newConvergedCluster(t)
	c.skewClocks()
	c.Node(victim).SetFirmwareTime(lab.Patience())
	_, err := c.rebootCommand("--settle", "10", "--detach")
	require.NoError(t, err)

	c.eventually(victim+" is off", func() (bool, error) { return !c.Node(victim).On(), nil })
	require.Equal(t, []int{2, 3}, c.osdsWithNoout())
	c.awaitLife(vm)
	c.Node(victim).SetFirmwareTime(0)
	c.awaitRebootDone()
	c.requireReboots("n2", victim, spare)
	c.requireBackHome(vm)
	c.awaitHealthCheck("MON_CLOCK_SKEW")
}

// Each fault is first there before the plan, and then comes during the drain.
func TestClusterRebootWithCephFault(t *testing.T) {
	for name, fault := range map[string]struct {
		cause, repair func(*cluster)
		reason        string
		previewReason string
	}{
		"OSD down elsewhere": {
			cause: func(c *cluster) {
				c.cephUnit("n2", "stop", "osd.1")
				c.awaitHealthCheck("OSD_DOWN")
			},
			repair:        func(c *cluster) { c.cephUnit("n2", "start", "osd.1") },
			reason:        "OSD_DOWN",
			previewReason: "OSD_DOWN",
		},
		"silent": {
			cause:         func(c *cluster) { c.signalMonitors("STOP") },
			repair:        func(c *cluster) { c.signalMonitors("CONT") },
			reason:        "has not answered",
			previewReason: "a preview waits 12s for Ceph",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, vm := newConvergedCluster(t)
			fault.cause(c)
			c.requireNoReboot(fault.reason+".*Nothing was changed", "--nodes", victim)
			c.awaitBlockedPreview(fault.previewReason)
			fault.repair(c)
			c.eventually("Ceph agrees", func() (bool, error) {
				_, err := c.rebootCommand("--nodes", victim, "--dry-run")
				return true, err
			})
			c.requireUntouched(vm)

			c.holdDrainAfterItsMove(vm, func() { fault.cause(c) })
			c.requireNoReboot(fmt.Sprintf("halted at %s .*%s", victim, fault.reason), "--resume")
			fault.repair(c)
			_, err := c.rebootCommand("--resume", "--timeout", "600")
			require.NoError(t, err)
			c.requireReboots(victim)
			c.requireBackHome(vm)
		})
	}
}

func (c *cluster) signalMonitors(signal string) {
	c.t.Helper()
	for _, node := range names {
		c.run(node, "systemctl", "kill", "--signal", signal, "ceph@mon."+node)
	}
}

// holdDrainAfterItsMove begins a reboot of the victim, and keeps its driver from getting to the second
// check until the VM has moved and an action has ended.
func (c *cluster) holdDrainAfterItsMove(vm *guest, act func()) {
	c.t.Helper()
	// Monitors that were suspended report SLOW_OPS for a while, beginning some seconds after they have resumed.
	c.eventually("the reboot begins", func() (bool, error) {
		_, err := c.rebootCommand("--nodes", victim, "--timeout", "60", "--detach")
		return true, err
	})
	c.eventually("the VM is moving", func() (bool, error) {
		service, err := c.service(vm)
		return err == nil && service.State.Moves(), err
	})
	c.run(spare, "systemctl", "kill", "--signal", "STOP", "pve-ha-drain")
	c.eventually("the VM has moved", func() (bool, error) {
		service, err := c.service(vm)
		return err == nil && service.Node != victim && service.Running, err
	})
	act()
	c.run(spare, "systemctl", "kill", "--signal", "CONT", "pve-ha-drain")
}
