package fence

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

const (
	withBMC = "device bmc bmc x=1\nconnect bmc node=b x=1\n"
	withPDU = "device pdu:1 left x=1\ndevice pdu:2 right x=1\nconnect pdu:1 node=b x=1\nconnect pdu:2 node=b x=1\n"
)

var (
	ok     = Answer{}
	isOn   = Answer{}
	isOff  = Answer{Off: true}
	broken = Answer{Err: errors.New("no answer")}
)

// bench is a switch that fences node b.
type bench struct {
	*Controller
	*world
	t      *testing.T
	config Config
}

func begin(t *testing.T, devices string, planned bool) bench {
	parsed, err := hacfg.ParseFenceStrictly("", []byte(devices))
	require.NoError(t, err)
	w := &world{}
	b := bench{NewController(w, NewGuard(w, nil, nil)), w, t, Config{FenceOptions: hacfg.DefaultFenceOptions(), Devices: parsed}}
	b.Begin("b", b.config, planned)
	require.Equal(t, Pending, b.PowerOff("b"))
	return b
}

func (b bench) after(call string, a Answer, want Outcome) {
	b.t.Helper()
	b.answer(b.t, call, a)
	require.Equal(b.t, want, b.PowerOff("b"))
}

func TestControllerSafety(t *testing.T) {
	t.Run("only the power state confirms", func(t *testing.T) {
		b := begin(t, withBMC, false)
		b.after("bmc status", isOn, Pending)
		b.after("bmc off", isOff, Pending)
		b.after("bmc status", isOn, Failed)
		require.Contains(t, b.TakeRecords()["b"].Error, "still on")
	})

	t.Run("next device needs all its parts", func(t *testing.T) {
		b := begin(t, withBMC+withPDU, false)
		b.after("bmc status", isOn, Pending)
		b.after("bmc off", broken, Pending)
		b.after("left status", isOff, Pending)
		b.after("right status", isOn, Pending)
		b.after("left off", ok, Pending)
		require.Len(t, b.running, 1, "no part is asked before all are switched")
		b.after("right off", ok, Pending)
		b.after("left status", isOff, Pending)
		b.after("right status", isOff, Confirmed)

		for _, call := range []string{"left on", "right on", "bmc on"} {
			b.End("b")
			b.answer(t, call, ok)
		}
		b.End("b")
		require.Empty(t, b.Nodes())
		require.Equal(t, ha.FenceOnAgain, b.TakeRecords()["b"].Step)
	})

	t.Run("no answer counts after a halt", func(t *testing.T) {
		b := begin(t, withBMC, false)
		b.Stop("b")
		require.True(t, b.running[0].cancelled)
		b.Begin("b", b.config, false)
		b.after("bmc status", isOff, Pending) // the answer of the old agent
		b.after("bmc status", isOff, Confirmed)
	})

	t.Run("planned shutdown is not undone", func(t *testing.T) {
		b := begin(t, withBMC, true)
		b.after("bmc status", isOff, Confirmed)
		b.End("b")
		require.Empty(t, b.running)
	})

	t.Run("fabric device must be seen to act and stays off", func(t *testing.T) {
		begin(t, withBMC, false).after("bmc status", Answer{Fabric: true, Off: true}, Failed)

		b := begin(t, withBMC, false)
		b.after("bmc status", Answer{Fabric: true}, Pending)
		b.after("bmc off", ok, Pending)
		b.after("bmc status", Answer{Fabric: true, Off: true}, Confirmed)
		b.End("b")
		require.Empty(t, b.running)
	})

	t.Run("device that may not switch only confirms a node that is off", func(t *testing.T) {
		b := begin(t, withPDU, false)
		b.ForbidSwitching("b")
		b.after("left status", isOff, Pending)
		b.after("right status", isOn, Failed)
		b.End("b")
		require.Empty(t, b.running, "it switches neither off nor on")

		b = begin(t, withBMC, false)
		b.ForbidSwitching("b")
		b.after("bmc status", isOff, Confirmed)
	})
}

func TestRetriesPauseAndEnd(t *testing.T) {
	b := begin(t, withBMC, false)
	for range 1 + b.config.Retries {
		b.after("bmc status", broken, Failed)
		require.Empty(t, b.running)
		b.now += retryPause
		b.PowerOff("b")
	}
	require.Empty(t, b.running)
}

func TestSwitchingOnIsRetried(t *testing.T) {
	b := begin(t, withBMC, false)
	b.after("bmc status", isOff, Confirmed)
	for range 1 + b.config.Retries {
		b.End("b")
		b.answer(t, "bmc on", broken)
		b.End("b")
		b.now += retryPause
	}
	require.Empty(t, b.Nodes())
	require.Equal(t, ha.FenceFailed, b.TakeRecords()["b"].Step)
}
