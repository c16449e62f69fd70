package pve_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/pve"
	"pveha/testbed/nodes"
)

func TestBridgesArePublishedIfThereIsRoom(t *testing.T) {
	w := nodes.New(t)
	bridges := []string{"vmbr0", "vmbr1"}
	env, err := pve.New(pve.Config{Config: w.Config("node1"), Bridges: func() []string { return bridges }})
	require.NoError(t, err)
	t.Cleanup(env.Close)
	status := &ha.LRMStatus{State: ha.LRMActive, Guards: []string{""}}
	published := func() []string {
		require.NoError(t, env.WriteLRMStatus(status))
		read, err := w.CRM("node2").ReadLRMStatus("node1")
		require.NoError(t, err)
		require.Equal(t, status.Guards, read.Guards)
		return read.Bridges
	}
	require.Equal(t, bridges, published())
	bridges = []string{}
	require.Equal(t, bridges, published(), "none is not the same as unknown")
	status.Guards[0] = strings.Repeat("x", ha.MaxStatusSize-len(status.Encode()))
	require.Nil(t, published())
}
