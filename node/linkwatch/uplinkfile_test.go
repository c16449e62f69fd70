package linkwatch

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestLostUplinkAfterARestart(t *testing.T) {
	const bond0 = 3
	var logged []string
	start := func(config MonitorConfig, n *changingNode) faults {
		config.Bridges = true
		config.Log = func(e ha.Entry) { logged = append(logged, e.Text) }
		n.Monitor = NewMonitor(config)
		return n.after(time.Second)
	}
	loseUplink := func(config MonitorConfig) *changingNode {
		logged = nil
		n := &changingNode{devices: proxmoxNode()}
		require.Empty(t, start(config, n))
		n.change(bond0, detach)
		require.Contains(t, n.after(time.Second), "vmbr0")
		return n
	}

	t.Run("is still reported", func(t *testing.T) {
		config := MonitorConfig{Uplinks: filepath.Join(t.TempDir(), "uplinks")}
		n := loseUplink(config)
		for range 2 {
			found := start(config, n)
			require.Equal(t, "vmbr0 has lost its uplink port", found["vmbr0"])
			require.NotContains(t, found, "nat", "it has never had one")
		}
		require.Empty(t, logged)
	})

	t.Run("is no fault if the port was removed on purpose meanwhile", func(t *testing.T) {
		dir := t.TempDir()
		config := MonitorConfig{Uplinks: filepath.Join(dir, "uplinks"), Interfaces: filepath.Join(dir, "interfaces")}
		require.NoError(t, os.WriteFile(config.Interfaces, []byte("iface vmbr0\n\tbridge-ports bond0\n"), 0o600))
		n := loseUplink(config)
		require.NoError(t, os.WriteFile(config.Interfaces, []byte("iface vmbr0\n\tbridge-ports none\n"), 0o600))
		require.NotContains(t, start(config, n), "vmbr0")
	})

	t.Run("is unknown if the file is damaged", func(t *testing.T) {
		config := MonitorConfig{Uplinks: filepath.Join(t.TempDir(), "uplinks")}
		n := loseUplink(config)
		require.NoError(t, os.WriteFile(config.Uplinks, []byte(`{"vmbr0":{},"nat":1}`), 0o600))
		require.Empty(t, start(config, n))
		require.Len(t, logged, 1)
	})

	t.Run("failed save is logged once", func(t *testing.T) {
		config := MonitorConfig{Uplinks: filepath.Join(t.TempDir(), "uplinks")}
		require.NoError(t, os.Mkdir(config.Uplinks+".tmp", 0o700))
		loseUplink(config)
		require.Len(t, logged, 1)
		require.Contains(t, logged[0], "unable to save")
	})
}
