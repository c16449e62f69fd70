package doctor

import (
	"context"
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/store"
	"pveha/node/hang"
)

func (w *world) StoreConditions(ctx context.Context) (map[string]hang.Condition, store.Members, error) {
	members, _ := w.Members(ctx)
	return maps.Clone(w.stores), members, nil
}

// storeFault gives the pmxcfs of a node a condition, and makes the LRM of that node silent.
func storeFault(node string, c hang.Condition) func(*world) {
	return func(w *world) {
		w.stores = map[string]hang.Condition{node: c}
		w.lrms[node].Timestamp = now - 60
	}
}

func noStoreFault(w *world) { w.stores = nil }

func TestOtherAdviceWaitsForAMemberThatHangs(t *testing.T) {
	w := healthy(t)
	storeFault("node3", hang.Hung)(w)
	w.units[crmDaemon] = "inactive enabled"
	stoppedAfterCrash(w)
	const postponed = "Wait with this while pmxcfs on node 'node3' hangs"
	require.Contains(t, w.alarms("daemon-down")[0].Advice, postponed)
	require.NotContains(t, w.alarms(unattendedCheck)[0].Advice, postponed)
	require.NotContains(t, w.alarms(storeCheck)[0].Advice, postponed)
}

func TestNoLossIsPredictedFromOldFiles(t *testing.T) {
	w := healthy(t)
	w.problems = []whatif.Problem{{Kind: whatif.NoMaster, Text: "no node could become master"}}
	require.NotEmpty(t, w.facts().losses)
	storeFault(w.node, hang.Detached)(w)
	require.Empty(t, w.facts().losses)
	require.Contains(t, w.found(), storeCheck)
}
