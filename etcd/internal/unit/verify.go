package unit

import (
	"context"
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/remains"
)

// evacuationTimeout is how many seconds a unit whose storage has failed may take to stop before it is killed.
const evacuationTimeout = "15"

// VerifyStop implements [action.StopVerifier].
func (a *Agent) VerifyStop(sid ha.SID) (string, error) {
	if a.Remains == nil {
		return "", nil
	}
	ctx := context.Background()
	s, err := a.state(ctx, sid.Name())
	if err != nil || s.up() {
		return "", err
	}
	return a.verify(ctx, sid.Name(), s)
}

// verify waits for the killed processes of a unit and for a flush that has begun, and returns what remains.
func (d *driver) verify(ctx context.Context, name string, s state) (string, error) {
	var dying []remains.Process
	for _, p := range s {
		if p.up() || !p.busy() {
			continue
		}
		body, err := d.bus.call(ctx, managerPath, managerInterface+".GetUnitProcesses", p.id)
		if err != nil && !isNoSuchUnit(err) {
			return "", fmt.Errorf("cannot tell the processes of %s: %w", p.id, err)
		}
		for _, entry := range at[[][]any](body, 0) { // control group, PID, command line
			if process, err := remains.Identify(int(at[uint32](entry, 1))); err == nil && process.Dying() {
				dying = append(dying, process)
			}
		}
	}
	if len(dying) > 0 {
		if err := d.Remains.Add(sidOf(name), remains.Instance{Helpers: dying}); err != nil {
			return "", err
		}
	}
	return d.Remains.Verify(sidOf(name), func() bool { return false })
}

// requireVerified returns an error if something remains. A stop whose process has survived SIGKILL then need not
// occupy a worker until all timeouts of systemd have passed.
func (d *driver) requireVerified(ctx context.Context, name string, s state) error {
	if d.Remains == nil {
		return nil
	}
	left, err := d.verify(ctx, name, s)
	if err == nil && left != "" {
		return fmt.Errorf("%s has not stopped completely: %s", name, left)
	}
	return err
}

// checkStop returns an error if a unit runs, and its mounts could not be flushed after a stop. It could then not move.
func (a *Agent) checkStop(sid ha.SID) error {
	if a.Remains == nil || len(a.command.Mounts) == 0 {
		return nil
	}
	s, err := a.state(context.Background(), sid.Name())
	if err != nil || !s.up() {
		return err
	}
	instance, err := remains.OfMountPoints(a.command.Mounts)
	if err != nil {
		return err
	}
	return a.Remains.TryFlush(sid, instance)
}

// flushMounts returns nil once the kernel has no more writes for the mounts of a stopped unit.
func (a *Agent) flushMounts(sid ha.SID) error {
	if a.Remains == nil || len(a.command.Mounts) == 0 {
		return nil
	}
	instance, err := remains.OfMountPoints(a.command.Mounts)
	if err != nil {
		return err
	}
	if err := a.Remains.Add(sid, instance); err != nil {
		return err
	}
	return a.requireVerified(context.Background(), sid.Name(), nil)
}

// moveTimeout returns the timeout of the stop before a move.
func moveTimeout(cmd action.Command) string {
	if slices.Contains(cmd.LostStorages, string(cmd.SID)) {
		return evacuationTimeout
	}
	return ""
}
