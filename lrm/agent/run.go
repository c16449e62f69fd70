package agent

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"pveha/internal/process"
)

const (
	// actionPath is the search path of the action program and of all programs that the API
	// starts. It is that of the Perl stack.
	actionPath = "PATH=/sbin:/bin:/usr/sbin:/usr/bin"
	// noLocaleWarnings prevents seven lines of warnings by Perl per action if the locale of
	// the node is missing.
	noLocaleWarnings = "PERL_BADLANG=0"
)

// run is a running action program. It has its own process group.
type run interface {
	// wait waits until the program has ended. It returns nil for exit code 0.
	wait() error
	// group returns the ID of the process group, which is that of its first process.
	group() int
}

// begin starts the action program with out as standard output and stderr as standard error.
// The caller closes both.
func (a *Agent) begin(args []string, out, stderr *os.File) (run, error) {
	if a.cfg.ForkServer != "" {
		if r, err := a.fork(args, out, stderr); err == nil {
			return r, nil
		}
		// The forked process never got the word "go", so the action is not executed
		// twice.
	}
	return execute(slices.Concat(a.cfg.Action, args), out, stderr)
}

// environment returns the environment of the action program.
func environment() []string {
	others := slices.DeleteFunc(os.Environ(), func(s string) bool { return strings.HasPrefix(s, "PATH=") })
	return append(others, actionPath, noLocaleWarnings)
}

// executed is the program as a child of this process.
type executed struct {
	cmd  *exec.Cmd
	life *os.File // the program ends when this is closed
}

func execute(command []string, out, stderr *os.File) (run, error) {
	theirs, life, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env, cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = environment(), "/", theirs, out, stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := process.Start(cmd); err != nil {
		return nil, errors.Join(err, life.Close())
	}
	return executed{cmd, life}, nil
}

func (e executed) wait() error {
	err := e.cmd.Wait()
	_ = e.life.Close() // nothing was written to it
	return err
}

func (e executed) group() int { return e.cmd.Process.Pid }
