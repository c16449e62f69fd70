//go:build e2e

package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

func TestIsolationStopsUnitsAndSparesTheNode(t *testing.T) {
	t.Parallel()
	c := bareWithTimeToStop(t).found("")
	c.put(store.FenceOptionsFile, "on-isolation: stop\n")
	node := c.serve(false)
	c.everywhere("printf '[Service]\\nExecStart=sleep inf\\n' >/etc/systemd/system/app.service")
	c.run(node, "systemctl start app; ha-manager add unit:app.service")
	c.eventually("app is managed", func() bool { return c.status().IsProtected("unit:app.service") })
	c.run(node, "ha-manager remove unit:app.service")
	c.outlast() // the LRM has read the setting, and has seen the removal
	c.recovers(node, networkCut)
	require.Equal(t, "active\n", c.run(node, "systemctl show -P ActiveState app"), "it has left HA")
	require.True(t, c.logged(node, "could not refresh its lock, has stopped unit:"+web))
	require.Contains(t, c.run(node, "ha-manager status || true"), "isolated "+node)
	require.NoError(t, c.Mend(node))
	c.returns(node)
	require.True(t, c.logged(node, node+" is back in the cluster"))
	require.Zero(t, c.Node(node).WatchdogFired())
}
