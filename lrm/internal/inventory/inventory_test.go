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

// node records what the inventory does to guests.
type node struct {
	*lrmtest.Node
	done []string
}

func (*node) GuestLock(ha.SID, string) (string, error) { return "", nil }
func (n *node) Reclaim(ha.SID, string) error           { n.done = append(n.done, "reclaim"); return nil }

func (n *node) Kill(ha.SID) error { n.done = append(n.done, "kill"); return nil }

func (*node) AlertFencing(_, _ string) {}

// newNode returns a node that is to start vm:100, and another that lists some guests.
func newNode(listed map[ha.SID]ha.Presence) (*node, *inventory.Inventory) {
	n := &node{Node: lrmtest.New()}
	n.Assign("vm:100", ha.Started, "a")
	n.Statuses[lrmtest.Elsewhere] = &ha.LRMStatus{Timestamp: n.Now(), Guests: listed}
	return n, inventory.New(n, n.Round, queue.New(nil), inventory.NewMigrations(n, n.Round), nil)
}

func TestInventory(t *testing.T) {
	t.Run("start is held while another node lists the guest", func(t *testing.T) {
		start := action.Command{SID: "vm:100", UID: "a", State: ha.Started}
		listed := map[ha.SID]ha.Presence{"vm:100": {}}
		_, w := newNode(listed)
		hold := queue.Hold{Command: start, Wait: ha.WaitNode.UntilEvent(lrmtest.Elsewhere)}
		admitted, holds := w.Admit([]action.Command{start, action.OwnStop("vm:101")}, true)
		require.Equal(t, []queue.Hold{hold}, holds)
		require.Equal(t, []action.Command{action.OwnStop("vm:101")}, admitted)
		clear(listed)
		admitted, holds = w.Admit([]action.Command{start}, true)
		require.Empty(t, holds)
		require.Len(t, admitted, 1)
		require.NoError(t, admitted[0].Permit.Check("vm:100"))
	})

	t.Run("stray is reclaimed unless it is the second copy", func(t *testing.T) {
		for want, listed := range map[string]map[ha.SID]ha.Presence{"reclaim": {}, "kill": {"vm:100": {}}} {
			n, w := newNode(listed)
			n.Runs["vm:100"], n.Configs["vm:100"] = true, ha.ServiceConfig{Node: lrmtest.Elsewhere}
			w.Scan()
			require.Equal(t, ha.RoleStray, w.Guests()["vm:100"].Role)
			require.Empty(t, n.done, "it is published first")
			w.ResolveConflicts()
			require.True(t, w.HasStrays())
			require.Equal(t, []string{want}, n.done)
		}
	})

	t.Run("stray is reclaimed before it is moved to a Perl node", func(t *testing.T) {
		n, w := newNode(map[ha.SID]ha.Presence{"vm:100": {Role: ha.RoleIncoming}})
		n.Assign("vm:100", ha.Migrate, "b").Target = lrmtest.Elsewhere
		n.Runs["vm:100"], n.Configs["vm:100"] = true, ha.ServiceConfig{Node: lrmtest.Elsewhere}
		move := action.Command{SID: "vm:100", UID: "b", State: ha.Migrate, Target: lrmtest.Elsewhere}
		w.Scan()
		admitted, _ := w.Admit([]action.Command{move}, true)
		require.Len(t, admitted, 1, "a target that reads guest lists does not start it")

		n.Statuses[lrmtest.Elsewhere].Guests = nil
		admitted, holds := w.Admit([]action.Command{move}, true)
		require.Empty(t, admitted)
		require.Equal(t, []queue.Hold{{Command: move, Wait: ha.WaitNode.UntilEvent(lrmtest.Elsewhere)}}, holds)

		w.ResolveConflicts()
		require.Equal(t, []string{"reclaim"}, n.done)
		n.Configs["vm:100"] = ha.ServiceConfig{Node: lrmtest.Here}
		w.Scan()
		admitted, _ = w.Admit([]action.Command{move}, true)
		require.Equal(t, []action.Command{move}, admitted)
	})
}
