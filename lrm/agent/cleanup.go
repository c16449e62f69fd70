package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/internal/process"
)

// After a guest exits, Proxmox VE reboots it or cleans up, and a start must wait for that. For a VM it runs `qm
// cleanup`, which takes about a second to load. If the VM is running again by then, `qm cleanup` keeps the
// configuration locked for 30 seconds and gives up, without releasing volumes and devices or running the hook
// script. A rebooting container starts again by itself.

const (
	// workWait is how long a start waits while a process cleans up: as long as `qm cleanup`
	// waits for the lock of the configuration.
	workWait = time.Minute
	// flagWait is how long a start waits if only a flag file indicates a clean-up. The file is stale if the process
	// that should remove it has died.
	flagWait = 10 * time.Second
	// firstSign is how long after the end of a VM the first sign of its clean-up may
	// appear. Proxmox VE 9.2 shows one at once. Older releases show none until qmeventd has
	// started the program.
	firstSign = 250 * time.Millisecond
	// giveUpMemory is how long a wait that has timed out is not repeated. A single command inspects its guest several
	// times.
	giveUpMemory = 5 * time.Second
	// systemdWait is the timeout for systemd.
	systemdWait = 10 * time.Second
)

// cleanup describes the clean-up or reboot that is in progress for a guest that has exited.
type cleanup struct {
	what    string // "" for nothing
	working bool   // a process is known to work on it
	files   string // the names and times of the flag files, if they are the only indication
}

// awaitCleanup waits a limited time for the clean-up or reboot of a guest, and reports whether the guest runs afterwards.
// first is how long to wait for a clean-up to show up.
func (a *Agent) awaitCleanup(sid ha.SID, first time.Duration) (runs bool, err error) {
	for began := time.Now(); ; time.Sleep(pollInterval) {
		if runs, err = a.Running(sid); runs || err != nil {
			return runs, err
		}
		waited := time.Since(began).Truncate(pollInterval)
		e, err := a.findCleanup(sid)
		switch {
		case err != nil:
			return false, err
		case e.what != "":
			first = 0 // this was the first sign
		case waited >= first:
			return a.Running(sid) // a reboot may have completed between the two checks
		}
		if e.what != "" && a.wasGivenUp(sid, e) {
			return false, nil
		}
		if waited >= workWait || waited >= flagWait && e.what != "" && !e.working {
			a.log(ha.LevelWarning, sid, "service %s: %s has not ended for %v, not waiting any longer", sid, e.what, waited)
			a.giveUp(sid, e)
			return false, nil
		}
	}
}

// staleList returns the file in which stale flag files of a guest are recorded for later workers.
func (a *Agent) staleList(sid ha.SID) string {
	return filepath.Join(a.cfg.LockDir, sid.Type()+"-"+sid.Name()+".stale")
}

// giveUp records that the wait for a clean-up has timed out.
func (a *Agent) giveUp(sid ha.SID, e cleanup) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if e.working {
		a.givenUp[sid] = time.Now()
	} else if a.cfg.LockDir != "" {
		ownfile.Clear(a.staleList(sid))
		_ = os.WriteFile(a.staleList(sid), []byte(e.files), 0o600) // without it the next worker waits again
	}
}

// wasGivenUp reports whether the same wait has timed out before: for the same flag files, or very recently for a
// process.
func (a *Agent) wasGivenUp(sid ha.SID, e cleanup) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if e.working {
		return time.Since(a.givenUp[sid]) < giveUpMemory
	}
	if a.cfg.LockDir == "" {
		return false
	}
	stale, err := ownfile.Read(a.staleList(sid))
	return err == nil && string(stale) == e.files
}

// findCleanup looks for signs of a clean-up or reboot of a guest that does not run.
func (a *Agent) findCleanup(sid ha.SID) (cleanup, error) {
	if sid.Type() == "ct" {
		return a.findContainerCleanup(sid)
	}
	cleaning, err := a.cfg.Paths.cleansUp(sid)
	if err != nil || cleaning {
		return cleanup{what: "its clean-up", working: true}, err
	}
	held, err := locked(a.cfg.Paths.configLock(sid))
	if err != nil || held {
		return cleanup{what: "a task that has its configuration locked", working: true}, err
	}
	// The flag for the clean-up is made when QEMU starts, also if that is only for a backup.
	if pid, err := a.cfg.Paths.vmProcess(sid); err != nil || pid != 0 {
		return cleanup{}, err
	}
	var e cleanup
	err = errors.Join(e.add(a.cfg.Paths.vmFile(sid, "cleanup"), "its clean-up"), e.add(a.cfg.Paths.vmFile(sid, "reboot"), "its reboot"))
	return e, err
}

// findContainerCleanup looks for a clean-up or reboot of a container. During a reboot, either its unit is busy or a task
// has locked the configuration.
func (a *Agent) findContainerCleanup(sid ha.SID) (cleanup, error) {
	if a.cfg.Units != nil {
		ctx, cancel := context.WithTimeout(context.Background(), systemdWait)
		defer cancel()
		busy, err := a.cfg.Units(ctx, containerUnits(sid)...)
		if err != nil {
			a.log(ha.LevelWarning, sid, "is service %s just being restarted? %v", sid, err)
		}
		if busy {
			return cleanup{what: "its systemd unit", working: true}, nil
		}
	}
	held, err := locked(a.cfg.Paths.configLock(sid))
	if err != nil || held {
		return cleanup{what: "a task that has its configuration locked", working: true}, err
	}
	var e cleanup
	err = e.add(filepath.Join(a.cfg.Paths.Containers, sid.Name(), "reboot"), "its reboot")
	return e, err
}

// containerUnits returns the units of systemd that may run a container.
func containerUnits(sid ha.SID) []string {
	return []string{"pve-container@" + sid.Name() + ".service", "pve-container-debug@" + sid.Name() + ".service"}
}

// add records a flag file, if it exists, as an indication of what.
func (e *cleanup) add(file, what string) error {
	info, err := os.Stat(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		e.what, e.files = what, e.files+fmt.Sprintln(file, info.ModTime().UnixNano())
	}
	return err
}

// configLock returns the file that the API locks while it changes a guest.
func (p Paths) configLock(sid ha.SID) string {
	if sid.Type() == "ct" {
		return filepath.Join(p.Lock, "lxc", "pve-config-"+sid.Name()+".lock")
	}
	return filepath.Join(p.Lock, "qemu-server", "lock-"+sid.Name()+".conf")
}

// cleansUp reports whether `qm cleanup` runs for a VM. It is a child of qmeventd,
// in its control group.
func (p Paths) cleansUp(sid ha.SID) (bool, error) {
	data, err := os.ReadFile(filepath.Join(p.Cgroup, "system.slice", "qmeventd.service", "cgroup.procs"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("processes of qmeventd: %w", err)
	}
	processes := process.Table{Root: p.Proc}
	for line := range strings.Lines(string(data)) {
		pid, err := strconv.Atoi(strings.TrimSpace(line))
		if err != nil {
			continue
		}
		args, err := processes.Arguments(pid)
		if err != nil {
			return false, err
		}
		// perl -T /usr/sbin/qm cleanup ID CLEAN GUEST
		if i := slices.Index(args, "cleanup"); i > 0 && i+1 < len(args) && args[i+1] == sid.Name() {
			return true, nil
		}
	}
	return false, nil
}
