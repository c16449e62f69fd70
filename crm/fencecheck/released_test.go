package fencecheck

import (
	"io/fs"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
	"pveha/testbed/kit/released"
)

// releasedTime is that of the latest stored result.
const releasedTime = 1_800_000_720

func TestReleasedResultsAreWhole(t *testing.T) {
	released.Files(t, "fence-checks/ha/go-fence-checks-*", func(t *testing.T, stored []byte) {
		s := newSite(t, "ip=%s")
		s.files[store.FenceChecksFile("n1")] = stored
		read, err := readResults(t.Context(), s, "n1", releasedTime)
		require.NoError(t, err)
		released.Again(t, stored, read)
	})
}

// The directory has the files of /etc/pve. The device has reported the running n4 as off. For n5, it has refused the
// login of n1, and n3 lacks the agent.
func TestReleasedResultsStillApply(t *testing.T) {
	released.Dirs(t, "fence-checks", func(t *testing.T, dir string) {
		s := newSite(t, "ip=%s")
		s.now = time.Unix(releasedTime, 0)
		names, err := fs.Glob(os.DirFS(dir), "ha/*")
		require.NoError(t, err)
		for _, name := range names {
			s.files[name], err = fs.ReadFile(os.DirFS(dir), name)
			require.NoError(t, err)
		}
		state, err := ReadState(t.Context(), s)
		require.NoError(t, err)
		released.Again(t, s.files[store.FenceStateFile], state)
		require.Equal(t, Suspended, s.connection("n2").Condition)

		delete(s.files, store.FenceStateFile)
		require.Equal(t, Working, s.connection("n2").Condition)
		require.Equal(t, Failing, s.connection("n5").Condition)
		require.Equal(t, []string{"n1", "n3"}, s.connection("n5").FailingOn)
	})
}
