//go:build e2e

package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/pmxcfsio"
)

func TestIsolationStopsUnitsAndSparesTheNode(t *testing.T) {
	t.Parallel()
	c := bare(t).found("")
	c.put(pmxcfsio.FenceOptionsFile, "on-isolation: stop\n")
	node := c.serve(false)
	c.outlast() // the LRM has read the setting
	c.recovers(node, networkCut)
	require.True(t, c.logged(node, "could not refresh its lock, has stopped unit:"+web))
	require.Contains(t, c.run(node, "ha-manager status || true"), "isolated "+node)
	require.NoError(t, c.Mend(node))
	c.returns(node)
	require.True(t, c.logged(node, node+" is back in the cluster"))
	require.Zero(t, c.Node(node).WatchdogFired())
}
