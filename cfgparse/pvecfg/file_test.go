package pvecfg_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/pvecfg"
)

func storages(text string) map[string]pvecfg.Section {
	return pvecfg.Parse(pvecfg.StorageFile, text).Effective()
}

func TestEffectiveJoinsSections(t *testing.T) {
	all := storages("lvmthin: a\n\tvgname one\nlvm: b\n\tvgname two\n\tshared 1\n\tnodes node2\n")
	require.NotContains(t, all, "b")
	require.Equal(t, "one", all["a"].Get("vgname"))
	require.False(t, all["a"].EnabledOn("node1"))
	require.True(t, all["a"].EnabledOn("node2"))
	require.False(t, all["a"].Shared())
	require.False(t, all["b"].EnabledOn("node2"))
}

func TestEffectiveIgnoresPosition(t *testing.T) {
	const nas = "nfs: nas\n\tserver 192.0.2.9\n"
	require.Equal(t, storages(nas)["nas"], storages("dir: new\n\n" + nas)["nas"])
}

func TestUsesKernelRBD(t *testing.T) {
	for setting, want := range map[string]bool{"krbd": true, "krbd 1": true, "krbd 0": false, "krbd yes": false, "pool a": false} {
		s := storages("rbd: a\n\t" + setting)["a"]
		require.Equal(t, want, s.UsesKernelRBD("vm", "scsi0"), setting)
		require.True(t, s.UsesKernelRBD("vm", "tpmstate0"))
		require.True(t, s.UsesKernelRBD("ct", "rootfs"))
	}
}
