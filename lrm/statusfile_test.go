package lrm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/internal/lrmtest"
)

func TestStatusFile(t *testing.T) {
	t.Run("status is written when it changes or grows old", func(t *testing.T) {
		n, l := newTestNode()
		state := ha.LRMActive
		f, current := l.file, func() *ha.LRMStatus { return &ha.LRMStatus{State: state} }
		require.True(t, f.outdated(current, 10))
		require.True(t, f.write(current()))
		n.Time += 12
		require.False(t, f.outdated(current, 10))
		require.True(t, f.outdated(current, 11), "it would be older than 22 seconds")
		state = ha.LRMMaintenance
		require.True(t, f.outdated(current, 10))
	})

	t.Run("missing bridge causes a write", func(t *testing.T) {
		n, l := newTestNode()
		current := func() *ha.LRMStatus { return &ha.LRMStatus{} }
		n.bridges = []string{"vmbr0", "vmbr1"}
		require.True(t, l.file.write(current()))
		require.False(t, l.file.outdated(current, 10))
		n.bridges = []string{"vmbr0"}
		require.True(t, l.file.outdated(current, 10))
	})

	t.Run("amended status loses only its timeouts", func(t *testing.T) {
		n, l := newTestNode()
		n.Statuses[lrmtest.Here] = &ha.LRMStatus{Mode: ha.ModeRestart, Timestamp: 1, Promise: ha.LockLifetime, Watchdog: ha.FastTimeouts}
		require.True(t, l.file.amend(nil))
		require.Equal(t, &ha.LRMStatus{Mode: ha.ModeRestart, Timestamp: 1}, n.Statuses[lrmtest.Here])
	})

	t.Run("long wait keeps its beginning and ends when the guest runs", func(t *testing.T) {
		n, l := newTestNode()
		n.Assign("vm:100", ha.Started, "a")
		w, began := l.waits, n.Time
		update := func() { w.update(ha.Wait{}, map[ha.SID]ha.Wait{"vm:100": ha.WaitGuest.UntilEvent("vm:101")}) }
		for ; n.Time < began+2*ha.LongWait; n.Time += 10 {
			update()
		}
		require.Equal(t, ha.Wait{For: ha.WaitGuest, What: "vm:101", Since: ha.Epoch(began)}, w.guests()["vm:100"])
		n.Runs["vm:100"] = true
		update()
		require.Empty(t, w.guests())
	})

	t.Run("only the wait of a single guest causes a write", func(t *testing.T) {
		n, l := newTestNode()
		n.Assign("vm:100", ha.Started, "a")
		f := l.file
		require.True(t, f.write(&ha.LRMStatus{}))
		for kind, writes := range map[ha.WaitKind]bool{ha.WaitCurrent: false, ha.WaitLists: false, ha.WaitLock: true} {
			wait := kind.Until(n.Time + 60)
			wait.Since = n.Now()
			s := &ha.LRMStatus{NodeWait: wait, Waits: map[ha.SID]ha.Wait{"vm:100": wait}}
			require.Equal(t, writes, f.outdated(func() *ha.LRMStatus { return s }, 10), kind)
		}
	})

	t.Run("lasting wait for guest lists is kept up to date", func(t *testing.T) {
		n, l := newTestNode()
		n.Assign("vm:100", ha.Started, "a")
		began := n.Time
		waitingFor := func(nodes ...string) func() *ha.LRMStatus {
			wait := ha.WaitLists.Until(began+120, nodes...)
			wait.Since = ha.Epoch(began)
			return func() *ha.LRMStatus { return &ha.LRMStatus{Waits: map[ha.SID]ha.Wait{"vm:100": wait}} }
		}
		require.True(t, l.file.write(waitingFor("n2", "n3")()))
		require.False(t, l.file.outdated(waitingFor("n3"), 10))

		n.Time += lastingWait
		require.True(t, l.file.write(waitingFor("n2", "n3")()))
		require.False(t, l.file.outdated(waitingFor("n2", "n3"), 10))
		require.True(t, l.file.outdated(waitingFor("n3"), 10))
	})
}
