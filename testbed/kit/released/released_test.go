package released

import (
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"testing"

	"github.com/stretchr/testify/require"
)

// The other tests take whichever files match their patterns, and would not miss one.
func TestReleasedFilesAreUnchanged(t *testing.T) {
	const list = "files.txt"
	var today []string
	require.NoError(t, fs.WalkDir(data, "testdata", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || path.Base(name) == list {
			return err
		}
		content, err := data.ReadFile(name)
		today = append(today, fmt.Sprintf("%s %08x", name, crc32.ChecksumIEEE(content)))
		return err
	}))
	Offered(t, list, today)
}
