package ha

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseSteering(t *testing.T) {
	const steering = `"steering":{"node":"node1","spare":true,"services":{"vm:100":{},"vm:101":{"restart":180}}}`
	want := Steering{Node: "node1", Spare: true, Services: map[SID]SteeredService{"vm:100": {}, "vm:101": {Restart: 180}}}
	require.Equal(t, want, ParseSteering([]byte(`{"version":2,"kind":"drain",`+steering+"}\n")))
	for _, text := range []string{"", `{"version":2}`, `{"version":2,` + steering, `{"version":99,` + steering + "}", `{"version":"2",` + steering + "}"} {
		require.Zero(t, ParseSteering([]byte(text)), text)
	}
}

func TestKeysOfTheCleanStopAreReadBack(t *testing.T) {
	written := &ManagerStatus{
		Proofs:        &Proofs{Steers: true},
		ServiceStatus: map[SID]*ServiceStatus{"vm:100": {State: RequestStop, Node: "node1", Timeout: "180", Unforced: true}},
	}
	manager, err := ParseManagerStatus("", written.Clone().Encode())
	require.NoError(t, err)
	require.True(t, manager.Steers())
	require.Equal(t, written.ServiceStatus, manager.ServiceStatus)

	lrm, err := ParseLRMStatus("", (&LRMStatus{Mode: ModeMaintenance, CleanStop: true, GoingDown: true}).Encode())
	require.NoError(t, err)
	require.True(t, lrm.StopsCleanly())
	require.True(t, lrm.IsGoingDown())
}
