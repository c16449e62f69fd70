package resetlog

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/released"
	"pveha/watchdogmux/expiry"
)

func TestReleasedRecords(t *testing.T) {
	released.Files(t, "resets/*", func(t *testing.T, stored []byte) {
		var r record
		require.NoError(t, json.Unmarshal(stored, &r))
		released.Again(t, stored, r)
	})
	released.Dirs(t, "resets", func(t *testing.T, dir string) {
		causes := []string{"link 'eno1' down", "file system lost", "quorum lost at 2026-11-22 03:12:04", "lock 'ha_agent_node2_lock' lost", "Broken pipe"}
		if _, err := os.Stat(filepath.Join(dir, "drill-fence.json")); err == nil {
			causes = append(causes, "drill of 2026-11-22 03:12:00", "read ha/manager_status")
		}
		_, lines := start(t, dir, "the next boot", nil)
		for _, cause := range causes {
			require.True(t, lines.Has(cause), "%q is not in %q", cause, lines.Texts())
		}
	})
}

// The directory is the state directory, and has the files of /run in run.
func TestReleasedIncidents(t *testing.T) {
	released.Dirs(t, "incidents", func(t *testing.T, dir string) {
		for name, runDir := range map[string]string{"lrm-incidents.json": "", "run/pve-ha-lrm.incidents": filepath.Join(dir, "run")} {
			stored, err := os.ReadFile(filepath.Join(dir, name))
			require.NoError(t, err)
			all, err := Read(dir, runDir)
			require.NoError(t, err)
			released.Again(t, stored, all.LRM)
			require.Len(t, all.LRM.UnplannedSince(time.Time{}), 3)
			require.Len(t, all.NearMissesSince(time.Time{}), 1)
		}
	})
}

// The LRM of the release was still running when the directory was copied.
func TestReleasedIncidentsAreContinued(t *testing.T) {
	released.Dirs(t, "incidents", func(t *testing.T, dir string) {
		m := newMachine(t)
		m.dir = dir
		m.seconds.Add(2 * 60 * 60)
		m.reboot()
		require.Len(t, m.incidents().Boots, 4)
	})
}

func TestReleasedRecordOfADaemonThatExited(t *testing.T) {
	released.Dirs(t, "exited-lrm", func(t *testing.T, dir string) {
		stored, err := os.ReadFile(recordFile(dir, "lrm"))
		require.NoError(t, err)
		var r record
		require.NoError(t, json.Unmarshal(stored, &r))
		released.Again(t, stored, r)

		expire(t, dir, r.Boot, expiry.Died, "pve-ha-lrm")
		_, resets := report(dir, "lrm", "the next boot")
		require.Len(t, resets, 1)
		require.True(t, resets[0].Exited)
	})
}

func TestReleasedPowerOffExplainsABoot(t *testing.T) {
	released.Files(t, "go-fence-state-reported-off", func(t *testing.T, stored []byte) {
		boot := ha.UnplannedBoot{Cause: "cause unknown, no expiry of the watchdog is recorded", Ended: "00000001"}
		require.Contains(t, CauseOf("node2", boot, stored), "its fence device 'bmc' switched it off")
		require.Equal(t, boot.Cause, CauseOf("node3", boot, stored))
	})
}
