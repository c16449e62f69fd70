package linkwatch

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

// The file is below /run, so it outlasts an upgrade. Two bridges have no port when today's LRM starts, and the
// administrator has removed that of vmbr0 from the network configuration.
func TestReleasedUplinkIsMissed(t *testing.T) {
	released.Files(t, "uplinks.json", func(t *testing.T, stored []byte) {
		const portOfVmbr0, portOfAware = 3, 10
		dir := t.TempDir()
		config := MonitorConfig{Bridges: true, Uplinks: filepath.Join(dir, "uplinks.json"), Interfaces: filepath.Join(dir, "interfaces")}
		require.NoError(t, os.WriteFile(config.Uplinks, stored, 0o600))
		require.NoError(t, os.WriteFile(config.Interfaces, []byte("iface vmbr0\n\tbridge-ports none\n"), 0o600))
		released.Again(t, stored, (&uplinkFile{path: config.Uplinks}).load())

		n := &changingNode{devices: proxmoxNode()}
		n.Monitor = NewMonitor(config)
		n.change(portOfVmbr0, detach)
		n.change(portOfAware, detach)
		found := n.after(time.Second)
		require.Equal(t, "aware has lost its uplink port", found["aware"])
		require.NotContains(t, found, "vmbr0")
	})
}
