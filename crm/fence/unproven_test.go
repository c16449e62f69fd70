package fence

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

func withDevices(t *testing.T, mode hacfg.FencingMode, devices string) Config {
	t.Helper()
	parsed, err := hacfg.ParseFenceStrictly("", []byte(devices))
	require.NoError(t, err)
	return Config{FenceOptions: hacfg.DefaultFenceOptions(), Mode: mode, Devices: parsed}
}

func plannedDevices(c Config) (devices []string) {
	for _, level := range c.Plan("b", ha.DefaultTimeouts).Levels {
		devices = append(devices, level.Device)
	}
	return devices
}

func TestUnprovenConnectionIsALastResort(t *testing.T) {
	c := withDevices(t, hacfg.FencingHardware, withBMC+withPDU)
	bmc, pdu := c.Levels("b")[0], c.Levels("b")[1]
	require.Empty(t, plannedDevices(c))
	require.Equal(t, []string{"bmc", "pdu"}, plannedDevices(c.AsLastResort()))

	c.Wiring.Trust("b", pdu, 1, "root@a")
	require.Equal(t, []string{"pdu"}, plannedDevices(c))
	require.Equal(t, []string{"pdu", "bmc"}, plannedDevices(c.AsLastResort()), "the unproven one comes last")

	c.Wiring.Prove("b", bmc, 1, 4)
	require.Equal(t, []string{"bmc", "pdu"}, plannedDevices(c))
	require.False(t, c.AsLastResort().Plan("b", ha.DefaultTimeouts).LastResort)

	changed := withDevices(t, hacfg.FencingHardware, "device bmc bmc x=1\nconnect bmc node=b x=2\n")
	changed.Wiring = c.Wiring
	require.Empty(t, plannedDevices(changed), "the evidence is for other settings")

	require.Equal(t, []string{"bmc", "pdu"}, plannedDevices(withDevices(t, hacfg.FencingBoth, withBMC+withPDU)))
}

func TestEstimateGoesByTheDrill(t *testing.T) {
	master := &ha.ManagerStatus{
		MasterNode: "a", Promise: ha.LockLifetime, Proofs: &ha.Proofs{},
		NodeStatus: map[string]ha.NodeState{"a": ha.NodeOnline, "b": ha.NodeOnline, "c": ha.NodeOnline},
	}
	lrm := &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Watchdog: ha.DefaultTimeouts, Promise: ha.LegacyTimeoutKey(ha.DefaultTimeouts)}
	c := withDevices(t, hacfg.FencingHardware, withBMC)
	after := func(seconds ha.Seconds) Estimate {
		c.Wiring.Prove("b", c.Levels("b")[0], 1, seconds)
		return c.Estimate("b", master, lrm)
	}
	unproven := c.Estimate("b", master, lrm)
	require.Equal(t, BySelfFencing, unproven.Method)
	require.Equal(t, ByDevice, after(0).Method)
	require.Equal(t, after(0).Seconds+45, after(45).Seconds)
	require.Equal(t, unproven, after(90), "the watchdog is faster")
}
