package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The mode is maintenance in all cases, so only this flag tells the master that the guests cannot wait for a drain.
func TestStatusSaysThatANodeInMaintenanceGoesDown(t *testing.T) {
	for e, want := range map[ending]bool{restart: false, reboot: true, poweroff: true} {
		t.Run(string(e), func(t *testing.T) {
			w := newWorld(t)
			l := w.inMaintenance()
			require.False(t, w.written.IsGoingDown())
			w.request(l, e)
			w.round(l)
			require.Equal(t, want, w.written.IsGoingDown())
			require.False(t, w.written.StopsCleanly(), "this agent has no clean stop")
		})
	}
}
