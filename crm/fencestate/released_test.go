package fencestate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/testbed/kit/released"
)

// withState runs a test with each sample of a name, after checking that it is read whole.
func withState(t *testing.T, name string, test func(t *testing.T, state State)) {
	released.Files(t, "go-fence-state-"+name, func(t *testing.T, stored []byte) {
		state := Parse("go-fence-state", stored)
		again, err := state.Encode()
		require.NoError(t, err)
		released.Whole(t, stored, again)
		test(t, state)
	})
}

// bmcOfN2 returns a configuration in which n2 is connected to the BMC at an address.
func bmcOfN2(t *testing.T, address string) *hacfg.Fence {
	devices, err := hacfg.ParseFenceStrictly("", []byte("device bmc fence_bmc\nconnect bmc node=n2 ip="+address+"\n"))
	require.NoError(t, err)
	return devices
}

// node3 has told the device to power off node2, and has been switched off itself.
func TestReleasedPowerOffSuspendsItsDevice(t *testing.T) {
	isOnline := func(node string) bool { return node != "node3" }
	for _, name := range []string{"power-off", "suspended"} {
		withState(t, name, func(t *testing.T, state State) {
			standing := state.Standing(isOnline)
			require.Len(t, standing, 1)
			require.Equal(t, "bmc", standing[0].Device)
			require.Contains(t, standing[0].Reached, "node3")
		})
	}
}

func TestReleasedDrillHoldsItsNode(t *testing.T) {
	withState(t, "drill", func(t *testing.T, state State) {
		const began = 1_800_000_000
		require.True(t, state.Drill.Holds("n2", began))
	})
}

// This also requires that the same settings keep their fingerprint.
func TestReleasedResultsOfDrillsStillApply(t *testing.T) {
	withState(t, "proven", func(t *testing.T, state State) {
		require.True(t, state.IsProven("n2", bmcOfN2(t, "n2").Levels("n2")[0]))
	})
	withState(t, "disproven", func(t *testing.T, state State) {
		require.NotNil(t, state.StillMiswired(bmcOfN2(t, "n3"), "bmc"))
		require.Nil(t, state.StillMiswired(bmcOfN2(t, "n2"), "bmc"))
	})
}

// stormBMC returns the configuration of the fault-injection scenarios.
func stormBMC(t *testing.T) *hacfg.Fence {
	devices, err := hacfg.ParseFenceStrictly("", []byte("device bmc fence_storm kind=bmc\nconnect bmc node=node2 plug=1\n"))
	require.NoError(t, err)
	return devices
}

func TestReleasedEvidenceKeepsItsKind(t *testing.T) {
	withState(t, "measured", func(t *testing.T, state State) {
		require.Equal(t, ha.Seconds(12), state.Proof("n2", bmcOfN2(t, "n2").Levels("n2")[0]).Seconds)
	})
	withState(t, "reported-off", func(t *testing.T, state State) {
		level := stormBMC(t).Levels("node2")[0]
		require.Equal(t, "root@node2", state.Word("node2", level).By)
		require.False(t, state.IsUnproven("node2", level))
		require.False(t, state.IsProven("node2", level))
	})
}

// The trusted address of node2 leads outside the cluster.
func TestReleasedReportIsRefutedByItsNode(t *testing.T) {
	withState(t, "reported-off", func(t *testing.T, state State) {
		report, found := state.OffReportAbout("node2")
		require.True(t, found)
		require.True(t, report.WasOutlasted("00000001", ha.UnplannedBoot{}))
		require.False(t, report.WasOutlasted("00000002", ha.UnplannedBoot{}))
	})
	withState(t, "outlasted", func(t *testing.T, state State) {
		suspension := state.StillMiswired(stormBMC(t), "bmc")
		require.NotNil(t, suspension)
		require.Contains(t, suspension.Subject(), "may have run twice")
	})
}

// n3 has left while a connection that has passed a drill was powering off n2.
func TestReleasedSecondFailureSuspendsNoProvenDevice(t *testing.T) {
	isOnline := func(node string) bool { return node != "n3" }
	for _, name := range []string{"proven-power-off", "doubted"} {
		withState(t, name, func(t *testing.T, state State) {
			require.Empty(t, state.Standing(isOnline))
			require.NotNil(t, state.Doubt("bmc", "n2", isOnline))
		})
	}
}
