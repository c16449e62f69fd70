package pve_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/lrm/pve"
)

// add makes an interface as sysfs has it: a link to a directory with the file uevent.
func add(t *testing.T, dir, name, kind string) {
	t.Helper()
	device := filepath.Join(dir, "..", "devices", name)
	require.NoError(t, os.MkdirAll(device, 0o755))
	require.NoError(t, os.MkdirAll(dir, 0o755))
	require.NoError(t, os.Symlink(device, filepath.Join(dir, name)))
	event := "INTERFACE=" + name + "\nIFINDEX=7\n"
	if kind == "hardware" {
		require.NoError(t, os.Symlink("../../../0000:00:03.0", filepath.Join(device, "device")))
	} else if kind != "" {
		event = "DEVTYPE=" + kind + "\n" + event
	}
	require.NoError(t, os.WriteFile(filepath.Join(device, "uevent"), []byte(event), 0o644))
}

func TestList(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "net")
	require.Nil(t, pve.ListBridges(dir), "not known")
	for name, kind := range map[string]string{
		"lo": "", "eno1": "hardware", "bond0": "bond", "bond0.5": "vlan",
		"tap100i0": "", "veth200i1": "", "fwbr100i0": "bridge", "fwln100i0": "", "fwln100o0": "", "fwpr100p0": "",
	} {
		add(t, dir, name, kind)
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "bonding_masters"), []byte("bond0\n"), 0o644))
	require.Equal(t, []string{}, pve.ListBridges(dir), "known to be none")

	for name, kind := range map[string]string{"vmbr0": "bridge", "vnet7": "bridge", "ovs0": "", "tapestry": "bridge"} {
		add(t, dir, name, kind)
	}
	require.Equal(t, []string{"ovs0", "tapestry", "vmbr0", "vnet7"}, pve.ListBridges(dir))

	for i := range pve.MaxBridges - 3 {
		add(t, dir, fmt.Sprint("v", i), "bridge")
	}
	require.Nil(t, pve.ListBridges(dir), "a part of them would make the others seem missing")
}
