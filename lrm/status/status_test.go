package status_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/status"
)

// node has a status file, and a lock that it does not hold.
type node struct{ *lrmtest.Node }

func (node) PrepareAnswer() (ha.Answer, bool)             { return ha.Answer{}, true }
func (node) HoldsLock() bool                              { return false }
func (node) Publish(_ []string, write func() error) error { return write() }
func (n node) AlertFencing(subject, text string)          { n.Alert(subject, text) }

func (n node) WriteLRMStatus(s *ha.LRMStatus) error {
	n.Statuses[lrmtest.Here] = s
	return nil
}

func TestAStatusIsWrittenWhenItChangesOrGrowsOld(t *testing.T) {
	n, state := node{lrmtest.New()}, ha.LRMActive
	f, current := status.NewFile(n, n.Round, n), func() *ha.LRMStatus { return &ha.LRMStatus{State: state} }
	require.True(t, f.Outdated(current, 10))
	require.True(t, f.Write(current()))
	n.Time += 12
	require.False(t, f.Outdated(current, 10))
	require.True(t, f.Outdated(current, 11), "it would be older than 22 seconds")
	state = ha.LRMMaintenance
	require.True(t, f.Outdated(current, 10))
}

func TestAnAmendedStatusLosesOnlyItsPromise(t *testing.T) {
	n := node{lrmtest.New()}
	n.Statuses[lrmtest.Here] = &ha.LRMStatus{Mode: ha.ModeRestart, Timestamp: 1, Promise: ha.LockLifetime, Watchdog: ha.FastTimeouts}
	require.True(t, status.NewFile(n, n.Round, n).Amend(nil))
	require.Equal(t, &ha.LRMStatus{Mode: ha.ModeRestart, Timestamp: 1}, n.Statuses[lrmtest.Here])
}

func TestALongWaitIsToldOnceAndEndsWhenTheGuestRuns(t *testing.T) {
	n := node{lrmtest.New()}
	n.Assign("vm:100", ha.Started, "a")
	w, began := status.NewWaits(n, n.Round), n.Time
	update := func() { w.Update(ha.Wait{}, map[ha.SID]ha.Wait{"vm:100": ha.WaitGuest.UntilEvent("vm:101")}) }
	for ; n.Time < began+2*ha.LongWait; n.Time += 10 {
		update()
	}
	require.Equal(t, ha.Wait{For: ha.WaitGuest, What: "vm:101", Since: began}, w.Guests()["vm:100"])
	require.Len(t, n.Alerts, 1)
	n.Runs["vm:100"] = true
	update()
	require.Empty(t, w.Guests())
}

func TestOnlyTheWaitOfASingleGuestCausesAWrite(t *testing.T) {
	n := node{lrmtest.New()}
	n.Assign("vm:100", ha.Started, "a")
	f := status.NewFile(n, n.Round, n)
	require.True(t, f.Write(&ha.LRMStatus{}))
	for kind, writes := range map[ha.WaitKind]bool{ha.WaitCurrent: false, ha.WaitLists: false, ha.WaitLock: true} {
		wait := kind.Until(n.Time + 60)
		s := &ha.LRMStatus{NodeWait: wait, Waits: map[ha.SID]ha.Wait{"vm:100": wait}}
		require.Equal(t, writes, f.Outdated(func() *ha.LRMStatus { return s }, 10), kind)
	}
}
