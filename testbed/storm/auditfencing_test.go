package storm

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
)

// A node may report that its guests are gone while it runs one that HA does not manage.
func TestEarlyRemovalOfLock(t *testing.T) {
	removeLock := func(t *testing.T, managed bool) []Violation {
		t.Helper()
		b := setup{"default", Native, Native, hacfg.FencingWatchdog, false}.start(t)
		n := b.slave()
		lrm := n.lrm.process
		n.units.stopDaemon(nameLRM, time.Hour)
		b.pass(time.Minute)
		if !managed {
			for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
				b.injector.person([]string{string(sid), "ignored"}, setState)
				b.pass(time.Minute)
			}
		}
		require.NotEmpty(t, n.guests)
		require.False(t, n.mux.armed(nameLRM))
		b.audit.RemovesLock(b.master().crm.process, n.lockOf(nameLRM), &held{owner: n, by: lrm, died: b.loop.Now()})
		return b.audit.violations()
	}

	t.Run("a managed guest forbids it", func(t *testing.T) {
		found := removeLock(t, true)
		require.Len(t, found, 1)
		require.Equal(t, Margin, found[0].Invariant)
	})
	t.Run("a guest outside HA does not", func(t *testing.T) {
		require.Empty(t, removeLock(t, false))
	})
}
