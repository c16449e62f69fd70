package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

const fencingRemedy = "It ends by itself. If it does not, see 'journalctl -u pve-ha-crm' on the master"

func TestMasterPublishesWhyARecoveryWaits(t *testing.T) {
	f, m := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node3"), "vm:2": protectedOn("node1")})
	f.rules = "node-affinity: home\n\tresources vm:1\n\tnodes node3\n\tstrict 1\n"
	f.rounds(t, m, 1)
	require.Empty(t, f.manager.Proofs.Waits)

	f.agentLock = func(string) bool { return false }
	lastSeen := f.manager.Timestamp
	f.members["node3"] = false
	for range 12 {
		f.rounds(t, m, 1)
		want := ha.Wait{For: ha.WaitFencing, What: "node3", Since: lastSeen + 10, Deadline: lastSeen + ha.LockLifetime + 10}
		require.Equal(t, ha.GroupedWaits{"vm:1": want}, f.manager.Proofs.Waits)
	}

	f.agentLock = func(string) bool { return true }
	f.rounds(t, m, 1)
	require.Equal(t, ha.WaitRecoveryNode, f.manager.WaitOf("vm:1").For)

	f.rules = ""
	f.rounds(t, m, 1)
	require.Empty(t, f.manager.Proofs.Waits)
}
