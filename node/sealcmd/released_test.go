package sealcmd

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/node"
	"pveha/node/barrier/seal"
	"pveha/testbed/kit/released"
)

func TestReleasedRecordsAreWhole(t *testing.T) {
	released.Files(t, "seal/*/"+seal.File, func(t *testing.T, stored []byte) {
		var handover seal.Handover
		require.NoError(t, json.Unmarshal(stored, &handover))
		released.Whole(t, stored, handover.Encode())
	})
}

// The directory has corosync's ring ID, the state directory after a shutdown, and the same early in the next boot.
func TestReleasedSealIsOpened(t *testing.T) {
	released.Dirs(t, "seal", func(t *testing.T, dir string) {
		read := func(dir, name string) string {
			text, err := fs.ReadFile(os.DirFS(dir), name)
			require.NoError(t, err)
			return string(text)
		}
		n := &testNode{t: t, root: t.TempDir()}
		n.write(ringFile, read(dir, "ringid_1"))
		n.write(recordFile, read(dir, "closed/contacts.json"))
		require.Zero(t, n.at("boot2", 12).Unseal(nil), n.output.String())

		state := filepath.Join(n.root, node.DefaultStateDir)
		released.Whole(t, []byte(read(dir, "opened/contacts.json")), []byte(read(state, seal.File)))
		require.Equal(t, read(dir, "opened/clean-boot"), read(state, seal.CleanBootFile))
	})
}
