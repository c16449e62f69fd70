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
func TestOnlyAManagedGuestForbidsTheEarlyRemovalOfALock(t *testing.T) {
	b := setup{"default", Native, Native, hacfg.FencingWatchdog, false}.start(t)
	n := b.slave()
	lrm := n.lrm.process
	n.units.stopDaemon(nameLRM, time.Hour)
	b.pass(time.Minute)
	require.NotEmpty(t, n.guests)
	require.False(t, n.mux.armed(nameLRM))
	removeLock := func() {
		b.audit.lookAtMargin(b.master().crm.process, n.lockOf(nameLRM), &held{owner: n, by: lrm, died: b.loop.Now()})
	}

	removeLock()
	require.Len(t, b.audit.found, 1)
	require.Equal(t, Margin, b.audit.found[0].Invariant)

	b.audit.found = nil
	for _, sid := range slices.Sorted(maps.Keys(n.guests)) {
		b.person([]string{string(sid), "ignored"}, setState)
		b.pass(time.Minute)
	}
	require.NotEmpty(t, n.guests)
	removeLock()
	require.Empty(t, b.audit.found)
}
