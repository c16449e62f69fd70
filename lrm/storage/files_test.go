package storage

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/internal/storagecfg"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
)

func TestFilesOfGuestsOnOtherNodes(t *testing.T) {
	dir := t.TempDir()
	n := newTestNode(t, "dir: a\n\tpath "+dir+"\n\tcontent-dirs snippets=scripts", "")
	files, isFake := n.cfg.Files.(*fake.Files)
	require.True(t, isFake)
	configure := func(text string) {
		files.Text["nodes/node2/qemu-server/100.conf"] = text
		n.version++
	}
	expect := func(want map[string]ha.Condition) {
		await.True(t, "the check", func() bool {
			n.tick()
			return maps.Equal(want, n.Conditions().Files)
		})
	}
	create := func(name string) {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	const image, script = "a:iso/$(x) -e.iso", "a:snippets/hook.pl"
	missing := ha.Condition{Fault: "it does not exist"}

	configure("ide2: " + image + ",media=cdrom\nide3: iso:iso/shared.iso,media=cdrom\nhookscript: " + script + "\nserial0: /dev/null\nserial1: socket\n")
	expect(map[string]ha.Condition{image: missing, script: missing, "/dev/null": {}})
	create("template/iso/$(x) -e.iso")
	create("scripts/hook.pl")
	expect(map[string]ha.Condition{image: {}, script: {}, "/dev/null": {}})

	configure("ide2: none,media=cdrom\n")
	expect(nil)
	require.Nil(t, n.files.probe, "no process is started for guests that need no file")
}

func TestFilesOfAContainer(t *testing.T) {
	config := "rootfs: a:subvol-100-disk-0\nmp0: /srv/media,mp=/media\nmp1: a:subvol-100-disk-1,mp=/data\ndev0: /dev/dri/renderD128,gid=104\n" +
		"lxc.mount.entry: /dev/kfd dev/kfd none bind\nlxc.mount.entry: /dev/fb0 dev/fb0 none bind,optional\nlxc.mount.entry: tmpfs tmp tmpfs\n" +
		"unused0: /srv/unused\n\n[before]\nmp0: /srv/old,mp=/media\n"
	require.Equal(t, []string{"/dev/dri/renderD128", "/dev/kfd", "/srv/media"}, storagecfg.NodeFiles("ct", config))
}
