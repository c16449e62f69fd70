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
	require.Len(t, Changes(status("a", "n2", ignore), status("a", "", ignore)), 1, "the suspension itself")
	require.Len(t, Changes(status("a", "", nil), status("b", "", nil)), 1, "a start that no node can take")
}
