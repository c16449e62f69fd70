package storage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/fake"
)

func TestNextCheckSeesADiskThatWasMoved(t *testing.T) {
	n := newTestNode(t, "rbd: a\n\nrbd: b", "done active")
	n.tick()
	require.Contains(t, n.probes, "a")
	files, isFake := n.cfg.Files.(*fake.Files)
	require.True(t, isFake)
	files.Set("nodes/node2/qemu-server/100.conf", "scsi0: b:vm-100-disk-0\n")
	n.tick()
	require.Contains(t, n.probes, "a", "a configuration is read only if its version has changed")
	n.version++
	n.tick()
	require.NotContains(t, n.probes, "a")
	require.Contains(t, n.probes, "b")
}
