package bed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Shared parts of the Proxmox VE simulation: the files of a guest, its locks, its hook
// script, and the time to load Perl modules. Comments name the original file in which a
// behaviour was found; most were observed as well.

// guestName is a guest as named in commands.
type guestName struct{ kind, id string } // "vm" or "ct", and the number

func (g guestName) String() string { return g.kind + ":" + g.id }

func (g guestName) config(node string) string { return "/etc/pve/" + GuestConfig(node, g.String()) }

// GuestConfig returns the name, relative to /etc/pve, of the configuration of a guest such as "vm:100" or "ct:200".
func GuestConfig(node, guest string) string {
	kind, id, _ := strings.Cut(guest, ":")
	dir := map[string]string{"vm": "qemu-server", "ct": "lxc"}[kind]
	return fmt.Sprintf("nodes/%s/%s/%s.conf", node, dir, id)
}

// here reports whether the configuration of the guest is on this node.
func (g guestName) here() bool {
	host, _ := os.Hostname() // without a name there is no such directory
	_, err := os.Stat(g.config(host))
	return err == nil
}

// lockOf returns the lock in a configuration: PVE/AbstractConfig.pm, check_lock.
func lockOf(config []byte) string {
	for line := range strings.Lines(string(config)) {
		if lock, found := strings.CutPrefix(line, "lock:"); found {
			return strings.TrimSpace(lock)
		}
	}
	return ""
}

// checkLock returns an error if the guest is locked.
func (g guestName) checkLock() error {
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	config, err := os.ReadFile(g.config(host))
	if err != nil {
		return err
	}
	if lock := lockOf(config); lock != "" {
		return fmt.Errorf("%s is locked (%s)", strings.ToUpper(g.kind), lock)
	}
	return nil
}

// setLock sets the lock in the configuration on a node, "" for none.
func (g guestName) setLock(node, lock string) error {
	config, err := os.ReadFile(g.config(node))
	if err != nil {
		return err
	}
	text := ""
	for line := range strings.Lines(string(config)) {
		if !strings.HasPrefix(line, "lock:") {
			text += line
		}
	}
	if lock != "" {
		text = "lock: " + lock + "\n" + text
	}
	draft := fmt.Sprintf("%s.tmp.%d", g.config(node), os.Getpid()) // Tools.pm, file_set_contents
	if err := os.WriteFile(draft, []byte(text), 0o640); err != nil {
		return err
	}
	return os.Rename(draft, g.config(node))
}

// lockConfig takes the lock that every change of the guest or its configuration needs:
// QemuConfig.pm, LXC/Config.pm, lock_config_full. It fails if the lock is not free in
// time.
func (g guestName) lockConfig(limit time.Duration) (release func(), err error) {
	name := map[string]string{
		"vm": "/run/lock/qemu-server/lock-" + g.id + ".conf", "ct": "/run/lock/lxc/pve-config-" + g.id + ".lock",
	}[g.kind]
	return lockWithin(name, limit)
}

// lockWithin takes the flock of a file: Tools.pm, lock_file_full.
func lockWithin(name string, limit time.Duration) (release func(), err error) {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	for deadline := time.Now().Add(limit); ; time.Sleep(5 * time.Millisecond) {
		err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return func() { _ = f.Close() }, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) && !errors.Is(err, unix.EINTR) || time.Now().After(deadline) {
			_ = f.Close()
			return nil, fmt.Errorf("can't lock file '%s' - got timeout (%w)", name, err)
		}
	}
}

// configWait is how long all commands except `qm cleanup` wait for that lock.
const configWait = 10 * time.Second

// The phases of a guest for which its hook script is called: GuestHelpers.pm,
// exec_hookscript.
const (
	hookPreStart  = "pre-start"
	hookPostStart = "post-start"
	hookPreStop   = "pre-stop"
	hookPostStop  = "post-stop"
)

// hook simulates the hook script of a guest: it records the phase in the ledger.
func (g guestName) hook(phase string) error {
	return (&Ledger{dir: sharedInside}).note(phase, g.String())
}

// loadPerl waits as long as a Proxmox VE program takes to load its modules: about a
// second on an idle processor.
func loadPerl() {
	millis, err := strconv.Atoi((&Ledger{dir: sharedInside}).Setting(SettingLoad))
	if err != nil {
		millis = 1000
	}
	time.Sleep(time.Duration(millis) * time.Millisecond)
}

// openNodeLog opens the log of the node for programs without a terminal or journal.
func openNodeLog() (*os.File, error) {
	return os.OpenFile(filepath.Join(boardInside, "log"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
}

// processOf returns the process whose command line begins with args, or 0.
func processOf(args ...string) int {
	want := strings.Join(args, "\x00") + "\x00"
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return 0
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if line, err := os.ReadFile("/proc/" + e.Name() + "/cmdline"); err == nil && strings.HasPrefix(string(line), want) {
			return pid
		}
	}
	return 0
}

// awaitEnd waits until runs returns false, up to a limit.
func awaitEnd(limit time.Duration, runs func() bool) bool {
	for deadline := time.Now().Add(limit); runs(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
