package agent

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/remains"
)

// DefaultSilence is how long the action program may go without output. While a task runs, it reports every 5
// seconds, but before that it silently checks parameters and storages. Ten minutes is far more than the cluster
// file system or a storage needs if it recovers at all.
const DefaultSilence = 10 * time.Minute

// Paths are the directories with information on guests. An empty field is the default.
type Paths struct {
	Proc       string // /proc
	Run        string // /run: with qemu-server/ID.pid, ID.qmp, ID.cleanup and ID.reboot
	Cgroup     string // the mount point of cgroup v2: with lxc/ID, and qmeventd's
	Lock       string // /run/lock: with the locks of the API for changes of configurations
	Containers string // /var/lib/lxc: with ID/reboot
}

func (p Paths) withDefaults() Paths {
	return Paths{
		Proc:       cmp.Or(p.Proc, "/proc"),
		Run:        cmp.Or(p.Run, "/run"),
		Cgroup:     cmp.Or(p.Cgroup, systemCgroupRoot()),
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
	// ForkServer is the socket of a [ForkServer], which saves loading the API for each action. If it is "" or does
	// not answer, the program is executed directly.
	ForkServer string
	// LockDir is a directory for locks. They prevent a second action on a guest while the
	// first still runs, even if the process that started it has died.
	LockDir string
	// Remains verifies that stopped guests can no longer write. Nil: that is not verified.
	Remains *remains.Tracker
	// Silence is how long the action program may be silent; zero is [DefaultSilence].
	Silence time.Duration
}

// Agent handles the guests of the local node. It is safe for concurrent use.
type Agent struct {
	cfg Config

	loading, patience time.Duration // timeouts for the fork server
	resumeLimit       time.Duration

	mu      sync.Mutex
	givenUp map[ha.SID]time.Time // when the wait for a guest's clean-up last timed out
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
	return &Agent{cfg: cfg, loading: loadTimeout, patience: forkTimeout, resumeLimit: resumeLimit, givenUp: map[ha.SID]time.Time{}}
}

func (a *Agent) log(level ha.Level, sid ha.SID, format string, args ...any) {
	a.cfg.Log(ha.Entry{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}

// Handles reports whether a type of service is a guest.
func (a *Agent) Handles(serviceType string) bool {
	return guest.CheckType(serviceType) == nil
}

// Start starts a guest and waits for the task, whose completion does not guarantee that the guest runs. If the
// guest has only just exited, which ended indicates, it first waits for the clean-up.
func (a *Agent) Start(sid ha.SID, ended bool) error {
	first := time.Duration(0)
	if ended && sid.Type() == "vm" {
		first = firstSign
	}
	if runs, err := a.awaitCleanup(sid, first); runs || err != nil {
		return err
	}
	return a.act(sid, "start")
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
