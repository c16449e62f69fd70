package barrier_test

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node/barrier"
	"pveha/testbed/kit/released"
)

// readTree returns the files below a directory by their relative names.
func readTree(t *testing.T, dir string) map[string][]byte {
	files := map[string][]byte{}
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		files[name], err = os.ReadFile(filepath.Join(dir, name))
		return err
	}))
	return files
}

// bootReleased boots the first node of a pair alone, with the /etc/pve and the local disk that a release has left.
func bootReleased(t *testing.T, dir, quorum string) *node {
	const absence = 20
	c, n := newCluster(t, 2, quorum)
	n[0].files = readTree(t, filepath.Join(dir, "pve"))
	n[0].disk = readTree(t, filepath.Join(dir, "disk"))
	last, err := n[0].ReadLRMStatus("n1")
	require.NoError(t, err)
	c.now = last.Timestamp
	c.words = 100 // the stored requests have lower ones
	c.bootAlone(n[0], absence)
	return n[0]
}

func TestReleasedSurvivorContinuesAtOnce(t *testing.T) {
	released.Dirs(t, "survivor", func(t *testing.T, dir string) {
		require.Zero(t, bootReleased(t, dir, qdevice).secondsUntilStart())
	})
}

func TestReleasedConfirmationStillStands(t *testing.T) {
	released.Dirs(t, "standing-confirmation", func(t *testing.T, dir string) {
		n := bootReleased(t, dir, twoNode)
		require.EqualValues(t, barrier.SelfFenceTimeout+1, n.secondsUntilStart())
		given, stands := n.StandingConfirmation("n2")
		require.True(t, stands)
		require.Equal(t, "root@n1", given.By)
	})
}

// In the stored reports, that of n2 is void, and n3 runs two guests without a watchdog. The value of n3 in the status
// store also lists a guest that its LRM could not write into its status.
var releasedClaims = []ha.Claim{{SID: "vm:100", Node: "n3", Unprotected: true}, {SID: "vm:101", Node: "n3", Unprotected: true}}

func TestReleasedReportsOnTheDisk(t *testing.T) {
	released.Files(t, "guest-reports/*.json", func(t *testing.T, stored []byte) {
		c, n := newCluster(t, 3, plain)
		c.form(n[0], n[1])
		n[0].disk[filepath.Base(t.Name())] = stored
		n[0].EnsureCurrent()
		require.Equal(t, releasedClaims, n[0].claims())
		released.Whole(t, stored, n[0].disk["guest-reports-lrm.json"])
		released.Whole(t, stored, n[0].values["n1"]["ha-go-reports-lrm"])
	})
}

func TestReleasedReportsInTheStatusStore(t *testing.T) {
	released.Files(t, "guest-reports/ha-go-reports-lrm", func(t *testing.T, stored []byte) {
		_, n := newCluster(t, 3, plain)
		require.NoError(t, n[2].SetValue("ha-go-reports-lrm", stored))
		n[0].EnsureCurrent()
		require.Len(t, n[0].claims(), len(releasedClaims)+1)
		require.Subset(t, n[0].claims(), releasedClaims)
		require.Contains(t, n[0].claims(), ha.Claim{SID: "vm:102", Node: "n3"})
	})
}

// coldStartReleased boots two of three nodes with the files that a release has left. Both had seen that n3 is down.
func coldStartReleased(t *testing.T, dir string) []*node {
	c, n := newCluster(t, 3, plain)
	n[2].idle = true
	for _, member := range n[:2] {
		member.files = readTree(t, filepath.Join(dir, "pve"))
		member.disk = readTree(t, filepath.Join(dir, member.name))
		member.boots = 1 // that of the stored files
	}
	last, err := n[0].ReadLRMStatus("n1")
	require.NoError(t, err)
	c.now = last.Timestamp + 5
	c.words = 100 // the stored requests have lower ones
	c.powerCut()
	c.form(n[0], n[1])
	return n
}

func TestReleasedContactsShortenAColdStart(t *testing.T) {
	released.Dirs(t, "absent-node", func(t *testing.T, dir string) {
		n := coldStartReleased(t, dir)
		require.LessOrEqual(t, n[0].secondsUntilStart(), atOnce)

		require.NoError(t, os.Remove(filepath.Join(dir, "n1", "contacts.json")))
		n = coldStartReleased(t, dir)
		require.Equal(t, fullWait, n[0].secondsUntilStart(), "without the record")
	})
}

// In an upgrade, the LRM of the release stops, and today's LRM continues its record in the same boot.
func TestReleasedContactsOutlastARestart(t *testing.T) {
	released.Files(t, "contacts-stopped.json", func(t *testing.T, stored []byte) {
		var saved struct {
			Version int64    `json:"version"`
			Stopped ha.Epoch `json:"stopped"`
		}
		require.NoError(t, json.Unmarshal(stored, &saved))
		c, n := newCluster(t, 3, plain)
		c.form(n[0], n[1])
		c.now = saved.Stopped
		n[0].boots = 2
		n[0].version = saved.Version
		n[0].disk["contacts.json"] = stored
		n[0].restart()
		n[0].WatchMembers()
		require.NotContains(t, string(n[0].disk["contacts.json"]), "stopped")
		n[0].StopWatching()
		released.Whole(t, stored, n[0].disk["contacts.json"])
	})
}
