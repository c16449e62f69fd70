package bed

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// controllers returns the directories in which a container gets its own control group.
// Without one, the systemds of two containers would use the same group.
func controllers() []string {
	var found []string
	for _, dir := range []string{"/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(dir); err == nil {
			found = append(found, dir)
		}
	}
	if len(found) == 0 {
		found = []string{"/sys/fs/cgroup"}
	}
	return found
}

// emptyGroup kills all processes in a control group and below it, until there are none.
func emptyGroup(dir string) error {
	for deadline := time.Now().Add(cutTimeout); ; time.Sleep(20 * time.Millisecond) {
		processes, err := processesIn(dir)
		if err != nil || len(processes) == 0 {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s: processes %v cannot be killed", dir, processes)
		}
		for _, pid := range processes {
			_ = unix.Kill(pid, unix.SIGKILL) // it may have just ended
		}
	}
}

func processesIn(dir string) (all []int, err error) {
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() {
			var data []byte
			data, err = os.ReadFile(filepath.Join(path, "cgroup.procs"))
			for _, text := range strings.Fields(string(data)) {
				if pid, err := strconv.Atoi(text); err == nil && pid > 0 { // 0 is outside our namespace
					all = append(all, pid)
				}
			}
		}
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, unix.ENODEV) {
			return nil // it was just removed
		}
		return err
	})
	return all, err
}

// removeGroup removes a control group and those below it. The kernel allows this only a
// moment after their last process has ended.
func removeGroup(dir string) error {
	var err error
	for range 100 {
		if err = removeGroups(dir); err == nil {
			return nil
		}
		time.Sleep(20 * time.Millisecond)
	}
	return err
}

func removeGroups(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if e.IsDir() {
			err = errors.Join(err, removeGroups(filepath.Join(dir, e.Name())))
		}
	}
	return errors.Join(err, unix.Rmdir(dir))
}

// controlGroup is the name of a node's control group.
type controlGroup string

// directories returns its directory in each hierarchy.
func (g controlGroup) dirs() (dirs []string) {
	for _, dir := range controllers() {
		dirs = append(dirs, filepath.Join(dir, string(g)))
	}
	return dirs
}

func (g controlGroup) freeze(frozen bool) error {
	dirs, value := g.dirs(), "0" // the last one is the unified hierarchy
	if frozen {
		value = "1"
	}
	return os.WriteFile(filepath.Join(dirs[len(dirs)-1], "cgroup.freeze"), []byte(value), 0)
}

// processes returns the processes of the node, with their IDs outside it.
func (g controlGroup) processes() []int {
	all, _ := processesIn(g.dirs()[0]) // those that it has found are enough
	return all
}

// processTable returns each process with its state, and where in the kernel it waits.
func (g controlGroup) processTable() string {
	var b strings.Builder
	for _, pid := range g.processes() {
		_, state, _ := strings.Cut(procFile(pid, "status"), "State:\t")
		fmt.Fprintf(&b, "%7d %.1s %-24s %s\n", pid, state, procFile(pid, "wchan"), procFile(pid, "cmdline"))
	}
	return b.String()
}
