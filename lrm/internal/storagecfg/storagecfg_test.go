package storagecfg_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/lrm/internal/storagecfg"
	"pveha/testbed/kit/fake"
)

func TestImageFile(t *testing.T) {
	const disk = "101/vm-101-disk-0.qcow2"
	for _, c := range []struct{ section, name, want string }{
		{"nfs: a", disk, "/mnt/pve/a/images/" + disk},
		{"nfs: a", "100/base-100-disk-0.qcow2/" + disk, "/mnt/pve/a/images/" + disk},
		{"dir: a\n\tpath /srv\n\tcontent-dirs iso=cd,images=/vm/disks", disk, "/srv/vm/disks/" + disk},
		{"rbd: a", "vm-101-disk-0", ""},
	} {
		files := &fake.Files{Text: map[string]string{"storage.cfg": c.section, "nodes/n/qemu-server/101.conf": "scsi0: a:" + c.name + ",size=1G\n"}}
		storages, err := storagecfg.Definitions(t.Context(), files)
		require.NoError(t, err)
		volumes, err := storagecfg.Volumes(t.Context(), files, "vm:101", "n")
		require.NoError(t, err)
		require.Equal(t, c.want, storages["a"].ImageFile(volumes[0]), c)
	}
}
