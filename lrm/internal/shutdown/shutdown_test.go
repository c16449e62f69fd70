package shutdown_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/order"
	"pveha/lrm/action"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/shutdown"
)

// node goes down, or only restarts its LRM.
type node struct {
	*lrmtest.Node
	down, reboot bool
	policy       ha.ShutdownPolicy
}

func (n *node) NodeShutdown() (down, reboot bool, err error) { return n.down, n.reboot, nil }
func (n *node) ShutdownPolicy() (ha.ShutdownPolicy, error)   { return n.policy, nil }
func (*node) ReadPlan()                                      {}
func (*node) Plan() *order.Plan                              { return &order.Plan{} }

// begin asks the LRM to end while it has vm:100.
func (n *node) begin(t *testing.T) (*shutdown.Shutdown, *queue.Queue) {
	n.Node = lrmtest.New()
	n.Assign("vm:100", ha.Started, "a")
	q := queue.New(nil)
	s := shutdown.New(n, n.Round, q, n, nil)
	require.Equal(t, ha.ModeActive, s.Mode())
	require.True(t, s.Begin())
	require.True(t, s.Requested())
	return s, q
}

func TestShutdownStops(t *testing.T) {
	t.Run("policy gives the mode and the stops", func(t *testing.T) {
		for _, c := range []struct {
			node  node
			mode  ha.LRMMode
			stops bool
		}{
			{node{policy: ha.PolicyFailover}, ha.ModeRestart, false},
			{node{down: true, policy: ha.PolicyConditional}, ha.ModeShutdown, true},
			{node{down: true, reboot: true, policy: ha.PolicyConditional}, ha.ModeRestart, true},
			{node{down: true, reboot: true, policy: ha.PolicyFailover}, ha.ModeShutdown, true},
			{node{down: true, policy: ha.PolicyFreeze}, ha.ModeRestart, true},
			{node{down: true, policy: ha.PolicyMigrate}, ha.ModeMaintenance, false},
		} {
			s, q := c.node.begin(t)
			require.Equal(t, c.mode, s.Mode(), c.node.Lines)
			require.Equal(t, c.stops, q.HasStops(), c.node.Lines)
			require.Equal(t, c.node.down, s.OfNode())
		}
	})

	t.Run("failed stop is forced three times", func(t *testing.T) {
		s, q := (&node{down: true, policy: ha.PolicyFailover}).begin(t)
		for try := range 4 {
			require.False(t, s.Failed())
			j, _ := q.Job("vm:100")
			require.Equal(t, try > 0, j.Command.Force)
			s.HandleStopOutcome(j.Command, action.Outcome{Code: ha.ExitError})
		}
		require.True(t, s.Failed())
		require.False(t, s.HasStopped("vm:100"))
		require.Empty(t, s.CleanMarker())
	})
}

func TestGuestsThatFindNoOtherNodeAreStopped(t *testing.T) {
	n := &node{down: true, reboot: true, policy: ha.PolicyMigrate}
	s, q := n.begin(t)
	n.Time += 299
	require.False(t, s.TickMoveTimeout())
	n.Time++
	require.True(t, s.TickMoveTimeout())
	s.StopRemaining()
	require.True(t, q.HasStops())
	require.Equal(t, ha.ModeRestart, s.Mode())
}
