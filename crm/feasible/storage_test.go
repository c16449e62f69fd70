package feasible_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
)

func TestInactiveStorage(t *testing.T) {
	c := lab()
	c.files["nodes/node1/qemu-server/100.conf"] = "scsi0: ceph:vm-100-disk-0\nscsi1: tank:vm-100-disk-1\nscsi2: nosuch:vm-100-disk-2\n"
	inactive := func() []string { return feasible.New(c).Inactive("vm:100", "node1") }
	require.Empty(t, inactive())
	delete(c.rows, "pve-storage-9.0/node1/ceph")
	require.Equal(t, []string{"ceph"}, inactive())
	clear(c.rows) // as after a boot
	require.Equal(t, []string{"ceph", "tank"}, inactive())
}
