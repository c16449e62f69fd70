package barrier_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestBarrierWait(t *testing.T) {
	t.Run("wait for lists names the node and ends at its deadline", func(t *testing.T) {
		c, n := running(t, 3, plain)
		c.powerCut()
		c.form(n[0], n[1])
		c.run(10)
		require.False(t, n[0].EnsureGuestLists())
		wait := n[0].ExplainNotListed()
		require.Equal(t, "for the guest list of node 'n3'", wait.String())
		for !n[0].EnsureGuestLists() {
			c.run(1)
		}
		require.Equal(t, wait.Due, n[0].Monotonic())
	})

	t.Run("wait for an absent peer needs the administrator", func(t *testing.T) {
		c, n := running(t, 2, qdevice)
		c.powerCut()
		c.form(n[0])
		c.run(10)
		require.False(t, n[0].EnsureCurrent())
		require.Equal(t, ha.WaitCurrent.UntilAdminActs("n2"), n[0].ExplainNotCurrent())
	})
}
