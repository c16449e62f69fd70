package pmxcfsio_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/pmxcfsio"
)

func TestAnErrorReachesTheClusterLogOfAnotherNode(t *testing.T) {
	b := newBed(t, realClock, 0)
	require.NoError(t, b.fs(t, "node1", b.client(t, "node1")).LogError(t.Context(), "pve-ha-crm", "not carried out"))
	log, err := b.client(t, "node2").ClusterLog(t.Context(), "", 0)
	require.NoError(t, err)
	require.Contains(t, string(log), `"msg": "not carried out"`)
	require.ErrorIs(t, b.fs(t, "node1", nil).LogError(t.Context(), "pve-ha-crm", "lost"), pmxcfsio.ErrNoIPC)
}
