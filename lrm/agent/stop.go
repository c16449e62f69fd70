package agent

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
)

var _ action.CleanStopper = (*Agent)(nil)

// defaultShutdown is the default timeout of a shutdown before the guest is stopped by
// force, in seconds. It is that of the Perl stack.
var defaultShutdown = strconv.Itoa(ha.DefaultStopTimeout)

// stopTries is the maximum number of stop attempts if a reboot interferes each time.
const stopTries = 3

// Shutdown shuts a guest down. A VM is stopped by force after timeout seconds, and any
// guest at once if timeout is "0". "" is 60 seconds. It waits until the task has ended,
// which does not prove that the guest is stopped.
func (a *Agent) Shutdown(sid ha.SID, timeout string) error {
	if timeout == "" {
		timeout = defaultShutdown
	}
	if timeout == "0" {
		return a.stop(sid, "stop")
	}
	return a.stop(sid, "shutdown", "timeout="+timeout)
}

// ShutdownCleanly implements [action.CleanStopper].
func (a *Agent) ShutdownCleanly(sid ha.SID, timeout string) error {
	return a.stop(sid, "shutdown", "timeout="+cmp.Or(timeout, defaultShutdown), "force=0")
}

// Halt stops a guest even if it is locked. A VM has the usual time to shut down. The API
// can only kill a locked container.
func (a *Agent) Halt(sid ha.SID) error {
	if sid.Type() == "vm" {
		return a.stop(sid, "shutdown", "timeout="+defaultShutdown, "skiplock=1")
	}
	return a.stop(sid, "stop", "skiplock=1")
}

// stop executes an action that stops a guest, and repeats it if it has collided with a reboot.
func (a *Agent) stop(sid ha.SID, name string, params ...string) error {
	if err := guest.CheckType(sid.Type()); err != nil {
		return err
	}
	for try := 1; ; try++ {
		life := a.cfg.Paths.life(sid)
		err := a.act(sid, name, params...)
		if errors.Is(err, ha.ErrNoResult) || try == stopTries || !a.metReboot(sid, life) {
			return err
		}
		a.log(ha.LevelInfo, sid, "service %s was rebooted or busy while it was told to stop, stopping it again", sid)
	}
}

// metReboot reports whether a guest still runs after a stop because it was being rebooted. life identifies the run
// that was to be stopped.
//
// A container that reboots from inside stops as requested and then starts again. `qm reboot` and `pct reboot` keep
// the configuration locked while the guest goes down, and a stop task waits only ten seconds for that lock. Errors
// are ignored, because the caller inspects the guest afterwards.
func (a *Agent) metReboot(sid ha.SID, life string) bool {
	busy := false
	for began := time.Now(); time.Since(began) < workWait; time.Sleep(pollInterval) {
		held, _ := locked(a.cfg.Paths.configLock(sid))
		if !held || life == "" || a.cfg.Paths.life(sid) != life {
			break
		}
		busy = true
	}
	runs, _ := a.runsOn(sid)
	return runs && (busy || a.cfg.Paths.life(sid) != life)
}

// runsOn reports whether a guest runs. It waits for a container that reboots. A VM does not
// come back by itself.
func (a *Agent) runsOn(sid ha.SID) (bool, error) {
	if sid.Type() == "ct" {
		return a.awaitCleanup(sid, 0)
	}
	return a.Running(sid)
}

// shutDownToMove shuts a guest down if it runs, or is a container that is about to. If the
// guest is stopped after that, errors of the API do not matter.
func (a *Agent) shutDownToMove(sid ha.SID) error {
	if runs, err := a.runsOn(sid); err != nil || !runs {
		return err
	}
	refused := a.Shutdown(sid, "")
	if runs, err := a.runsOn(sid); err != nil || !runs {
		return err
	}
	if refused != nil {
		return refused
	}
	return fmt.Errorf("service %s does not shut down, and cannot be moved", sid)
}
