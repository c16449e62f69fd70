package worker

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/testbed/kit/released"
)

// After an upgrade, the daemon finds the records of the release before.
func TestReleasedRecords(t *testing.T) {
	released.Dirs(t, "workers", func(t *testing.T, dir string) {
		stored := records(t, dir)
		for _, number := range stored {
			data, err := os.ReadFile(recordFile(dir, number))
			require.NoError(t, err)
			r, err := readRecord(recordFile(dir, number))
			require.NoError(t, err)
			again, err := json.Marshal(r)
			require.NoError(t, err)
			released.Whole(t, data, again)
		}

		p, log := open(t, dir)
		require.Len(t, p.ClaimAdopted(), len(stored))
		results := map[ha.SID]action.Outcome{}
		for _, f := range p.TakeFinished() {
			results[f.SID] = f.Result
		}
		require.Len(t, results, len(stored))
		require.Equal(t, action.Outcome{}, results["vm:100"])
		require.Equal(t, action.Outcome{Code: ha.ExitError}, results["ct:200"])
		require.Equal(t, ha.ExitNotRun, results["vm:101"].Code)
		require.Error(t, results["vm:101"].Err)
		if dead, since3 := results["vm:103"]; since3 {
			require.Equal(t, action.Outcome{Acted: true}, dead)
			require.ErrorIs(t, results["vm:104"].Err, ha.ErrNoAPI)
		}
		if unverified, since5 := results["unit:web.service"]; since5 {
			require.Equal(t, action.Outcome{Code: ha.ExitTryAgain, Acted: true, Remains: `writes may be pending on "/srv/www"`}, unverified)
		}
		require.Empty(t, log.all())
	})
}

// A worker that starts during an upgrade reads the command of the daemon before.
func TestReleasedEvacuation(t *testing.T) {
	released.Files(t, "worker-evacuation.json", func(t *testing.T, stored []byte) {
		r, err := parseRecord("1.json", stored)
		require.NoError(t, err)
		released.Again(t, stored, r)
		require.Equal(t, ha.LostStorage, r.Command.Evacuation)
		require.Equal(t, ha.Disk{Fault: "requests to its disk scsi0 hang", Since: 1798340360, Storage: "nas"}, r.Command.DiskFault)
	})
}

func TestReleasedOutcomes(t *testing.T) {
	for name, want := range map[string]action.Outcome{
		"worker-hindered.json":   action.Hindered(ha.WaitProcesses),
		"worker-task-error.json": {Acted: true, TaskError: "migration problems"},
		"worker-obstacle.json":   {Code: ha.ExitError, Acted: true, TaskError: "storage 'nas' is not online"},
	} {
		released.Files(t, name, func(t *testing.T, stored []byte) {
			r, err := parseRecord("1.json", stored)
			require.NoError(t, err)
			released.Again(t, stored, r)
			require.Equal(t, want, r.Result.outcome())
		})
	}
}

func TestReleasedStops(t *testing.T) {
	const uid = "JIKAILFEHPYWC5JF"
	for name, want := range map[string]action.Command{
		"worker-unforced.json": {SID: "vm:100", UID: uid, State: ha.RequestStop, Timeout: "180", Unforced: true},
		"worker-backup.json":   {SID: "vm:100", UID: uid, State: ha.RequestStop, AwaitsBackup: true},
	} {
		released.Files(t, name, func(t *testing.T, stored []byte) {
			r, err := parseRecord("1.json", stored)
			require.NoError(t, err)
			released.Again(t, stored, r)
			require.Equal(t, want, r.Command)
		})
	}
}
