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
	"pveha/node/barrier/seal"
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
	c.now = ha.Instant(last.Timestamp)
	c.words = 100 // the stored requests have lower ones
	c.bootAlone(n[0], absence)
	return n[0]
}

// No seal shows how the last boot ended, so the wait is timed.
func TestReleasedSurvivorNeedsNoAdministrator(t *testing.T) {
	released.Dirs(t, "survivor", func(t *testing.T, dir string) {
		require.Equal(t, fullWait+1, bootReleased(t, dir, qdevice).secondsUntilStart())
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
		member.ring = 2  // that of a stored seal
	}
	last, err := n[0].ReadLRMStatus("n1")
	require.NoError(t, err)
	c.now = ha.Instant(last.Timestamp + 5)
	c.words = 100 // the stored requests have lower ones
	c.coldStart()
	return n
}

// The record of 0.20 may have missed a contact.
func TestReleasedContactsAreNoEvidence(t *testing.T) {
	released.Dirs(t, "absent-node", func(t *testing.T, dir string) {
		n := coldStartReleased(t, dir)
		require.Equal(t, fullWait, n[0].secondsUntilStart())
		require.Empty(t, n[0].log)
	})
}

// In an upgrade, the LRM of the release stops, and today's LRM finds its record. After a downgrade, the release must
// not find it again.
func TestReleasedContactsAreRemoved(t *testing.T) {
	released.Files(t, "contacts-stopped.json", func(t *testing.T, stored []byte) {
		c, n := newCluster(t, 3, plain)
		c.form(n[0], n[1])
		n[0].disk[seal.File] = stored
		c.run(atOnce)
		require.Empty(t, n[0].log)
		require.NotContains(t, n[0].disk, seal.File)
		require.False(t, n[0].IsDown("n3"))
	})
}

// Both nodes were shut down cleanly.
func TestReleasedSealSparesTheWait(t *testing.T) {
	released.Dirs(t, "sealed-contacts", func(t *testing.T, dir string) {
		n := coldStartReleased(t, dir)
		require.LessOrEqual(t, n[0].secondsUntilStart(), atOnce)
		require.True(t, n[0].IsDown("n3"))
		require.Empty(t, n[0].log)
	})
}

// In an upgrade, the LRM of the release stops, and today's LRM continues its record.
func TestReleasedContactsAreTakenOver(t *testing.T) {
	released.Files(t, "contacts-handed-over.json", func(t *testing.T, stored []byte) {
		var handover seal.Handover
		require.NoError(t, json.Unmarshal(stored, &handover))
		released.Whole(t, stored, handover.Encode())

		c, n := newCluster(t, 3, plain)
		c.now = handover.Stopped + 1
		c.form(n[0], n[1])
		n[2].idle = true
		n[0].disk[seal.File] = stored
		c.run(atOnce)
		require.Empty(t, n[0].log)
		require.True(t, n[0].IsDown("n3"))
	})
}

// n2 has continued without n1 for too short a time to rule out that n1 has a record too.
func TestReleasedContestedRecordKeepsTheWatchdogOpen(t *testing.T) {
	released.Dirs(t, "contested", func(t *testing.T, dir string) {
		c, nodes := newCluster(t, 2, qdevice)
		n := nodes[1]
		n.files = readTree(t, filepath.Join(dir, "pve"))
		n.disk = readTree(t, filepath.Join(dir, "disk"))
		last, err := n.ReadLRMStatus("n2")
		require.NoError(t, err)
		c.now = ha.Instant(last.Timestamp + 5)
		c.words = 100 // the stored requests have lower ones
		c.form(n)
		require.Less(t, n.secondsUntilStart(), forever)
		c.run(longAgo)
		require.False(t, n.EnsureReplicated("n2"))

		n.confirmOff(nodes[0])
		c.run(1)
		require.True(t, n.EnsureReplicated("n2"))
	})
}

// n1 has booted alone, and has waited for 100 seconds when its LRM is upgraded.
func TestReleasedWaitIsContinued(t *testing.T) {
	released.Dirs(t, "waiting-survivor", func(t *testing.T, dir string) {
		const waited = 100
		c, nodes := newCluster(t, 2, qdevice)
		n := nodes[0]
		c.form(n)
		n.files = readTree(t, filepath.Join(dir, "pve"))
		n.disk = readTree(t, filepath.Join(dir, "disk"))
		c.words = 100 // the stored requests have lower ones
		// These are as they were when the files were copied.
		c.now = 1353
		n.boots = 3
		n.version = 4
		n.restart()
		require.EqualValues(t, barrier.SelfFenceTimeout+1-waited, n.secondsUntilStart())
	})
}
