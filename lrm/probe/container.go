package probe

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"pveha/internal/process"
	"pveha/lrm/health"
)

// launcher is a shell script that runs its first argument and discards the output. lxc-attach exits with 1 both if
// the command does and if it cannot attach, so the script first prints a line to show that it is inside. The
// container controls its shell and may print anything, see [outputCounter].
const launcher = `echo; exec /bin/sh -c "$0" >/dev/null 2>&1`

// examineContainer runs the command, unless the container is to be left alone.
func (p *Probe) examineContainer(o *health.Observation) error {
	if err := p.inspectContainer(o); err != nil || o.Hold != "" || o.State != health.Running {
		return err
	}
	failure, err := p.runInside(o.SID.Name(), o.Command)
	if err != nil {
		return err
	}
	if failure == "" {
		o.Answer = health.Answered
		return nil
	}
	life := o.Life
	if err := p.inspectContainer(o); err != nil || o.Life != life {
		return err
	}
	o.Answer, o.Trouble = health.Silent, failure
	return nil
}

func (p *Probe) inspectContainer(o *health.Observation) (err error) {
	snapshot := p.recentSnapshot()
	if o.Life, err = snapshot.Life(o.SID); err != nil {
		return err
	} else if o.Life == "" {
		return errNotRunning
	}
	events, err := os.ReadFile(filepath.Join(snapshot.Paths().Cgroup, "lxc", o.SID.Name(), "cgroup.events"))
	if err != nil {
		return err
	}
	o.State = health.Running
	if strings.Contains(string(events), "frozen 1") {
		o.State = health.Paused
	}
	o.Hold, err = p.holdReason(o.SID)
	return err
}

// runInside runs a command as `pct exec` does, and returns how it has failed, or "". An error means that the
// command is not known to have run.
func (p *Probe) runInside(id, command string) (failure string, err error) {
	limit := p.cfg.Times.Command
	ctx, cancel := context.WithTimeout(p.ctx, limit)
	defer cancel()
	args := slices.Concat(p.cfg.Attach[1:], []string{"-n", id, "--clear-env", "--", "/bin/sh", "-c", launcher, command})
	cmd := process.GroupCommand(ctx, p.cfg.Attach[0], args...)
	var inside outputCounter
	cmd.Stdout, cmd.Env = &inside, []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	// A new session is also a new group. It has no terminal, so the children stay in that group.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err = process.Run(cmd)
	var exit *exec.ExitError
	switch {
	case err == nil || errors.Is(err, exec.ErrWaitDelay) || errors.Is(err, errEnough):
		return "", nil
	case inside == 0 || p.ctx.Err() != nil:
		return "", fmt.Errorf("cannot run the command with %s: %w", filepath.Base(p.cfg.Attach[0]), err)
	case ctx.Err() != nil:
		return fmt.Sprintf("timed out after %v", limit), nil
	case errors.As(err, &exit):
		return exit.Error(), nil
	}
	return "", err
}

// outputCounter counts what is written to it. After maxOutput it fails, upon which package exec closes the pipe.
type outputCounter int

const maxOutput = 4096 // bytes

var errEnough = errors.New("it prints too much")

func (s *outputCounter) Write(p []byte) (int, error) {
	*s += outputCounter(len(p))
	if *s > maxOutput {
		return 0, errEnough
	}
	return len(p), nil
}
