package proxmox

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
)

const backupProgress = "INFO: including mount point rootfs ('/') in backup"

// recordedTasks returns the tasks of the busy node without their IDs.
func recordedTasks(t *testing.T, changes ...string) []drain.NodeTask {
	t.Helper()
	tasks := parseReport(t, recorded(t, "busy", changes...)).tasks()
	for i := range tasks {
		tasks[i].ID = ""
	}
	return tasks
}

func TestTasks(t *testing.T) {
	require.Equal(t, []drain.NodeTask{
		{What: "the start at boot"},
		{What: "the start", VMID: "151", Kind: drain.StartTask},
		{What: "the start", VMID: "150", Kind: drain.StartTask},
		{What: "the suspension", VMID: "150", Kind: drain.PauseTask},
		{What: "the task 'qmresume'", VMID: "150"},
		{What: "a migration", VMID: "150", Kind: drain.MigrateTask, Error: "migration problems"},
		{What: "a backup", VMID: "151", Running: true, Progress: backupProgress},
		{What: "a replication", VMID: "150", Running: true},
	}, recordedTasks(t))
}

func TestTaskThatIsListedAsActive(t *testing.T) {
	const process = "743 3964953"
	for name, test := range map[string]struct {
		changes []string
		want    drain.NodeTask
	}{
		"has succeeded":      {[]string{process, "", backupProgress, "TASK OK"}, drain.NodeTask{VMID: "151"}},
		"has warned":         {[]string{process, "", backupProgress, "TASK WARNINGS: 1"}, drain.NodeTask{VMID: "151"}},
		"has failed":         {[]string{process, "", backupProgress, "TASK ERROR: job errors"}, drain.NodeTask{VMID: "151", Error: "job errors"}},
		"has lost its PID":   {[]string{process, "743 3999999"}, drain.NodeTask{VMID: "151", Error: "it has ended without a status"}},
		"has several guests": {[]string{":vzdump:151:", ":vzdump::"}, drain.NodeTask{Running: true, Progress: backupProgress}},
	} {
		t.Run(name, func(t *testing.T) {
			test.want.What = "a backup"
			require.Contains(t, recordedTasks(t, test.changes...), test.want)
		})
	}
}

// The IDs follow the source of qemu-server 9.2.6 and pve-container 6.1.
func TestTaskThatLocksASecondGuestMayConcernAny(t *testing.T) {
	for id, want := range map[string]drain.NodeTask{
		":qmclone:151:":                 {What: "a clone of 151"},
		":vzclone:151:":                 {What: "a clone of 151"},
		":qmmove:150-scsi0>152-scsi1:":  {What: "the move of a disk"},
		":move_volume:151-mp0>153-mp1:": {What: "the move of a disk"},
		":qmmove:150:":                  {What: "the move of a disk", VMID: "150"},
		":qmrestore:152:":               {What: "the task 'qmrestore'", VMID: "152"},
	} {
		want.Running, want.Progress = true, backupProgress
		require.Contains(t, recordedTasks(t, ":vzdump:151:", id), want, id)
	}
}

func TestConsolesAndDeadReplicationsAreNotAwaited(t *testing.T) {
	for _, task := range recordedTasks(t, ":vzdump:", ":vncproxy:", "693 3963985", "") {
		require.False(t, task.Running, task.What)
	}
}

func TestCauseOfAFailedMigration(t *testing.T) {
	require.Equal(t, "[n2] bridge 'vmbr1' does not exist", firstError(recorded(t, "missing-bridge")))
	require.Equal(t, "startup for container '151' failed", firstError(recorded(t, "failed-start")))

	// These variants follow the source of qemu-server.
	const cause = "[n2] bridge 'vmbr1' does not exist"
	require.Equal(t, "[n2] kvm: no memory", firstError(recorded(t, "missing-bridge",
		cause, "[n2] kvm: no memory\n2027-01-02 18:03:37 [n2] start failed: QEMU exited with code 1")))
	require.Equal(t, "migration status error: failed", firstError(recorded(t, "missing-bridge",
		cause, "migration status error: failed", "remote command failed with exit code 255", "aborting")))
}
