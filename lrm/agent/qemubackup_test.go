//go:build vm

package agent

import (
	"fmt"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/await"
)

// inBackup returns a node whose VM a backup job has locked. The job is in its hook script. finish lets it go on, and
// waits for its end. id is that in its title.
func inBackup(t *testing.T, id string) (l *lonely, finish func() error) {
	l = &lonely{bed: newBed(t)}
	l.boot()
	l.files.Set(vmConfig, "lock: backup\n"+plainConfig)

	job := exec.Command("perl", append([]string{"testdata/backup-job", id, l.paths.Run, "unshare"}, l.commandLine(l.paths.Run)...)...)
	job.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	in, err := job.StdinPipe()
	require.NoError(t, err)
	out, err := job.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, job.Start())
	t.Cleanup(func() { _ = syscall.Kill(-job.Process.Pid, syscall.SIGKILL) }) // with the QEMU that it has started
	var hook int
	_, err = fmt.Fscanln(out, &hook)
	require.NoError(t, err)
	l.show(job.Process.Pid)
	l.show(hook)
	return l, func() error {
		require.NoError(t, in.Close())
		return job.Wait()
	}
}

func TestQemuBackupStartsNothing(t *testing.T) {
	for name, id := range map[string]string{"several guests": "", "one guest": "100"} {
		t.Run(name, func(t *testing.T) {
			l, finish := inBackup(t, id)
			require.True(t, l.stop())
			alive, _ := l.watcher.Alive(theVM)
			require.False(t, alive, "the LRM would open its watchdog again")

			result := finish()
			require.NoFileExists(t, l.paths.vmFile(theVM, "pid"), "the job has started QEMU on the isolated node")
			require.EqualError(t, result, "signal: killed")
			require.Equal(t, *l.closedAt, l.counters())

			_, err := l.start(l.otherRun) // the recovery
			require.NoError(t, err)
			require.Equal(t, l.closedAt.Boots+1, l.progress().Boots)
		})
	}
}

// This is why it is not enough to stop the VM.
func TestQemuIsStartedByABackupThatSurvives(t *testing.T) {
	l, finish := inBackup(t, "")
	require.NoError(t, l.watcher.Quit(theVM))
	await.True(t, "the end of QEMU", func() bool { alive, known := l.watcher.Alive(theVM); return known && !alive })
	stopped := l.counters()

	require.NoError(t, finish())
	require.Equal(t, stopped.Boots+1, l.progress().Boots)
	await.True(t, "it counts as running in spite of its lock", isAlive(l.watcher, theVM))
}
