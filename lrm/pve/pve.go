// Package pve implements lrm.Env for a real node on top of package node, and assembles the daemon and its workers
// into a program ([Program]). The LRM for etcd uses it too, with another store and other services.
package pve

import (
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/supervise"
	"pveha/lrm"
	"pveha/lrm/action"
	"pveha/lrm/internal/systemd"
	"pveha/node"
	"pveha/node/notify"
)

// Config configures the environment.
type Config struct {
	node.Config
	// Workers execute commands. Nil: no command can be started.
	Workers Workers
	// Guests watches running guests. Nil: it is not known whether a guest runs.
	Guests Guests
	// Probe runs health checks. If it is nil, the health of guests is unknown.
	Probe Probe
	// Host examines the node. If it is nil, the LRM does not say whether its node can run guests.
	Host lrm.Host
	// HostChanged is readable when the host has a report that should be published at once. It may be nil.
	HostChanged <-chan struct{}
	// Monitors provide the conditions for the node's status.
	Monitors []Monitor
	// OnPolicies gets the policies whenever the daemon has read them. It must not block, and may be nil.
	OnPolicies func(*policy.Applied)
	// Notify configures notifications to the administrator.
	Notify notify.Config
	// Bridges lists the node's network bridges for its status. It may be nil.
	Bridges func() []string
	// Forgetters are told from time to time which guests still matter.
	Forgetters []Forgetter
	// SystemBus is the address of systemd's D-Bus; "" is the default.
	SystemBus string
}

// Workers executes commands in processes that outlive the daemon. [PoolWorkers] implements
// it.
type Workers interface {
	Start(o action.Command, services map[ha.SID]ha.ServiceConfig) error
	TakeFinished() []action.Finished
	// Acknowledge deletes the results that TakeFinished has returned. The daemon calls it when
	// they are in the status file.
	Acknowledge() error
	// Changed is readable when TakeFinished has new results.
	Changed() <-chan struct{}
}

// Guests watches the guests of the local node. *agent.Watcher implements it.
type Guests interface {
	// Alive reports whether a guest runs, and whether that is known.
	Alive(sid ha.SID) (alive, known bool)
	// Processes, RunState and Kill are those of [lrm.Guests] and [lrm.Strays].
	Processes() ([]ha.SID, error)
	RunState(sid ha.SID) string
	Kill(sid ha.SID) error
	// Changed is readable when a guest has ended since the last call of TakeEnded.
	Changed() <-chan struct{}
	// TakeEnded returns the guests that have ended since its last call.
	TakeEnded() []ha.SID
}

// LRM is the environment of a local resource manager.
type LRM struct {
	*node.Node
	agent          *node.Lock
	workers        Workers
	guests         Guests
	probe          Probe
	host           lrm.Host
	hostChanged    <-chan struct{}
	monitors       []Monitor
	onPolicies     func(*policy.Applied)
	bridges        func() []string
	systemd        *systemd.Manager
	hadLock        bool // this process has held the lock before
	unacknowledged bool // results of workers are not in the status file yet

	forgetters []Forgetter
	forgotAt   time.Duration // by Boot

	notifier      notify.Config
	notifications *notify.Queue
	logging       supervise.Group // writes to the cluster log
}

var _ lrm.Env = (*LRM)(nil)

// New returns the environment of an LRM. It changes nothing.
func New(cfg Config) (*LRM, error) {
	n, err := node.New(cfg.Config, node.LRM)
	if err != nil {
		return nil, err
	}
	return &LRM{
		Node:     n,
		agent:    n.Lock(store.AgentLock(cfg.Node), true),
		workers:  cfg.Workers,
		guests:   cfg.Guests,
		probe:    cfg.Probe,
		host:     cfg.Host,
		monitors: cfg.Monitors,
		bridges:  cfg.Bridges,
		systemd:  systemd.New(cfg.SystemBus, n.Log),

		hostChanged:   cfg.HostChanged,
		forgetters:    cfg.Forgetters,
		onPolicies:    cfg.OnPolicies,
		notifier:      cfg.Notify,
		notifications: notify.New(cfg.Notify, n.Log),
	}, nil
}

// LocalHost implements [lrm.HostChecker].
func (l *LRM) LocalHost() lrm.Host { return l.host }

// Policies implements [policy.Source].
func (l *LRM) Policies() *policy.Applied {
	applied := l.Node.Policies()
	if l.onPolicies != nil {
		l.onPolicies(applied)
	}
	return applied
}

// ShutdownPolicy returns the configured policy for the services of a node that goes down.
func (l *LRM) ShutdownPolicy() (ha.ShutdownPolicy, error) {
	dc, err := l.Datacenter()
	if err != nil {
		return "", err
	}
	if dc.HA.ShutdownPolicy == "" {
		return hacfg.DefaultShutdownPolicy, nil
	}
	return dc.HA.ShutdownPolicy, nil
}

// MaxWorkers returns how many commands may run at once.
func (l *LRM) MaxWorkers() (int, error) {
	dc, err := l.Datacenter()
	if err != nil {
		return 0, err
	}
	if dc.MaxWorkers == 0 {
		return hacfg.DefaultMaxWorkers, nil
	}
	return dc.MaxWorkers, nil
}
