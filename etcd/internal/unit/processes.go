package unit

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/godbus/dbus/v5"

	"pveha/internal/ha"
)

// The links in /proc are only read, never followed, so a hung mount does not block these functions.

// DeletedPrograms returns the executables that a unit or its parts still run although they were replaced or
// deleted, as by an upgrade.
func (c Config) DeletedPrograms(ctx context.Context, name string) ([]string, error) {
	b := newBus(&c, func(string) {})
	defer b.close()
	s, err := b.state(ctx, name, func(string) bool { return false })
	if err != nil {
		return nil, err
	}
	var programs []string
	for _, p := range s {
		if !p.up() {
			continue
		}
		body, err := b.call(ctx, managerPath, managerInterface+".GetUnitProcesses", p.id)
		if err != nil && !isNoSuchUnit(err) {
			return nil, fmt.Errorf("cannot tell the processes of %s: %w", p.id, err)
		}
		for _, process := range at[[][]any](body, 0) { // control group, PID, command line
			if program := deletedProgram(at[uint32](process, 1)); program != "" {
				programs = append(programs, program)
			}
		}
	}
	slices.Sort(programs)
	return slices.Compact(programs), nil
}

// deletedProgram returns the executable of a process if it is deleted, and otherwise "".
func deletedProgram(pid uint32) string {
	target, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)) // the process may have ended
	program, deleted := strings.CutSuffix(target, " (deleted)")
	if !deleted || strings.HasPrefix(program, "/memfd:") { // container runtimes run from memory on purpose
		return ""
	}
	return program
}

// maxUsers is how many processes an error names.
const maxUsers = 5

// withMountUsers adds the processes that keep a mount busy to the error of a failed stop.
func (b *bus) withMountUsers(ctx context.Context, s state, failure error) error {
	for _, p := range s {
		if path.Ext(p.id) != ".mount" || !p.busy() {
			continue
		}
		body, _ := b.call(ctx, b.listen(p.id), "org.freedesktop.DBus.Properties.GetAll", "org.freedesktop.systemd1.Mount")
		where := property[string](at[map[string]dbus.Variant](body, 0), "Where")
		if where == "" { // systemd has not answered
			continue
		}
		if users := usersOf(where); users != nil {
			failure = fmt.Errorf("%w; %s is in use by %s", failure, where, ha.Some(users, maxUsers))
		}
	}
	return failure
}

// usersOf names the processes that have their working directory, root, executable or an open file in a directory.
func usersOf(dir string) (users []string) {
	inside := func(link string) bool {
		target, _ := os.Readlink(link) // the process may have ended
		return strings.HasPrefix(target+"/", dir+"/")
	}
	processes, _ := filepath.Glob("/proc/[0-9]*") // the patterns are valid
	for _, process := range processes {
		links, _ := filepath.Glob(process + "/fd/*")
		links = append(links, process+"/cwd", process+"/root", process+"/exe")
		if slices.ContainsFunc(links, inside) {
			name, _ := os.ReadFile(process + "/comm")
			users = append(users, fmt.Sprintf("%q (PID %s)", strings.TrimSpace(string(name)), filepath.Base(process)))
		}
	}
	return users
}
