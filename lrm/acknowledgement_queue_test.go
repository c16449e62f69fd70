package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// A stopped guest needs no watchdog. But one that a worker is starting only looks stopped.
func TestStoppedGuestIsNotAcknowledgedWhileItHasACommand(t *testing.T) {
	w := newWorld(t)
	w.watched, w.workers, w.manager.Proofs = true, 1, &ha.Proofs{}
	w.assign("vm:100", ha.Started, "a")
	l := w.lrm()
	w.round(l)
	require.Contains(t, w.take(), "worker vm:100 started a")

	w.assign("vm:100", ha.Stopped, "b")
	w.round(l)
	require.Empty(t, w.written.Guards)

	w.guests.running["vm:100"] = true
	w.end("vm:100", ha.ExitSuccess)
	w.round(l)
	w.round(l)
	require.Contains(t, w.take(), "worker vm:100 stopped b")
	require.Empty(t, w.written.Guards)

	delete(w.guests.running, "vm:100")
	w.end("vm:100", ha.ExitSuccess)
	w.round(l)
	w.round(l)
	require.Equal(t, []string{"b"}, w.written.Guards)
}
