package cfsemu_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/cfsemu"
)

func TestNodeList(t *testing.T) {
	b := newBedOf(t, 4, cfsemu.Timing{}, cfsemu.Quorum{})
	require.ErrorContains(t, b.DeleteNode("node4"), "must be off")
	require.NoError(t, b.PowerOff("node4"))
	require.NoError(t, b.DeleteNode("node4"))
	for _, file := range []string{"corosync.conf", cfsemu.MembersFile} {
		require.Contains(t, read(t, b.Node("node2"), file), "node3")
		require.NotContains(t, read(t, b.Node("node2"), file), "node4")
	}

	require.NoError(t, b.PowerOff("node3"))
	require.Equal(t, []int{1, 2}, b.quorate(), "two of three votes")
	require.ErrorContains(t, b.AddNode("node4"), "node3 would miss")

	require.NoError(t, b.PowerOn("node3"))
	require.NoError(t, b.AddNode("node4"))
	require.NoError(t, b.PowerOff("node3"))
	require.Empty(t, b.quorate(), "two of four votes")

	require.NoError(t, b.PowerOn("node4"))
	require.Equal(t, []int{1, 2, 4}, b.quorate())
	require.Contains(t, read(t, b.Node("node4"), "corosync.conf"), "config_version: 6")
}
