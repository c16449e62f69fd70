package pve

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
	"pveha/lrm/remains"
	"pveha/lrm/worker"
	"pveha/node"
	"pveha/node/launch"
	"pveha/node/notify"
)

// RunDir is the directory for results of workers. It is empty after a boot.
const RunDir = "/run/pve-ha-lrm"

const (
	programName = "pve-ha-lrm"
	// stopWait is the stop timeout of the daemon, as in the Perl stack. It allows for guests that shut down or
	// migrate.
	stopWait = time.Hour
	// workerVerb is the subcommand that runs a worker.
	workerVerb = "worker"
)

// ProgramConfig holds what differs between the LRM for Proxmox VE and the LRM for etcd.
type ProgramConfig struct {
	Store  func() (launch.Cluster, error) // see [launch.Program]
	Notify notify.Config                  // see [launch.Program]
	// Open completes the configuration of the daemon's environment, which has the node and the workers.
	Open func(*Config) (Services, error)
	// Agent returns the agent of a worker, for its one command.
	Agent func(c launch.Cluster, o action.Command, log func(ha.Entry)) action.Agent
}

// Services holds the daemon's components that depend on the kind of service.
type Services struct {
	Agent    action.Agent
	Quiescer Quiescer // nil: a node that is cut off is always reset
	Start    func()   // is called before the first round
	Reload   func()   // may be nil
	Close    func()
	// Deactivate requests the release of the volumes of services that the Quiescer has stopped. It must not block, and
	// may be nil.
	Deactivate func(stopped []ha.SID)
}

// Program assembles the program pve-ha-lrm: the daemon and its worker subcommand.
func Program(c ProgramConfig) launch.Program {
	p := launch.Program{Name: programName, StopWait: stopWait, Store: c.Store, Notify: c.Notify, Open: c.open}
	p.Verbs = map[string]func([]string) int{workerVerb: func(args []string) int { return c.runWorker(p.OpenStore, args) }}
	p.Verbs[remains.FlushVerb] = remains.FlushMain
	return p
}

func (c ProgramConfig) open(cfg node.Config) (launch.Parts, error) {
	program, err := os.Executable()
	if err != nil {
		return launch.Parts{}, fmt.Errorf("cannot start workers: %w", err)
	}
	// The executable may be a multi-call binary with another name, which chooses its role by argv[0].
	pool, err := worker.Open(worker.Config{Dir: RunDir, Command: []string{program, workerVerb}, Name: calledBy(program), Log: cfg.Log})
	if err != nil {
		return launch.Parts{}, err
	}
	environment := Config{Config: cfg, Workers: PoolWorkers{Pool: pool}, Forgetters: []Forgetter{pool.Forget}}
	services, err := c.Open(&environment)
	if err != nil {
		return launch.Parts{}, err
	}
	env, err := New(environment)
	if err != nil {
		return launch.Parts{}, err
	}
	return launch.Parts{
		Environment: env,
		Start: func() launch.Rounds {
			services.Start()
			own := lrm.Config{Adopted: pool.ClaimAdopted(), Record: cfg.Record, Boot: cfg.Boot, Disk: env.LocalFiles()}
			if services.Quiescer != nil {
				own.Isolation = Isolation{LRM: env, Quiescer: services.Quiescer, File: ha.IsolationFile, Deactivate: services.Deactivate}
			}
			return lrm.New(env, services.Agent, own)
		},
		Reload: services.Reload,
		Close: func() { // workers keep running
			services.Close()
			_ = pool.Close()
		},
	}, nil
}

// calledBy returns the path of the program with the name of the daemon.
func calledBy(program string) string { return filepath.Join(filepath.Dir(program), programName) }
