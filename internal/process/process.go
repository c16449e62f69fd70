// Package process identifies processes even after their ID was reused, and reports when
// they end, even if they are not children of this process. It also sets the timer slack
// and the core limit of this process, and starts others with precise timers.
package process

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Table is a mounted proc file system.
type Table struct {
	Root string // "" is /proc
}

// State is the state of a process in the process table. The zero value means that the
// process is gone.
type State struct {
	Alive  bool   // neither gone nor a zombie
	Start  uint64 // start time in clock ticks since boot; together with the ID it identifies a process
	Parent int
	// Group and Session are the IDs of their leaders. Unlike Parent, they stay when that process ends.
	Group, Session int
}

// fields of proc_pid_stat(5), counted after the name.
const (
	fieldState   = 0
	fieldParent  = 1
	fieldGroup   = 2
	fieldSession = 3
	fieldStart   = 19
)

// State looks a process up.
func (t Table) State(pid int) (State, error) {
	data, err := t.Read(pid, "stat")
	if err != nil || len(data) == 0 {
		return State{}, err
	}
	// The name is in brackets and may contain brackets and blanks itself.
	fields := strings.Fields(string(data[bytes.LastIndexByte(data, ')')+1:]))
	if len(fields) <= fieldStart {
		return State{}, fmt.Errorf("%s: %d fields behind the name", t.file(pid, "stat"), len(fields))
	}
	start, err := strconv.ParseUint(fields[fieldStart], 10, 64)
	if err != nil {
		return State{}, fmt.Errorf("%s: %w", t.file(pid, "stat"), err)
	}
	parent, _ := strconv.Atoi(fields[fieldParent]) // else 0, which is no process
	group, _ := strconv.Atoi(fields[fieldGroup])
	session, _ := strconv.Atoi(fields[fieldSession])
	alive := fields[fieldState] != "Z" && fields[fieldState] != "X"
	return State{Alive: alive, Start: start, Parent: parent, Group: group, Session: session}, nil
}

// Arguments returns the command line of a process, none when it has ended.
func (t Table) Arguments(pid int) ([]string, error) {
	data, err := t.Read(pid, "cmdline")
	if err != nil || len(data) == 0 {
		return nil, err
	}
	return strings.Split(strings.TrimSuffix(string(data), "\x00"), "\x00"), nil
}

// List returns the IDs of all processes.
func (t Table) List() ([]int, error) {
	entries, err := os.ReadDir(t.root())
	var pids []int
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids, err
}

// Link returns the target of a link of a process, or "".
func (t Table) Link(pid int, name string) string {
	target, _ := os.Readlink(t.file(pid, name)) // the process may be gone
	return target
}

// OpenFiles returns the paths of the files that a process has open. It touches none of them.
func (t Table) OpenFiles(pid int) []string {
	entries, _ := os.ReadDir(t.file(pid, "fd")) // the process may be gone
	var paths []string
	for _, e := range entries {
		paths = append(paths, t.Link(pid, "fd/"+e.Name()))
	}
	return paths
}

func (t Table) root() string { return cmp.Or(t.Root, "/proc") }

func (t Table) file(pid int, name string) string {
	return filepath.Join(t.root(), strconv.Itoa(pid), name)
}

// Read reads a file of a process. If the process is gone, the result is empty.
func (t Table) Read(pid int, name string) ([]byte, error) {
	data, err := os.ReadFile(t.file(pid, name))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
		return nil, nil
	}
	return data, err
}
