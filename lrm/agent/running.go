package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/process"
)

// pidFile is the path of a VM's pid file on the command line of QEMU. Proxmox VE writes
// "/var" before it, and plans to omit that in the next major version.
const pidFile = "/run/qemu-server/%s.pid"

// Running reports whether a guest runs on this node. A QEMU process that was started only for a backup does not
// count.
//
// It checks only processes, so the configuration may be on another node.
func (a *Agent) Running(sid ha.SID) (bool, error) {
	if err := guest.CheckType(sid.Type()); err != nil {
		return false, err
	}
	if sid.Type() == "ct" {
		return a.cfg.Paths.containerRuns(sid)
	}
	pid, err := a.cfg.Paths.vmProcess(sid)
	if err != nil || pid == 0 {
		return false, err
	}
	lock, err := a.Lock(sid)
	if err != nil {
		return false, err
	}
	return a.vmRuns(sid, lock)
}

// vmRuns is like Running, for a VM whose lock is known.
func (a *Agent) vmRuns(sid ha.SID, lock string) (bool, error) {
	pid, err := a.cfg.Paths.vmProcess(sid)
	if err != nil || pid == 0 {
		return false, err
	}
	return lock != "backup" || !a.prelaunch(sid), nil
}

// prelaunch reports whether a VM was made for a backup and does not run yet. If its monitor
// does not answer in time, the VM counts as running.
func (a *Agent) prelaunch(sid ha.SID) bool {
	status, err := a.cfg.Paths.monitor(sid).status()
	if err != nil {
		a.log(ha.LevelErr, sid, "VM %s qmp command failed - %v", sid.Name(), err)
		a.log(ha.LevelWarning, sid, "%v", err)
		return false
	}
	return status == "prelaunch"
}

// vmFile returns a file that exists while a VM runs.
func (p Paths) vmFile(sid ha.SID, ext string) string {
	return filepath.Join(p.Run, "qemu-server", sid.Name()+"."+ext)
}

// vmProcess returns the process ID of a VM, or 0. The pid file may be stale and its ID in
// use by another process, so the command line of the process must name the file.
func (p Paths) vmProcess(sid ha.SID) (pid int, err error) {
	data, err := os.ReadFile(p.vmFile(sid, "pid"))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("is %s running? %w", sid, err)
	}
	line, _, _ := strings.Cut(string(data), "\n")
	pid, err = strconv.Atoi(line)
	if err != nil || pid <= 0 {
		return 0, nil //nolint:nilerr // a pid file without a number is that of no process
	}
	processes := process.Table{Root: p.Proc}
	args, err := processes.Arguments(pid)
	if err != nil || !isQemu(args) || strings.TrimPrefix(option(args, "pidfile"), "/var") != fmt.Sprintf(pidFile, sid.Name()) {
		return 0, err
	}
	state, err := processes.State(pid)
	if err != nil || !state.Alive {
		return 0, err
	}
	return pid, nil
}

func isQemu(args []string) bool {
	if len(args) == 0 {
		return false
	}
	return strings.HasSuffix(args[0], "kvm") ||
		strings.HasPrefix(filepath.Base(args[0]), "qemu-") && !strings.HasSuffix(args[0], "/")
}

// option returns the last value of an option in a command line.
func option(args []string, name string) string {
	value := ""
	for i, arg := range args[:max(len(args)-1, 0)] {
		if key, ok := strings.CutPrefix(arg, "-"); ok && strings.TrimPrefix(key, "-") == name {
			value = args[i+1]
		}
	}
	return value
}

// containerRuns reports whether a container has a monitor.
func (p Paths) containerRuns(sid ha.SID) (bool, error) {
	running, err := p.containers()
	if err != nil {
		return false, fmt.Errorf("is %s running? %w", sid, err)
	}
	return running[sid.Name()] != "", nil
}

// containers maps the ID of each container that has a monitor to the inode of the monitor's listening command
// socket.
func (p Paths) containers() (map[string]string, error) {
	data, err := os.ReadFile(filepath.Join(p.Proc, "net", "unix"))
	if err != nil {
		return nil, err
	}
	const fieldsWithPath, flags, inode, path, listens = 8, 3, 6, 7, "00010000"
	running := map[string]string{}
	for line := range strings.Lines(string(data)) {
		f := strings.Fields(line)
		if len(f) != fieldsWithPath {
			continue
		}
		id, isCommand := strings.CutSuffix(f[path], "/command")
		if id, isLXC := strings.CutPrefix(id, "@/var/lib/lxc/"); isCommand && isLXC && (running[id] == "" || f[flags] == listens) {
			running[id] = f[inode]
		}
	}
	return running, nil
}

// life returns an identifier of the guest's current run, or "" if it does not run or that cannot be determined.
func (p Paths) life(sid ha.SID) string {
	life, _ := NewSnapshot(p).Life(sid)
	return life
}
