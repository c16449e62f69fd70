package agent

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/lrm/action"
)

const (
	// grace is how long a silent program has between SIGTERM and SIGKILL.
	grace = 10 * time.Second
	// maxLine is the longest line of the program, in bytes.
	maxLine = 1 << 20
)

// outputLine is a line from the action program.
type outputLine struct {
	text   string
	stderr bool // from standard error
}

// invocation is one run of the action program for a guest.
type invocation struct {
	agent *Agent
	sid   ha.SID
	what  string          // for messages
	run   run             // of the action program
	lines chan outputLine // closed after the last line
	ended chan error      // gets the program's exit error, once

	task     string // UPID of the task it waits for, "" before it has started
	done     bool   // the program reported the end of the task
	status   string // with which the task has ended
	failure  string // the error of the API
	shortage string // a line that says that a process could not be created
}

// act executes one action on a guest, and waits until its task has ended.
func (a *Agent) act(sid ha.SID, name string, params ...string) error {
	_, err := a.runTask(sid, name, params...)
	return err
}

// runTask is act, and also returns the status of the task, or "" if that is not known.
func (a *Agent) runTask(sid ha.SID, name string, params ...string) (status string, err error) {
	if err := guest.CheckType(sid.Type()); err != nil {
		return "", err
	}
	if len(a.cfg.Action) == 0 {
		return "", fmt.Errorf("%s %s: no program is set for actions", name, sid)
	}
	args := append([]string{name, sid.Type(), sid.Name(), "node=" + a.cfg.Node}, params...)
	if a.cfg.LockDir != "" {
		args = append(args, "lock="+a.actionLock(sid))
	}
	x := &invocation{
		agent: a, sid: sid, what: fmt.Sprintf("%s %s %s", filepath.Base(a.cfg.Action[0]), name, sid),
		lines: make(chan outputLine), ended: make(chan error, 1),
	}
	if err := x.start(args); err != nil {
		return "", noAPI{fmt.Errorf("%s: %w", x.what, err)}
	}
	err = x.wait()
	if name == "start" && x.shortage != "" {
		return x.status, errors.Join(err, fmt.Errorf("%s: %s", x.what, x.shortage))
	}
	if name == "start" && err == nil && action.NamesMissingResource(x.status) {
		return x.status, errors.New(x.status)
	}
	return x.status, err
}

// start starts the program and reads its output.
func (x *invocation) start(args []string) error {
	out, outEnd, err := os.Pipe()
	if err != nil {
		return err
	}
	defer outEnd.Close()
	stderr, stderrEnd, err := os.Pipe()
	if err != nil {
		return errors.Join(err, out.Close())
	}
	defer stderrEnd.Close()
	if x.run, err = x.agent.begin(args, outEnd, stderrEnd); err != nil {
		return errors.Join(err, out.Close(), stderr.Close())
	}
	var listeners supervise.Group
	listeners.Go(supervise.Workers, func() { x.listen(out, false) })
	listeners.Go(supervise.Workers, func() { x.listen(stderr, true) })
	supervise.Go(supervise.Workers, func() {
		err := x.run.wait()
		// All output of the program is in the pipes now. A deadline cannot fail on a pipe.
		_ = out.SetReadDeadline(time.Now())
		_ = stderr.SetReadDeadline(time.Now())
		listeners.Wait()
		close(x.lines)
		x.ended <- err
	})
	return nil
}

// listen sends the lines of a pipe to x.lines, until its end.
func (x *invocation) listen(pipe *os.File, stderr bool) {
	defer pipe.Close()
	all := &drain{stream: pipe}
	lines := bufio.NewScanner(all)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		x.lines <- outputLine{lines.Text(), stderr}
	}
	// After an overlong line, read the rest, so that the program does not block.
	_, _ = io.Copy(io.Discard, all)
}

// wait waits for the end of the program, and of its task if the program dies first.
func (x *invocation) wait() error {
	silence := time.NewTimer(x.agent.cfg.Silence)
	defer silence.Stop()
	silent := false
	for lines := x.lines; lines != nil; {
		select {
		case line, open := <-lines:
			if !open {
				lines = nil
				break
			}
			x.handleLine(line)
			silence.Reset(x.agent.cfg.Silence)
		case <-silence.C:
			x.signal(silent)
			silent = true
			silence.Reset(min(grace, x.agent.cfg.Silence))
		}
	}
	return x.finish(<-x.ended, silent)
}

// signal terminates a silent program and its children. The task continues, because it has its own process group.
func (x *invocation) signal(again bool) {
	signal := syscall.SIGTERM
	if again {
		signal = syscall.SIGKILL
	} else {
		x.agent.log(ha.LevelErr, x.sid, "%s: no sign of life for %v, terminating it", x.what, x.agent.cfg.Silence)
	}
	// An error means that it has ended just now.
	_ = syscall.Kill(-x.run.group(), signal)
}

// handleLine handles a line of the program.
func (x *invocation) handleLine(line outputLine) {
	word, text, _ := strings.Cut(line.text, " ")
	text = unescape.Replace(text)
	if (line.stderr || word == "done") && action.LacksProcesses(line.text) {
		x.shortage = strings.TrimPrefix(line.text, "done ")
	}
	if line.stderr {
		if lockMessages.MatchString(line.text) {
			return
		}
		x.agent.log(ha.LevelWarning, x.sid, "%s", line.text)
		return
	}
	switch word {
	case "log":
		level, text, _ := strings.Cut(text, " ")
		x.agent.log(ha.Level(level), x.sid, "%s", text)
	case "task":
		x.task = text
	case "done":
		x.done = true
		x.status = text
	case "error":
		x.failure = text
	case "alive":
	default:
		x.agent.log(ha.LevelWarning, x.sid, "%s: unexpected line '%s'", x.what, line.text)
	}
}

// lockMessages matches the messages of the API about waiting for a lock. The Perl daemon does
// not log them either.
var lockMessages = regexp.MustCompile(`^(trying to acquire lock\.\.\.)?( OK)?$`)

// noResult is the error of a program that ended without reporting what it did.
type noResult struct{ error }

func (e noResult) Is(target error) bool { return target == ha.ErrNoResult }
func (e noResult) Unwrap() error        { return e.error }

// noAPI is the error of a program that did not get as far as the API.
type noAPI struct{ error }

func (e noAPI) Is(target error) bool { return target == ha.ErrNoAPI || target == ha.ErrNoResult }
func (e noAPI) Unwrap() error        { return e.error }

// tooOld is the error of a program of an earlier release, which does not know an action or
// a parameter. It has done nothing.
type tooOld struct{ error }

// Exit codes of the program.
const (
	exitUsage = 2
	exitNoAPI = 3
)

// exitCode returns the exit code in the error of a run, or -1 if it was killed.
func exitCode(err error) int {
	var exit interface{ ExitCode() int }
	if errors.As(err, &exit) {
		return exit.ExitCode()
	}
	return -1
}

// unescape restores the newlines of a text that was sent in one line.
var unescape = strings.NewReplacer(`\n`, "\n", `\\`, `\`)

// finish returns the result of the action after the end of the program.
func (x *invocation) finish(err error, silent bool) error {
	switch code := exitCode(err); {
	case x.done && err == nil:
		return nil
	case x.failure != "" && code == exitNoAPI:
		return noAPI{errors.New(x.failure)}
	case x.failure == "" && code > 0 && !silent && x.task == "" && !x.done:
		return noAPI{fmt.Errorf("%s: %w", x.what, err)} // Perl itself could not load the program
	case code == exitUsage && strings.HasPrefix(x.failure, "unknown "):
		return tooOld{errors.New(x.failure)}
	case x.failure != "":
		return errors.New(x.failure)
	case err == nil:
		err = errors.New("ended without a result")
	case silent:
		err = fmt.Errorf("no sign of life for %v (%w)", x.agent.cfg.Silence, err)
	}
	err = fmt.Errorf("%s: %w", x.what, err)
	if x.task == "" {
		return noResult{err}
	}
	// The task is still acting on the guest, and no other action may begin until it has finished. The state of the
	// guest then determines the outcome.
	x.agent.log(ha.LevelErr, x.sid, "%v", err)
	return x.agent.followTask(x.sid, x.task)
}
