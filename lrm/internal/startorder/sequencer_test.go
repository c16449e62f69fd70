package startorder_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/startorder"
)

// node has a policy by which vm:100 starts after vm:101.
type node struct {
	*lrmtest.Node
	applied *policy.Applied
}

func (n *node) Policies() *policy.Applied { return n.applied }
func (*node) Traits(ha.SID) guest.Traits  { return guest.Traits{} }
func (*node) PollAgent(ha.SID) bool       { return false }

func newNode(t *testing.T) (*node, *startorder.Sequencer) {
	n := &node{Node: lrmtest.New()}
	n.Assign("vm:100", ha.Started, "a")
	n.Assign("vm:101", ha.Started, "b")
	file, problems := hacfg.ParsePolicies("policies", []byte("order: app\n\tservices vm:100\n\tafter vm:101\n"))
	require.Empty(t, problems)
	n.applied = policy.Apply(file, policy.Cluster{Services: n.Configs, Traits: n.Traits})
	return n, startorder.New(n, n.Round, queue.New(nil), nil)
}

func TestSequencer(t *testing.T) {
	t.Run("start waits until the guest before it runs", func(t *testing.T) {
		n, turns := newNode(t)
		require.True(t, turns.Update(), "other nodes have to know")
		require.Equal(t, map[ha.SID]ha.SID{"vm:100": "vm:101"}, turns.Held())
		require.Equal(t, n.Time+1, turns.NextWakeup(n.Time+10))
		require.False(t, turns.Update())

		n.Runs["vm:101"] = true
		require.True(t, turns.Update())
		require.Empty(t, turns.Held())
		require.Equal(t, []string{"order: vm:100 waits until vm:101 is ready"}, n.Lines)
	})

	t.Run("only a status that is newer than this LRM counts", func(t *testing.T) {
		n, turns := newNode(t)
		other := n.Manager.ServiceStatus["vm:101"]
		other.Node, other.Running = lrmtest.Elsewhere, true
		n.Statuses[lrmtest.Elsewhere] = &ha.LRMStatus{Timestamp: ha.Epoch(n.Time - 1)}
		turns.Update()
		require.NotEmpty(t, turns.Held())
		n.Statuses[lrmtest.Elsewhere].Timestamp++
		turns.Update()
		require.Empty(t, turns.Held())
	})

	t.Run("wait is withdrawn when the LRM stops executing commands", func(t *testing.T) {
		p := newPair(t, "vm:1", "vm:2", ha.Started, false)
		p.turns.Update()
		p.Time += 10
		require.Equal(t, ha.WaitGuest, p.turns.Waits()["vm:2"].For)
		p.Time += 10
		require.Empty(t, p.turns.Waits())
	})
}
