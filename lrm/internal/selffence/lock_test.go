package selffence_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/selffence"
)

// node has a lock and a watchdog, and an LRM that does not end.
type node struct {
	*lrmtest.Node
	refused, unspread bool
	open              bool     // the watchdog
	fed               ha.Epoch // its last update
}

func (n *node) TakeAgentLock() bool     { return !n.refused }
func (n *node) TakeOverAgentLock() bool { return false }
func (n *node) ReleaseAgentLock() bool  { return true }
func (n *node) EnsureReplicated() bool  { return !n.unspread }

func (n *node) OpenWatchdog() (ha.Watchdog, error) { n.open = true; return n, nil }
func (n *node) Update() error                      { n.fed = n.Time; return nil }
func (n *node) Close() error                       { n.open = false; return nil }
func (n *node) Negotiate() (ha.Timeouts, bool)     { return ha.DefaultTimeouts, true }
func (*node) Fed() ha.Epoch                        { return 0 }

func (n *node) Requested() bool        { return false }
func (n *node) Mode() ha.LRMMode       { return n.Round.Mode }
func (n *node) HasStopped(ha.SID) bool { return false }

// active returns the protection of a node on which vm:100 runs.
func active(t *testing.T) (*node, *selffence.Lock) {
	n := &node{Node: lrmtest.New()}
	p := selffence.New(n, n.Round, queue.NewQueue(nil), n)
	n.Assign("vm:100", ha.Started, "a")
	require.Empty(t, p.ProtectedCommands(), "without the watchdog")
	require.Zero(t, p.SelfFenceTimeouts())
	_, err := p.ChangeState(false)
	require.NoError(t, err)
	require.Equal(t, ha.LRMActive, p.State())
	require.True(t, n.open)
	n.Runs["vm:100"] = true
	return n, p
}

func TestAGuardIsNewUntilItIsWritten(t *testing.T) {
	_, p := active(t)
	require.Equal(t, ha.DefaultTimeouts, p.SelfFenceTimeouts())
	require.Equal(t, []string{"a"}, p.ProtectedCommands())
	require.Error(t, p.Publish(p.ProtectedCommands(), func() error { return errors.New("away") }))
	require.True(t, p.HasUnpublishedProtection())
	require.NoError(t, p.Publish(p.ProtectedCommands(), func() error { return nil }))
	require.False(t, p.HasUnpublishedProtection())
}

func TestTheDoorOpensOnlyByAStatusThatOtherNodesHave(t *testing.T) {
	n, p := active(t)
	closes := func() bool {
		closed, err := p.CloseWatchdog()
		require.NoError(t, err)
		require.Equal(t, !closed, n.open)
		return closed
	}
	require.False(t, closes(), "the master counts on the watchdog")
	n.Assign("vm:100", ha.Freeze, "b")
	n.unspread = true
	require.False(t, closes())
	n.unspread = false
	require.True(t, closes())
}

func TestAGuestStaysManagedUntilOthersKnow(t *testing.T) {
	n, p := active(t)
	delete(n.Round.Manager.ServiceStatus, "vm:100")
	n.unspread = true
	for range 3 {
		p.Alarm.ForgetUnmanaged()
	}
	require.Equal(t, []ha.SID{"vm:100"}, p.Alarm.Managed())
	require.Error(t, p.Alarm.CloseAfterQuiesce(nil))
	require.True(t, n.open)
	n.unspread = false
	p.Alarm.ForgetUnmanaged()
	require.Empty(t, p.Alarm.Managed())
}

func TestALostLockEndsTheUpdatesAfterTheGracePeriod(t *testing.T) {
	n, p := active(t)
	refreshed := n.Time
	for n.refused = true; n.Time < refreshed+100; n.Time++ {
		kept, err := p.ChangeState(false)
		require.NoError(t, err)
		require.False(t, kept)
	}
	require.Equal(t, ha.LRMLostAgentLock, p.State())
	require.Equal(t, refreshed+ha.DefaultGrace-1, n.fed)
	require.True(t, n.open)
	require.Zero(t, p.SelfFenceTimeouts())
}

func TestANodeThatIsToBeFencedUpdatesNothing(t *testing.T) {
	n, p := active(t)
	n.Assign("vm:100", ha.Fence, "b")
	for range 3 {
		n.Time++
		_, err := p.ChangeState(false)
		require.NoError(t, err)
		require.False(t, p.Confirm())
	}
	require.Equal(t, ha.LRMLostAgentLock, p.State())
	require.Zero(t, n.fed)
}
