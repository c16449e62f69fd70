//go:build e2e && real

package e2e

import (
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// leadOutside gives a node the address of a server outside the cluster, and returns the BMC of that server.
func (c *wired) leadOutside(node string) *bed.BMC {
	foreign, err := c.AddForeignBMC(c.password)
	require.NoError(c.t, err)
	wrong := maps.Clone(c.bmcs)
	wrong[node] = foreign
	c.write(store.FenceFile, device("ipmi", c.password, wrong))
	c.awaitRefreshes()
	return foreign
}

// requireSelfFencing cuts a node off. Its watchdog must reset it before its guests start elsewhere.
func (c *wired) requireSelfFencing(lost string) {
	c.t.Helper()
	guests, cut := c.guestsOn(lost), time.Now()
	require.NoError(c.t, c.Cut(lost))
	started, _ := c.restarted(guests, lost, cut)
	reset := c.Node(lost).WatchdogFired()
	require.True(c.t, reset.After(cut) && started.After(reset), "reset at %v, started at %v", reset, started)
	c.measured("the guests of the lost node ran after %.0f s", started.Sub(cut).Seconds())
}

// No drill has run, so no device may be used, although the test passes.
func TestRealUnprovenAddress(t *testing.T) {
	t.Parallel()
	t.Run("outside the cluster", func(t *testing.T) {
		t.Parallel()
		c := newWired(t, 3)
		master, lost := c.master(), c.pick(false, 0)
		foreign := c.leadOutside(lost)
		c.succeeds(master, "fence device test ipmi")
		require.Contains(t, c.report(master, "doctor"), "warning fence-unproven")
		require.NotContains(t, c.report(master, "simulate --fail "+lost), "by fence device")
		c.requireSelfFencing(lost)
		require.Zero(t, foreign.Offs.Load())
		require.Empty(t, c.powerOffs())
	})
	t.Run("of an offline node", func(t *testing.T) {
		t.Parallel()
		c := newWired(t, 5)
		master, lost, spare := c.master(), c.pick(false, 0), c.pick(false, 1)
		c.swap(lost, spare)
		c.succeeds(master, "fence device test ipmi")
		c.succeeds(master, "node drain "+spare)
		c.Node(spare).PowerCut()
		c.awaitOutput(master, spare+" is offline", "ha-manager", "doctor")
		c.requireSelfFencing(lost)
		require.Empty(t, c.powerOffs())
	})
	t.Run("of the master", func(t *testing.T) {
		t.Parallel()
		c := newWired(t, 3)
		began, lost := time.Now(), c.pick(false, 0)
		c.swap(lost, c.master())
		c.requireSelfFencing(lost)
		require.Empty(t, c.powerOffs())
		c.spared(began, lost)
	})
}

func TestRealDrillPutsADeviceIntoUse(t *testing.T) {
	t.Parallel()
	c := newWired(t, 3)
	master, lost := c.master(), c.pick(false, 0)
	c.succeeds(master, "node drain "+lost)
	c.awaitOutput(master, `"blockers":[]`, "ha-manager", "fence", "drill", lost, "--dry-run", "--output-format", "json")
	require.Contains(t, c.succeeds(master, "fence drill "+lost+" --yes"), "for a power-off")
	c.succeeds(master, "node return "+lost)
	c.awaitProtected(c.guests...)
	c.awaitRefreshes()
	require.Contains(t, c.report(master, "simulate --fail "+lost), "by fence device")

	guests, cut := c.guestsOn(lost), time.Now()
	require.NoError(t, c.Cut(lost))
	started, _ := c.restarted(guests, lost, cut)
	require.Equal(t, map[string]int{lost: 1}, c.powerOffs())
	require.True(t, c.Node(lost).WatchdogFired().Before(cut), "the device was faster than the watchdog")
	c.measured("the guests of the lost node ran after %.0f s", started.Sub(cut).Seconds())
}

// The mode "both" keeps the guests from running twice here. With "hardware", the report would be the same.
func TestRealNodeRefutesItsPowerOff(t *testing.T) {
	t.Parallel()
	c := newWired(t, 3)
	master, lost := c.master(), c.pick(false, 0)
	c.succeeds(master, "fence options set --mode both")
	foreign := c.leadOutside(lost)
	c.requireSelfFencing(lost)
	require.EqualValues(t, 1, foreign.Offs.Load())

	require.NoError(t, c.Mend(lost))
	require.NoError(t, c.Boot(lost))
	c.awaitOutput(master, "suspended", "ha-manager", "fence", "status", "--output-format", "json")
	require.Contains(t, c.report(master, "doctor"), lost+" kept running after the device had reported it as off")
	c.eventually("the notification", func() (bool, error) {
		mail, err := os.ReadFile(c.Shared("notified"))
		return strings.Contains(string(mail), "may have run twice"), err
	})
	require.Contains(t, c.report(master, "fence device clear ipmi"), "still has the settings for "+lost)
}
