package ceph_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
)

// The cluster, the host of osd.0, and osd.3 itself have the flag.
func TestWithoutNoout(t *testing.T) {
	without, err := load(t, "noout").client().WithoutNoout(t.Context(), []int{0, 2, 3})
	require.NoError(t, err)
	require.Equal(t, []int{0, 2}, without)
}

func TestChangeNoout(t *testing.T) {
	var calls []string
	client := ceph.Client{Run: func(_ context.Context, args []string) (ceph.Reply, error) {
		calls = append(calls, strings.Join(args, " "))
		return ceph.Reply{}, nil
	}}
	require.NoError(t, client.SetNoout(t.Context(), []int{2, 3}))
	require.NoError(t, client.ClearNoout(t.Context(), []int{2}))
	require.NoError(t, client.SetNoout(t.Context(), nil))
	require.NoError(t, client.ClearNoout(t.Context(), nil))
	require.Equal(t, []string{"osd set-group noout osd.2 osd.3" + asJSON, "osd unset-group noout osd.2" + asJSON}, calls)
}
