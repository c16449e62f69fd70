package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

// backInStateFence returns a rack whose node3 has just rejoined, and the order that it has to acknowledge.
func backInStateFence(t *testing.T) (r *rack, order string) {
	r = newRack(t, fence.Config{})
	r.setOnline(false)
	r.until(func() bool { return r.manager.NodeStatus["node3"] == ha.NodeFence })
	r.setOnline(true)
	return r, r.manager.ServiceStatus["vm:1"].UID
}

func TestNodeThatReturnsWithoutItsGuestsIsFencedAtOnce(t *testing.T) {
	for name, tc := range map[string]struct {
		orderSuffix string
		resetIn     ha.Seconds
		rolledBack  bool
		broken      int
	}{
		"its guests are gone":              {broken: 1},
		"it answers an earlier fencing":    {orderSuffix: "-earlier"},
		"its answer may be from old files": {rolledBack: true},
		"it announces a certain reset":     {resetIn: 1},
	} {
		t.Run(name, func(t *testing.T) {
			r, order := backInStateFence(t)
			r.rolledBack = tc.rolledBack
			r.lrms["node3"].Answer.Fence = ha.FenceAck{Command: order + tc.orderSuffix, ResetIn: tc.resetIn, TooLate: tc.resetIn > 0}
			end := r.now + 30
			r.until(func() bool { return r.now > end })
			require.Equal(t, tc.broken, r.broken)
			require.Equal(t, tc.broken == 0, r.manager.ServiceStatus["vm:1"].State == ha.Fence)
		})
	}
}

func TestReturnedNode(t *testing.T) {
	t.Run("announced reset lets the free lock count", func(t *testing.T) {
		r, order := backInStateFence(t)
		r.lrms["node3"].Answer.Fence = ha.FenceAck{Command: order, ResetIn: 30}
		r.setOnline(false) // before it could answer a sync barrier
		r.rolledBack = true
		announced := r.now
		var taken ha.Instant
		r.agentLock = func(string) bool {
			taken = r.now
			return true
		}
		r.until(func() bool { return taken != 0 })
		require.GreaterOrEqual(t, taken.Sub(announced), ha.Seconds(30+fence.Margin))
		require.Less(t, taken.Sub(announced), ha.Seconds(50))
	})

	t.Run("new master adopts a standing confirmation", func(t *testing.T) {
		r := newRack(t, fence.Config{})
		r.setOnline(false)
		r.standing = map[string]ha.Confirmation{"node3": {By: "root@node1", Time: r.Now() - 900}}
		r.until(r.recovered("vm:1"))
		require.Equal(t, r.standing, r.manager.Proofs.Confirmed)
	})
}

func TestFencingIsWithdrawnUnlessADeviceHasItsOrder(t *testing.T) {
	for name, isOrdered := range map[string]bool{"the device was only asked": false, "the device has the order": true} {
		t.Run(name, func(t *testing.T) {
			r := newRack(t, withDevice(t))
			r.hangs = true
			r.setOnline(false)
			r.until(func() bool { return r.manager.NodeStatus["node3"] == ha.NodeFence })
			if asked := len(r.agents); isOrdered {
				r.agents[asked-1].ends = true
				r.until(func() bool { return len(r.agents) > asked })
			}
			r.setOnline(true)
			r.lrms["node3"].Answer.Fence = ha.FenceAck{Command: r.manager.ServiceStatus["vm:1"].UID, ResetIn: 60}
			end := r.now + 20
			r.until(func() bool { return r.now > end })
			require.Equal(t, isOrdered, r.manager.NodeStatus["node3"] == ha.NodeFence)
		})
	}
}
