package agent

import (
	"errors"
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/remains"
)

// VerifyStop implements action.StopVerifier. If the guest runs, it records what a later call has to verify.
func (a *Agent) VerifyStop(sid ha.SID) (string, error) {
	if a.cfg.Remains == nil {
		return "", nil
	}
	life := a.cfg.Paths.life(sid)
	if runs, err := a.recordInstance(sid); runs || err != nil {
		return "", err
	}
	return a.cfg.Remains.Verify(sid, func() bool {
		now := a.cfg.Paths.life(sid)
		return now != "" && now != life
	})
}

// requireStopped returns an error if something remains of a guest that does not run.
func (a *Agent) requireStopped(sid ha.SID) error {
	left, err := a.VerifyStop(sid)
	if err == nil && left != "" {
		return fmt.Errorf("service %s is not moved: %s", sid, left)
	}
	return err
}

// recordInstance records what the processes of a guest use, and reports whether it runs and has not been killed.
func (a *Agent) recordInstance(sid ha.SID) (runs bool, err error) {
	life, err := NewSnapshot(a.cfg.Paths).Life(sid)
	if err != nil {
		return false, err
	}
	instance, err := a.inspect(sid)
	if err == nil && (instance.Main.PID != 0 || len(instance.Helpers) > 0) {
		err = a.cfg.Remains.Add(sid, instance)
	}
	if err == nil && sid.Type() == "vm" && instance.Main.PID != 0 {
		err = a.cfg.Remains.DropUnused(sid, instance, func() bool {
			_, err := a.cfg.Paths.monitor(sid).status()
			return err == nil
		})
	}
	return life != "" && !instance.Main.Dying() && !a.cfg.Remains.Unverified(sid), err
}

func (a *Agent) inspect(sid ha.SID) (remains.Instance, error) {
	group := a.cfg.Paths.controlGroup(sid)
	if sid.Type() == "ct" {
		return remains.OfContainer(group)
	}
	pid, err1 := a.cfg.Paths.vmProcess(sid)
	qemu, err2 := remains.Identify(pid)
	if err := errors.Join(err1, err2); err != nil {
		return remains.Instance{}, err
	}
	if qemu.PID != 0 {
		return remains.OfVM(qemu, group)
	}
	// Other members may belong to a start that is under way, such as that of a backup job.
	members, err := remains.GroupMembers(group)
	return remains.Instance{Helpers: slices.DeleteFunc(members, func(p remains.Process) bool { return !p.Dying() })}, err
}

// mayStillWrite reports whether the stop of a guest has failed its verification, and still does. Such a guest does
// not count as stopped, so that the node keeps its watchdog and does not acknowledge a fencing.
func (w *Watcher) mayStillWrite(sid ha.SID) bool {
	if !w.unverified(sid) {
		return false
	}
	left, err := w.agent.cfg.Remains.Check(sid)
	return left != "" || err != nil
}

func (w *Watcher) unverified(sid ha.SID) bool {
	return w.agent.cfg.Remains != nil && w.agent.cfg.Remains.Unverified(sid)
}
