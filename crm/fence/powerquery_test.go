package fence

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
)

// inquire returns a switch that has asked the BMC and both outlets of node b.
func inquire(t *testing.T) bench {
	parsed, err := hacfg.ParseFenceStrictly("", []byte(withBMC+withPDU))
	require.NoError(t, err)
	w := &world{}
	b := bench{NewController(w, NewGuard(w, nil, nil)), w, t, Config{FenceOptions: hacfg.DefaultFenceOptions(), Devices: parsed}}
	require.False(t, b.QueryPower("b", b.config))
	return b
}

func TestPowerQuery(t *testing.T) {
	t.Run("one device that finds the node off is enough", func(t *testing.T) {
		b := inquire(t)
		bmc := b.running[0] // it has lost its power too
		b.running = b.running[1:]
		b.answer(t, "left status", isOff)
		require.False(t, b.QueryPower("b", b.config), "one of two power supplies")
		b.answer(t, "right status", isOff)
		require.True(t, b.QueryPower("b", b.config))
		require.Equal(t, Confirmed, b.PowerOff("b"))
		require.True(t, bmc.cancelled)
		require.Empty(t, b.running)
		b.End("b")
		b.answer(t, "left on", ok)
	})

	t.Run("inquiry harms nobody", func(t *testing.T) {
		for _, answer := range []Answer{isOn, broken, {Off: true, Fabric: true}} {
			b := inquire(t)
			b.answer(t, "bmc status", answer)
			b.answer(t, "left status", isOff)
			b.answer(t, "right status", answer)
			require.False(t, b.QueryPower("b", b.config))
			require.Empty(t, b.running, "it is asked once")
			require.Empty(t, b.Nodes())
			require.Empty(t, b.TakeRecords())
		}
	})

	t.Run("answer is for one absence", func(t *testing.T) {
		b := inquire(t)
		b.answer(t, "bmc status", isOff)
		left := b.running[0]
		b.CancelQueries(func(string) bool { return false })
		require.True(t, left.cancelled)
		require.False(t, b.QueryPower("b", b.config))
	})
}
