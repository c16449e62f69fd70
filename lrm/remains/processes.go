package remains

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"pveha/internal/process"
)

// Process identifies a process even if its PID is reused. The zero value is one that has ended.
type Process struct {
	PID   int
	Start uint64
}

// Identify returns the process that has a PID now, or the zero value.
func Identify(pid int) (Process, error) {
	state, err := proc.State(pid)
	if err != nil || state == (process.State{}) {
		return Process{}, err
	}
	return Process{PID: pid, Start: state.Start}, nil
}

// open fails with ESRCH if the process is gone.
func (p Process) open() (*process.Handle, error) {
	handle, openErr := process.Open(p.PID)
	now, err := Identify(p.PID)
	if err == nil && (now != p || p.PID == 0) {
		err = unix.ESRCH
	}
	if err != nil && openErr == nil {
		_ = handle.Close() // nothing was written to it
	}
	return handle, cmp.Or(err, openErr)
}

// Ended reports whether all threads are known to have exited.
func (p Process) Ended() bool {
	handle, err := p.open()
	if err != nil {
		return errors.Is(err, unix.ESRCH)
	}
	defer handle.Close()
	return handle.Ended()
}

// Signal sends a signal to a process unless it has ended.
func (p Process) Signal(signal unix.Signal) {
	if handle, err := p.open(); err == nil {
		defer handle.Close()
		_ = handle.Signal(signal) // it may have just ended
	}
}

var pendingSignals = regexp.MustCompile(`(?m)^ShdPnd:\s*([0-9a-f]+)$`)

// Dying reports whether a process has got SIGKILL or has lost its main thread, but has not ended.
func (p Process) Dying() bool {
	status, _ := proc.Read(p.PID, "status") // it may be gone
	match := pendingSignals.FindSubmatch(status)
	if len(match) < 2 {
		return false
	}
	pending, _ := strconv.ParseUint(string(match[1]), 16, 64)
	killed := pending&(1<<(unix.SIGKILL-1)) != 0
	return (killed || bytes.Contains(status, []byte("\nState:\tZ"))) && !p.Ended()
}

// GroupMembers returns the processes of a control group and its descendants, oldest first. The group need not exist.
func GroupMembers(dir string) (members []Process, err error) {
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != "cgroup.procs" {
			return unlessGone(err)
		}
		text, err := os.ReadFile(path)
		for field := range strings.FieldsSeq(string(text)) {
			pid, _ := strconv.Atoi(field) // else 0, which is no process
			member, err := Identify(pid)
			if err != nil {
				return err
			}
			if member.PID != 0 {
				members = append(members, member)
			}
		}
		return unlessGone(err)
	})
	slices.SortFunc(members, func(a, b Process) int { return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.PID, b.PID)) })
	return members, err
}

// unlessGone drops the errors of a process or a control group that has just disappeared, and that of a threaded
// control group, whose processes its parent lists.
func unlessGone(err error) error {
	for _, gone := range []error{fs.ErrNotExist, unix.ESRCH, unix.ENODEV, unix.EINVAL, unix.EOPNOTSUPP} {
		if errors.Is(err, gone) {
			return nil
		}
	}
	return err
}

// descriptors returns the link targets of the open files of a process, by descriptor. It follows no link.
func descriptors(pid int) (map[int]string, error) {
	entries, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	targets := map[int]string{}
	for _, entry := range entries {
		if fd, err := strconv.Atoi(entry.Name()); err == nil {
			targets[fd] = proc.Link(pid, "fd/"+entry.Name())
		}
	}
	return targets, unlessGone(err)
}
