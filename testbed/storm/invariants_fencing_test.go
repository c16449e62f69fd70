package storm

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

// A node may report that its guests are gone while it runs one that HA does not manage.
func TestEarlyRemovalOfLock(t *testing.T) {
	removeLock := func(t *testing.T, managed bool) []invariants.Violation {
		t.Helper()
		b := setup{"default", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
		n := b.standby()
		lrm := n.LRM.Process
		n.Units.StopDaemon(cluster.NameLRM, time.Hour)
		b.pass(time.Minute)
		if !managed {
			for _, sid := range slices.Sorted(maps.Keys(n.Guests)) {
				b.injector.Administer([]string{string(sid), "ignored"}, faults.SetState)
				b.pass(time.Minute)
			}
		}
		require.NotEmpty(t, n.Guests)
		require.False(t, n.Mux.Armed(cluster.NameLRM))
		b.audit.RemovesLock(b.master().CRM.Process, n.LockOf(cluster.NameLRM), &cluster.HeldLock{Owner: n, By: lrm, Died: b.Loop.Now()})
		return b.audit.Violations()
	}

	t.Run("a managed guest forbids it", func(t *testing.T) {
		found := removeLock(t, true)
		require.Len(t, found, 1)
		require.Equal(t, invariants.Margin, found[0].Invariant)
	})
	t.Run("a guest outside HA does not", func(t *testing.T) {
		require.Empty(t, removeLock(t, false))
	})
}

// With two_node, either node may win the race to fence the other, however the link was lost.
func TestPowerOffBesideADisconnectedPeer(t *testing.T) {
	for name, test := range map[string]struct {
		quorum, event string
		excused       bool
	}{
		"two_node, cut":            {"two_node", "cut 1", true},
		"two_node, disconnected":   {"two_node", "disconnect node1 60", true},
		"two_node, link is intact": {"two_node", "cut", false},
		"QDevice, disconnected":    {"qdevice", "disconnect node1 60", false},
	} {
		t.Run(name, func(t *testing.T) {
			h, err := Decode(strings.NewReader("node node1 native native\nnode node2 native native\nsteady 3\n" +
				"corosync token=1000 token_coefficient=0 " + test.quorum + "\nat 300 " + test.event + "\nend 330"))
			require.NoError(t, err)
			s, err := newSimulation(h)
			require.NoError(t, err)
			s.Loop.At(320*time.Second, func() { s.audit.Resets(s.ByName["node2"], "switched off by a device") })
			r, err := s.play()
			require.NoError(t, err)
			require.Equal(t, test.excused, r.Violation == nil, r.Log())
		})
	}
}

// A join can bring back the manager lock of an earlier master.
func TestRemovalOfAManagerLockIsJudgedByItsHolder(t *testing.T) {
	for _, holderIsOff := range []bool{false, true} {
		b := setup{"default", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
		holder, lastTaker := b.master(), b.standby()
		remover := b.Nodes[slices.IndexFunc(b.Nodes, func(n *cluster.Node) bool { return n != holder && n != lastTaker })]
		if holderIsOff {
			holder.Leave(cluster.PowerLoss)
			b.pass(20 * time.Second)
		}
		lock := &cluster.HeldLock{Owner: lastTaker, By: lastTaker.CRM.Process, Died: b.Loop.Now()}
		b.audit.RemovesLock(remover.CRM.Process, holder.LockOf(cluster.NameCRM), lock)
		require.Equal(t, holderIsOff, len(b.audit.Violations()) == 0)
	}
}
