package process

import (
	"fmt"
	"os/exec"
	"runtime"

	"pveha/internal/supervise"
)

// maxSpareThreads covers the calls that can hang in pmxcfs at once, and as many again for storages and child processes.
const maxSpareThreads = 32

// threadTrialVariable makes a process exit after it has created maxSpareThreads.
const threadTrialVariable = "PVE_HA_TRY_THREADS"

// reserveThreads creates idle threads. Each system call that blocks needs one, and the Go runtime aborts if the
// kernel refuses it another. It never ends a thread that it has.
//
// A child process tries it first, so that a daemon can still start on a host that is close to its task limit.
func reserveThreads(count int) error {
	trial := exec.Command(self)
	trial.Env = []string{threadTrialVariable + "=1", "GOMAXPROCS=1"}
	if err := trial.Run(); err != nil {
		return fmt.Errorf("cannot reserve threads, the host may be at its task limit: %w", err)
	}
	createThreads(count)
	return nil
}

func createThreads(count int) {
	var holders supervise.Group
	held := make(chan struct{})
	release := make(chan struct{})
	for range count {
		holders.Go(supervise.Store, func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			held <- struct{}{}
			<-release
		})
		<-held
	}
	close(release)
	holders.Wait()
}
