package history

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// A master renews the UID of a suspended move if it reads "arm-ha" and "disarm-ha ignore" in one round.
func TestNewUIDOfASuspendedMoveIsNoChange(t *testing.T) {
	status := func(uid, target string, disarm *ha.Disarm) *ha.ManagerStatus {
		entry := &ha.ServiceStatus{State: ha.RequestStartBalance, Node: "n1", Target: target, UID: uid}
		return &ha.ManagerStatus{Disarm: disarm, ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": entry}}
	}
	ignore := &ha.Disarm{Mode: ha.DisarmIgnore, State: ha.Disarming}
	require.Empty(t, Changes(status("a", "", ignore), status("b", "", ignore)))
	armed := Changes(status("a", "", ignore), status("b", "", nil))
	require.Len(t, armed, 1, "arming renews the UID too")
	require.Equal(t, KindDisarm, armed[0].Kind)
	require.Len(t, Changes(status("a", "n2", ignore), status("a", "", ignore)), 1, "the suspension itself")
	require.Len(t, Changes(status("a", "", nil), status("b", "", nil)), 1, "a start that no node can take")
}

// A source that has missed the command sees a move without a target, as the Perl stack also orders if no node is allowed.
func TestSuspendedMoveIsNoCommand(t *testing.T) {
	status := func(state ha.ServiceState, uid string, disarm *ha.Disarm) *ha.ManagerStatus {
		entry := &ha.ServiceStatus{State: state, Node: "n1", UID: uid}
		return &ha.ManagerStatus{Disarm: disarm, ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": entry}}
	}
	change := func(disarm *ha.Disarm) *ServiceChange {
		events := Changes(status(ha.Stopped, "a", nil), status(ha.RequestStartBalance, "b", disarm))
		return events[len(events)-1].ServiceChange
	}
	require.False(t, change(&ha.Disarm{Mode: ha.DisarmIgnore, State: ha.Disarming}).CommandsMove())
	require.True(t, change(nil).CommandsMove())
}
