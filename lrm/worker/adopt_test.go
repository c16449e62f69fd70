package worker

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/safety"
	"pveha/lrm/action"
	"pveha/testbed/kit/await"
)

// killedDaemon starts a job from another process and kills that without
// warning.
func killedDaemon(t *testing.T, dir string, j Job) {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command(self, "daemon", dir)
	data, err := json.Marshal(j)
	require.NoError(t, err)
	cmd.Stdin = strings.NewReader(string(data))
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	said, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, "<nil>\n", said)
	require.NoError(t, cmd.Process.Kill())
	require.Error(t, cmd.Wait())
}

func TestRunningWorkerIsAdopted(t *testing.T) {
	dir, gate := t.TempDir(), gate(t)
	j := job("vm:100", "u1", "wait "+gate)
	killedDaemon(t, dir, j)

	p, _ := open(t, dir)
	require.Equal(t, []action.Command{stored(j.Command)}, p.ClaimAdopted())
	require.Empty(t, p.ClaimAdopted(), "asked for once")
	require.Equal(t, 1, p.Running())
	require.ErrorIs(t, p.Start(job("vm:100", "u2", "succeed")), ErrBusy)
	require.Empty(t, p.TakeFinished())
	pass(t, gate)
	require.Equal(t, []action.Finished{{SID: "vm:100"}}, finished(t, p))
	require.NoError(t, p.Acknowledge())
	require.Empty(t, records(t, dir))
}

func TestAdoptedWorkerThatDies(t *testing.T) {
	dir := t.TempDir()
	killedDaemon(t, dir, job("vm:100", "u1", "wait "+gate(t)))
	p, log := open(t, dir)
	require.Len(t, p.ClaimAdopted(), 1)
	require.NoError(t, syscall.Kill(begun(t, dir, 1).PID, syscall.SIGKILL))
	got := finished(t, p)
	require.Len(t, got, 1)
	require.Equal(t, ha.ExitNotRun, got[0].Result.Code)
	require.EqualError(t, got[0].Result.Err, "worker for started of 'vm:100' ended without a result")
	require.Equal(t, []string{"worker for started of 'vm:100' ended without a result"}, log.all())
}

func TestResultOutlivesTheDaemon(t *testing.T) {
	for name, c := range map[string]struct {
		play string
		want action.Outcome
	}{
		"of success": {"succeed", action.Outcome{}},
		"of failure": {"code", action.Outcome{Code: ha.ExitError}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			j := job("vm:100", "u1", c.play)
			killedDaemon(t, dir, j)
			lock := waitForLock(t, dir, "vm:100")
			require.NoError(t, lock.Close())

			// Told, but not written anywhere when this daemon dies, too.
			for range 2 {
				p, err := Open(config(dir, nil))
				require.NoError(t, err)
				require.Equal(t, []action.Command{stored(j.Command)}, p.ClaimAdopted())
				require.Equal(t, []action.Finished{{SID: "vm:100", Result: c.want}}, finished(t, p))
				require.NoError(t, p.Close())
			}
			p, _ := open(t, dir)
			require.Len(t, p.ClaimAdopted(), 1)
			finished(t, p)
			require.NoError(t, p.Acknowledge())
			again, _ := open(t, dir)
			require.Empty(t, again.ClaimAdopted())
		})
	}
}

// waitForLock waits until no child acts on a guest.
func waitForLock(t *testing.T, dir string, sid ha.SID) (lock *os.File) {
	t.Helper()
	await.True(t, "the child has ended", func() bool {
		var err error
		if lock, err = lockGuest(dir, sid); err != nil {
			require.ErrorIs(t, err, ErrBusy)
		}
		return err == nil
	})
	return lock
}

func TestAdopt(t *testing.T) {
	// A daemon that does not ask what was left finds out when it starts the same.
	t.Run("same command is not run again", func(t *testing.T) {
		dir, gate := t.TempDir(), gate(t)
		j := job("vm:100", "u1", "wait "+gate)
		killedDaemon(t, dir, j)
		p, _ := open(t, dir)
		require.NoError(t, p.Start(j))
		require.Equal(t, []int{1}, records(t, dir), "no second child")
		require.ErrorIs(t, p.Start(j), ErrBusy)
		pass(t, gate)
		require.Equal(t, []action.Finished{{SID: "vm:100"}}, finished(t, p))
	})

	// Whatever lies in the directory, the LRM starts and names it.
	t.Run("what is no record stops nobody", func(t *testing.T) {
		dir := t.TempDir()
		p, _ := open(t, dir)
		require.NoError(t, p.Close())
		for number, put := range map[int]func(name string) error{
			1: func(name string) error { return syscall.Mkfifo(name, 0o600) },
			2: func(name string) error { return os.Symlink("/dev/zero", name) },
			3: func(name string) error { return os.MkdirAll(name+"/full", 0o700) },
		} {
			require.NoError(t, put(recordFile(dir, number)))
			require.NoError(t, put(sibling(recordFile(dir, number+3), pendingExt)))
		}
		require.NoError(t, syscall.Mkfifo(sibling(recordFile(dir, 4), crashExt), 0o600))
		require.NoError(t, syscall.Mkfifo(LockFile(dir, "vm:100"), 0o600))
		r := record{Job: job("vm:101", "died", ""), PID: os.Getpid(), Start: 1}
		require.NoError(t, r.write(recordFile(dir, 9)))
		require.NoError(t, os.MkdirAll(LockFile(dir, "vm:101")+"/full", 0o700))

		p, log := open(t, dir)
		said := strings.Join(log.all(), "\n")
		for _, name := range []string{"1.json", "2.json", "3.json"} {
			require.Contains(t, said, name)
		}
		require.Len(t, p.ClaimAdopted(), 1)
		require.Error(t, finished(t, p)[0].Result.Err, "nobody knows what became of it")
		require.NoError(t, p.Start(job("vm:100", "next", "succeed")))
		require.Equal(t, []action.Finished{{SID: "vm:100"}}, finished(t, p))
	})
}

func TestResultThatNobodyWantsIsDropped(t *testing.T) {
	dir := t.TempDir()
	killedDaemon(t, dir, job("vm:100", "u1", "code"))
	require.NoError(t, waitForLock(t, dir, "vm:100").Close())
	p, _ := open(t, dir)
	require.Empty(t, p.TakeFinished(), "nobody asked for it")
	require.NoError(t, p.Start(job("vm:100", "u2", "succeed")))
	require.Equal(t, []int{2}, records(t, dir))
	require.Equal(t, []action.Finished{{SID: "vm:100"}}, finished(t, p), "and it is the new one's result")
}

func TestDirectoryOfManyShapes(t *testing.T) {
	dir := t.TempDir()
	p, _ := open(t, dir)
	require.NoError(t, p.Close())
	put := func(number int, r record) { require.NoError(t, r.write(recordFile(dir, number))) }
	done := &result{Code: ha.ExitSuccess}
	put(3, record{Job: job("vm:100", "old", ""), PID: 1, Result: done})
	put(12, record{Job: job("vm:100", "new", ""), PID: 1, Result: &result{Code: ha.ExitError}})
	put(4, record{Job: job("vm:101", "never begun", "")})
	put(5, record{Job: job("vm:102", "died", ""), PID: os.Getpid(), Start: 1})
	require.NoError(t, os.WriteFile(recordFile(dir, 6), []byte("{"), 0o600))
	require.NoError(t, os.WriteFile(recordFile(dir, 7), []byte("{}"), 0o600))
	require.NoError(t, os.WriteFile(recordsDir(dir)+"/note.txt", nil, 0o600))

	p, log := open(t, dir)
	adopted := p.ClaimAdopted()
	require.Equal(t, []string{"died", "new"}, []string{adopted[0].UID, adopted[1].UID})
	require.Len(t, adopted, 2)
	require.ElementsMatch(t, []int{5, 12}, records(t, dir))
	got := finished(t, p)
	require.Len(t, got, 2)
	require.Error(t, got[0].Result.Err, "its process is another by now")
	require.Equal(t, action.Outcome{Code: ha.ExitError}, got[1].Result)
	require.Len(t, log.all(), 3)
	require.NoError(t, p.Start(job("vm:103", "next", "succeed")))
	require.Equal(t, "next", begun(t, dir, 13).Command.UID)
	finished(t, p)
}

func TestCloseLeavesNothingAndChildrenGoOn(t *testing.T) {
	dir, one, two := t.TempDir(), gate(t), gate(t)
	killedDaemon(t, dir, job("vm:100", "u1", "wait "+one))
	before := runtime.NumGoroutine()
	p, err := Open(config(dir, nil))
	require.NoError(t, err)
	require.NoError(t, p.Start(job("vm:101", "u2", "wait "+two)))
	first, second := begun(t, dir, 1), begun(t, dir, 2)
	require.NoError(t, p.Close())
	require.NoError(t, p.Close(), "twice")
	require.Error(t, p.Start(job("vm:102", "u3", "succeed")))
	await.True(t, "no goroutine is left", func() bool { return runtime.NumGoroutine() <= before })
	require.NoError(t, syscall.Kill(first.PID, 0))
	require.NoError(t, syscall.Kill(second.PID, 0))

	p, _ = open(t, dir)
	require.Len(t, p.ClaimAdopted(), 2)
	pass(t, one)
	pass(t, two)
	n := 0
	for n < 2 {
		n += len(finished(t, p))
	}
}

// stored returns a command as it is read from its record.
func stored(cmd action.Command) action.Command {
	cmd.Permit = safety.StartPermit{}
	return cmd
}
