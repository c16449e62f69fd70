package agent

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
)

// defaultShutdown is the default timeout of a shutdown before the guest is stopped by
// force, in seconds. It is that of the Perl stack.
const defaultShutdown = "60"

// DefaultSilence is how long the action program may be silent. While a task runs, it
// reports every 5 seconds. Before, it checks parameters and storages. 10 minutes are far
// more than the cluster file system or a storage needs to recover, if it does.
const DefaultSilence = 10 * time.Minute

// Paths are the folders with information on guests. An empty field is the default.
type Paths struct {
	Proc       string // /proc
	Run        string // /run: with qemu-server/ID.pid, ID.qmp, ID.cleanup and ID.reboot
	Cgroup     string // /sys/fs/cgroup: with lxc/ID, and qmeventd's
	Lock       string // /run/lock: with the locks of the API for changes of configurations
	Containers string // /var/lib/lxc: with ID/reboot
}

func (p Paths) withDefaults() Paths {
	return Paths{
		Proc:       cmp.Or(p.Proc, "/proc"),
		Run:        cmp.Or(p.Run, "/run"),
		Cgroup:     cmp.Or(p.Cgroup, "/sys/fs/cgroup"),
		Lock:       cmp.Or(p.Lock, "/run/lock"),
		Containers: cmp.Or(p.Containers, "/var/lib/lxc"),
	}
}

// Config configures an agent.
type Config struct {
	Node  string // the local node
	Files guest.Files
	Paths Paths
	// Log logs the same messages during an action as the Perl stack.
	Log func(ha.Entry)
	// Units reports whether one of the systemd units runs, stops or is about to start. Nil:
	// they are not checked.
	Units func(ctx context.Context, names ...string) (busy bool, err error)
	// Action is the command line of the action program, without its parameters.
	Action []string
	// ForkServer is the socket of a [ForkServer], which makes most of an action's cost
	// unnecessary. If it is "" or does not answer, the program is executed.
	ForkServer string
	// LockDir is a folder for locks. They prevent a second action on a guest while the
	// first still runs, even if the process that started it has died.
	LockDir string
	// Silence is how long the action program may be silent; zero is [DefaultSilence].
	Silence time.Duration
}

// Agent handles the guests of the local node. It is safe for concurrent use.
type Agent struct {
	cfg Config

	loading, patience time.Duration // timeouts for the fork server
}

// New returns an agent.
func New(cfg Config) *Agent {
	cfg.Paths = cfg.Paths.withDefaults()
	if cfg.Silence == 0 {
		cfg.Silence = DefaultSilence
	}
	if cfg.Log == nil {
		cfg.Log = func(ha.Entry) {}
	}
	return &Agent{cfg: cfg, loading: loading, patience: patience}
}

func (a *Agent) log(level ha.Level, sid ha.SID, format string, args ...any) {
	a.cfg.Log(ha.Entry{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}

// Handles reports whether a type of service is a guest.
func (a *Agent) Handles(serviceType string) bool {
	return guest.CheckType(serviceType) == nil
}

// Start starts a guest and waits until the task has ended, which does not prove that the
// guest runs. If the guest has just stopped, it first waits for the clean-up. ended tells
// that this is so.
func (a *Agent) Start(sid ha.SID, ended bool) error {
	first := time.Duration(0)
	if ended && sid.Type() == "vm" {
		first = firstSign
	}
	if runs, err := a.settle(sid, first); runs || err != nil {
		return err
	}
	return a.act(sid, "start")
}

// Shutdown shuts a guest down. A VM is stopped by force after timeout seconds, and any
// guest at once if timeout is "0". "" is 60 seconds. It waits until the task has ended,
// which does not prove that the guest is stopped.
func (a *Agent) Shutdown(sid ha.SID, timeout string) error {
	if timeout == "" {
		timeout = defaultShutdown
	}
	if timeout == "0" {
		return a.act(sid, "stop")
	}
	return a.act(sid, "shutdown", "timeout="+timeout)
}

// Halt stops a guest even if it is locked. A VM has the usual time to shut down. The API
// can only kill a locked container.
func (a *Agent) Halt(sid ha.SID) error {
	if sid.Type() == "vm" {
		return a.act(sid, "shutdown", "timeout="+defaultShutdown, "skiplock=1")
	}
	return a.act(sid, "stop", "skiplock=1")
}

// Migrate moves a guest to another node. A VM is moved live if online is set. Otherwise it
// is shut down first, as every container is. It returns false if the guest is still here.
func (a *Agent) Migrate(sid ha.SID, target string, online bool, _ ha.MigrateOptions) (moved bool, err error) {
	how := "online=0"
	if online && sid.Type() == "vm" {
		how = "online=1"
	} else if err := a.shutDownToMove(sid); err != nil {
		return false, err
	}
	if err := a.act(sid, "migrate", "target="+target, how); err != nil {
		return false, err
	}
	here, err := a.Here(sid)
	return !here && err == nil, err
}

// shutDownToMove shuts a guest down if it runs. If the guest is stopped after that, errors
// of the API do not matter.
func (a *Agent) shutDownToMove(sid ha.SID) error {
	if running, err := a.Running(sid); err != nil || !running {
		return err
	}
	refused := a.Shutdown(sid, "")
	running, err := a.Running(sid)
	if err != nil || !running {
		return err
	}
	if refused != nil {
		return refused
	}
	return fmt.Errorf("service %s does not shut down, and cannot be moved", sid)
}

// Here reports whether the configuration of a guest is on the local node.
func (a *Agent) Here(sid ha.SID) (bool, error) {
	name, err := guest.ConfigName(sid, a.cfg.Node)
	if err != nil {
		return false, err
	}
	here, err := a.cfg.Files.Exists(context.Background(), name)
	if err != nil {
		return false, fmt.Errorf("looking for '%s': %w", name, err)
	}
	return here, nil
}

// Lock returns the lock of a guest whose configuration is on the local node, or "".
func (a *Agent) Lock(sid ha.SID) (string, error) {
	return guest.Lock(context.Background(), a.cfg.Files, sid, a.cfg.Node)
}

// CheckTarget accepts every node.
func (a *Agent) CheckTarget(ha.SID, string, bool) error { return nil }
