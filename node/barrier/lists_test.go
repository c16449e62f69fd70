package barrier_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node/barrier"
)

func TestEnsureGuestLists(t *testing.T) {
	t.Run("after a boot starts wait for a node that nobody has seen", func(t *testing.T) {
		for name, end := range map[string]func(*cluster, []*node){
			"it has fenced itself": func(c *cluster, _ []*node) { c.run(10) },
			"it joins":             func(c *cluster, n []*node) { c.form(n...) },
			"it is confirmed off":  func(_ *cluster, n []*node) { require.NoError(t, n[0].Confirm("n3", ha.Confirmation{})) },
		} {
			c, n := running(t, 3, plain)
			c.powerCut()
			c.form(n[0], n[1])
			c.run(barrier.SelfFenceTimeout - 10)
			require.False(t, n[0].EnsureGuestLists(), name)
			end(c, n)
			c.run(3)
			require.True(t, n[0].EnsureGuestLists(), name)
		}
	})

	t.Run("node that is known to be down delays no start", func(t *testing.T) {
		c, n := running(t, 5, plain)
		c.form(n[:4]...)
		c.run(forever)
		n[0].boot()
		c.form(n[1], n[0], n[2], n[3])
		c.run(3)
		require.True(t, n[0].EnsureGuestLists(), "the others vouch for it")

		c, n = running(t, 2, qdevice)
		c.form(n[0])
		c.run(forever)
		n[0].StopWatching()
		n[0].restart()
		require.True(t, n[0].EnsureGuestLists(), "the last process does")
	})

	t.Run("question without a join delays no start", func(t *testing.T) {
		c, n := running(t, 3, plain)
		n[2].idle = true
		n[0].RestartBarrier()
		c.run(3)
		require.True(t, n[0].EnsureGuestLists())
		require.Equal(t, ha.Replies{Current: map[string]bool{"n2": true}}, n[0].CollectReplies())
		n[1].idle = true
		c.run(barrier.SelfFenceTimeout)
		require.Equal(t, ha.Replies{Current: map[string]bool{"n2": false}, Complete: true}, n[0].CollectReplies())
	})
}

func TestStartsBesideAPerlNodeThatMayHaveGoneOnAlone(t *testing.T) {
	for name, c := range map[string]struct{ crashed, backSoon, perlWrites, waits bool }{
		"its LRM is at work":           {perlWrites: true},
		"its LRM has lost its lock":    {waits: true},
		"Perl would wait for its lock": {crashed: true, perlWrites: true, waits: true},
		"no master has had the time":   {crashed: true, backSoon: true, perlWrites: true},
	} {
		pair, n := newCluster(t, 2, qdevice)
		pair.manager.ServiceStatus = map[ha.SID]*ha.ServiceStatus{"vm:100": {Node: "n1", State: ha.Started}}
		n[0].publish(ha.LRMStatus{Boot: "earlier", WatchdogClosed: !c.crashed, Guests: map[ha.SID]ha.Presence{"vm:100": {}}})
		if !c.backSoon {
			pair.now += 100
		}
		n[1].idle = true
		n[1].publish(ha.LRMStatus{})
		for range 11 {
			pair.run(10)
			if c.perlWrites {
				n[1].publish(ha.LRMStatus{})
			}
		}
		require.Equal(t, !c.waits, n[0].EnsureGuestLists(), name)
		pair.run(10)
		require.True(t, n[0].EnsureGuestLists(), name)
	}
}

func TestStartsBesideAPerlNodeAfterACrashWithoutRunningGuests(t *testing.T) {
	for state, waits := range map[ha.ServiceState]bool{
		ha.Started: true, ha.RequestStart: true, ha.RequestStartBalance: true, ha.Migrate: true, ha.Relocate: true,
		ha.Stopped: false, ha.Freeze: false, ha.Error: false, ha.Fence: false,
	} {
		t.Run(string(state), func(t *testing.T) {
			pair, n := newCluster(t, 2, qdevice)
			pair.manager.ServiceStatus = map[ha.SID]*ha.ServiceStatus{"vm:100": {Node: "n1", State: state}}
			n[0].publish(ha.LRMStatus{Boot: "earlier", Guests: map[ha.SID]ha.Presence{}})
			pair.now += 100
			n[1].idle = true
			n[1].publish(ha.LRMStatus{})
			for range 11 {
				pair.run(10)
				n[1].publish(ha.LRMStatus{})
			}
			require.Equal(t, !waits, n[0].EnsureGuestLists())
			pair.run(10)
			require.True(t, n[0].EnsureGuestLists())
		})
	}
}
