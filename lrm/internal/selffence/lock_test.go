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
	unreplicated bool
	open         bool // the watchdog
}

func (n *node) TakeAgentLock() bool     { return true }
func (n *node) TakeOverAgentLock() bool { return false }
func (n *node) ReleaseAgentLock() bool  { return true }
func (n *node) EnsureReplicated() bool  { return !n.unreplicated }

func (*node) PerlNodeMayBeAbsent() (bool, error) { return false, nil }

func (n *node) OpenWatchdog() (ha.Watchdog, error) { n.open = true; return n, nil }
func (n *node) Update() error                      { return nil }
func (n *node) Close() error                       { n.open = false; return nil }
func (n *node) Negotiate() (ha.Timeouts, bool)     { return ha.DefaultTimeouts, true }
func (*node) Fed() ha.Instant                      { return 0 }

func (n *node) Requested() bool        { return false }
func (n *node) Mode() ha.LRMMode       { return n.Round.Mode }
func (n *node) HasStopped(ha.SID) bool { return false }
func (n *node) OfNode() bool           { return false }
func (n *node) StopsGuests() bool      { return false }
func (n *node) AcceptsGuests() bool    { return true }
func (n *node) ReleasesFrozen() bool   { return false }

// active returns the protection of a node on which vm:100 runs.
func active(t *testing.T) (*node, *selffence.Lock) {
	n := &node{Node: lrmtest.New()}
	state := ha.LRMWaitForAgentLock
	p := selffence.New(n, n.Round, queue.New(nil), func() ha.LRMState { return state }, n)
	n.Assign("vm:100", ha.Started, "a")
	require.Empty(t, p.ProtectedCommands(), "without the watchdog")
	require.Zero(t, p.SelfFenceTimeouts())
	require.True(t, p.Acquire())
	state = ha.LRMActive
	require.True(t, n.open)
	n.Runs["vm:100"] = true
	return n, p
}

func TestProtectionIsUnpublishedUntilItIsWritten(t *testing.T) {
	_, p := active(t)
	require.Equal(t, ha.DefaultTimeouts, p.SelfFenceTimeouts())
	require.Equal(t, []string{"a"}, p.ProtectedCommands())
	require.Error(t, p.Publish(p.ProtectedCommands(), func() error { return errors.New("away") }))
	require.True(t, p.HasUnpublishedProtection())
	require.NoError(t, p.Publish(p.ProtectedCommands(), func() error { return nil }))
	require.False(t, p.HasUnpublishedProtection())
}

func TestCloseWatchdog(t *testing.T) {
	t.Run("watchdog closes only on a status that other nodes have", func(t *testing.T) {
		n, p := active(t)
		closes := func() bool {
			closed, err := p.CloseWatchdog()
			require.NoError(t, err)
			require.Equal(t, !closed, n.open)
			return closed
		}
		require.False(t, closes(), "the master counts on the watchdog")
		n.Assign("vm:100", ha.Freeze, "b")
		n.unreplicated = true
		require.False(t, closes())
		n.unreplicated = false
		require.True(t, closes())
	})

	t.Run("removed service is forgotten even if no process of it is listed", func(t *testing.T) {
		n, p := active(t)
		delete(n.Round.Manager.ServiceStatus, "vm:100")
		delete(n.Runs, "vm:100")
		n.unreplicated = true
		for range 3 {
			p.ForgetUnmanaged()
		}
		require.Equal(t, []ha.SID{"vm:100"}, p.Managed())
		n.unreplicated = false
		p.ForgetUnmanaged()
		require.Empty(t, p.Managed())
	})
}

func TestGuestStaysManagedUntilOthersKnow(t *testing.T) {
	n, p := active(t)
	delete(n.Round.Manager.ServiceStatus, "vm:100")
	n.unreplicated = true
	for range 3 {
		p.ForgetUnmanaged()
	}
	require.Equal(t, []ha.SID{"vm:100"}, p.Managed())
	require.Error(t, p.CloseAfterQuiesce(nil))
	require.True(t, n.open)
	n.unreplicated = false
	p.ForgetUnmanaged()
	require.Empty(t, p.Managed())
}
