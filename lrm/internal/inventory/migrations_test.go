package inventory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/inventory"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/internal/queue"
)

// node has one lock and one run state for all guests.
type migratingNode struct {
	node
	lock, state string
}

func (n *migratingNode) GuestLock(ha.SID, string) (string, error) { return n.lock, nil }
func (n *migratingNode) RunState(ha.SID) string                   { return n.state }

func TestMigrationRecord(t *testing.T) {
	t.Run("record lasts until nothing is left of the move", func(t *testing.T) {
		n := &migratingNode{node: node{Node: lrmtest.New()}}
		m, record := inventory.NewMigrations(n, n.Round), ha.Migration{From: lrmtest.Here}
		n.Assign("vm:100", ha.Migrate, "a").Target = lrmtest.Elsewhere
		require.True(t, m.Update())
		require.Equal(t, record, m.Of("vm:100"))

		n.lock, n.Statuses[lrmtest.Here] = ha.LockMigrate, &ha.LRMStatus{Migrations: m.All()}
		n.Assign("vm:100", ha.Started, "b")
		m = inventory.NewMigrations(n, n.Round) // in the next process
		require.False(t, m.Update())
		require.Equal(t, record, m.Of("vm:100"))

		n.lock = ""
		require.True(t, m.Update())
		require.Empty(t, m.All())
	})

	t.Run("lock from before the command is left alone", func(t *testing.T) {
		n := &migratingNode{node: node{Node: lrmtest.New()}, lock: ha.LockMigrate}
		m := inventory.NewMigrations(n, n.Round)
		n.Assign("vm:100", ha.Started, "a")
		m.Update()
		n.Assign("vm:100", ha.Migrate, "b").Target = lrmtest.Elsewhere
		require.False(t, m.Update())
		require.Empty(t, m.All())
	})

	t.Run("record lasts while a worker may still lock the guest", func(t *testing.T) {
		n := &migratingNode{node: node{Node: lrmtest.New()}}
		m := inventory.NewMigrations(n, n.Round)
		jobs := queue.New([]action.Command{{SID: "ct:100", UID: "a", State: ha.Relocate}})
		inventory.New(n, n.Round, jobs, m, nil)
		n.Assign("ct:100", ha.Relocate, "a").Target = lrmtest.Elsewhere
		m.Update()
		n.Assign("ct:100", ha.RequestStop, "b")
		m.Update()
		require.Equal(t, lrmtest.Here, m.Of("ct:100").From)

		jobs.Remove("ct:100")
		m.Update()
		require.Empty(t, m.All())
	})
}

func TestGuestThatHasComeKeepsItsRecordUntilItIsRepaired(t *testing.T) {
	n := &migratingNode{node: node{Node: lrmtest.New()}, state: ha.RunStateEmpty}
	m := inventory.NewMigrations(n, n.Round)
	s := n.Assign("vm:100", ha.Migrate, "a")
	s.Node, s.Target, n.Runs["vm:100"] = lrmtest.Elsewhere, lrmtest.Here, true
	m.Update()
	n.Assign("vm:100", ha.Migrate, "back").Target = lrmtest.Elsewhere
	m.Update()
	require.Equal(t, lrmtest.Elsewhere, m.Of("vm:100").From, "the next order must not take the empty QEMU for the guest")
	n.state = ha.RunStateRunning
	m.Update()
	require.Equal(t, lrmtest.Here, m.Of("vm:100").From)
}
