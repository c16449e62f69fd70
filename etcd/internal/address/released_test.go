package address_test

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/address"
	"pveha/testbed/kit/released"
)

func TestReleasedInterfaces(t *testing.T) {
	name := filepath.Base(address.DefaultInterfacesFile)
	released.Files(t, name, func(t *testing.T, stored []byte) {
		file := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(file, stored, 0o600))
		want := address.Interfaces{netip.MustParseAddr("192.0.2.10"): "eth0", netip.MustParseAddr("2001:db8::10"): "bond0.7"}
		require.Equal(t, want, address.ReadInterfaces(file))
	})
}
