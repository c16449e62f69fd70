package pmxcfsio_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Such a node lists its members as one that stands alone, but cannot write.
func TestPmxcfsWithoutCorosyncHasNoQuorum(t *testing.T) {
	e, _, _ := faulty(t)
	require.NoError(t, e.StopCorosync("node2"))
	require.NoError(t, e.Stop("node2"))
	require.NoError(t, e.Start("node2"))
	f, _ := e.inline("node2")
	members, err := f.Members(ctx)
	require.NoError(t, err)
	require.Nil(t, members.Cluster)
	require.False(t, members.Quorate())
	quorate, err := f.Quorate(ctx)
	require.NoError(t, err)
	require.False(t, quorate)
}
