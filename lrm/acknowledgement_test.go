package lrm_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestAcknowledgement(t *testing.T) {
	t.Run("LRM says that it protects a guest before it starts it", func(t *testing.T) {
		w := newWorld(t)
		l := w.lrm()
		s := w.assign("vm:100", ha.Started, "a")
		w.round(l)
		trace := w.take()
		written := slices.Index(trace, "write active active")
		require.Less(t, slices.Index(trace, "watchdog open"), written)
		require.Less(t, written, slices.Index(trace, "agent start vm:100"))
		require.Equal(t, []string{"a"}, w.written.Guards)

		s.Guarded = true
		w.round(l)
		require.Equal(t, []string{}, w.written.Guards, "the master has taken note")
	})

	t.Run("LRM that ends acknowledges nothing", func(t *testing.T) {
		w := newWorld(t)
		l := w.active()
		require.NotEmpty(t, w.written.Guards)
		l.RequestShutdown()
		require.Empty(t, w.written.Guards)
	})

	// A status that says "active" may be from before a reset of the target.
	t.Run("target that acknowledges commands must name the move", func(t *testing.T) {
		w, l := moving(t)
		w.target = &ha.LRMStatus{State: ha.LRMActive, Timestamp: w.Now(), Guards: []string{}}
		w.round(l)
		require.False(t, w.moved())
		w.target.Guards = []string{"b"}
		w.round(l)
		require.True(t, w.moved())
	})
}

func TestAcknowledgementWithoutALockOnlyStoppedGuestsAreAcknowledged(t *testing.T) {
	w := newWorld(t)
	w.watched, w.manager.Proofs = true, &ha.Proofs{}
	w.assign("vm:100", ha.Stopped, "a")
	w.assign("vm:101", ha.Stopped, "b")
	w.assign("vm:102", ha.Error, "c")
	w.assign("vm:104", ha.Error, "e")
	w.guests.running["vm:101"], w.guests.running["vm:104"] = true, true
	l := w.lrm()
	w.round(l)
	require.Equal(t, ha.LRMWaitForAgentLock, w.written.State)
	require.Equal(t, []string{"a", "c"}, w.written.Guards)

	w.assign("vm:103", ha.Started, "d")
	w.lockTaken = false
	w.round(l)
	require.Equal(t, ha.LRMWaitForAgentLock, w.written.State)
	require.Equal(t, []string{"a", "c"}, w.written.Guards)
}
