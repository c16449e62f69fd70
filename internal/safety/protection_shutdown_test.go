package safety

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// An LRM of release 0.21 reports a stop although a backup job may start the guest again.
func TestGuestThatRunsAfterAClusterShutdownLosesItsProtection(t *testing.T) {
	const sid = "vm:1"
	staysProtected := func(guests map[ha.SID]ha.Presence) bool {
		status := &ha.ManagerStatus{
			Disarm:        &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarmed},
			Proofs:        &ha.Proofs{Cluster: &ha.Cluster{Phase: ha.ClusterOff}},
			ServiceStatus: map[ha.SID]*ha.ServiceStatus{sid: {State: ha.Stopped, Node: "b", Guarded: true}},
		}
		DropProtection(status, oneNode{lrm: &ha.LRMStatus{WatchdogClosed: true, Guests: guests}})
		return status.ServiceStatus[sid].Guarded
	}
	require.True(t, staysProtected(map[ha.SID]ha.Presence{}))
	require.False(t, staysProtected(map[ha.SID]ha.Presence{sid: {}}))
}
