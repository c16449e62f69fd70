package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestGuestLists(t *testing.T) {
	t.Run("crashed guest restarts without the lists", func(t *testing.T) {
		for name, hasLeft := range map[string]bool{"it was always here": false, "a status has had it elsewhere": true} {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				l := w.active()
				w.rounds(l, 2)
				w.unlisted = true
				w.guests.running["vm:100"] = false
				if hasLeft {
					w.drop("vm:100")
					w.round(l)
				}
				w.assign("vm:100", ha.Started, "again")
				w.assign("vm:101", ha.Started, "new")
				w.rounds(l, 20)
				require.Equal(t, !hasLeft, w.guests.running["vm:100"])
				require.False(t, w.guests.running["vm:101"])
			})
		}
	})

	t.Run("last list of a fenced node holds nothing back", func(t *testing.T) {
		for name, tc := range map[string]struct {
			fencedAfter ha.Seconds
			closed      bool
			starts      bool
		}{
			"fenced after its list":   {fencedAfter: 10, starts: true},
			"fenced before its list":  {fencedAfter: -10},
			"its watchdog was closed": {fencedAfter: 10, closed: true},
		} {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				l := w.active()
				w.lists(listed{"vm:101": {Role: ha.RoleIncoming}})
				w.target.WatchdogClosed = tc.closed
				w.offline = true
				w.manager.Fenced = map[string]ha.Fenced{elsewhere: {Away: true, Times: []ha.Epoch{w.Now().Add(tc.fencedAfter)}}}
				w.assign("vm:101", ha.Started, "uid")
				w.rounds(l, 3)
				require.Equal(t, tc.starts, w.guests.running["vm:101"])
			})
		}
	})

	t.Run("LRM with guests answers the fencing with the time of its reset", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		s := w.follow()
		w.round(l)
		w.manager.NodeStatus[here] = ha.NodeFence
		w.assign("vm:100", ha.Fence, "fence-order")
		answered := w.now
		w.rounds(l, 2)
		ack := w.written.Answer.Fence
		require.Equal(t, "fence-order", ack.Command)
		require.InDelta(t, float64(s.fed+resetBy+2), float64(answered.Add(ack.ResetIn)), 1)
	})
}
