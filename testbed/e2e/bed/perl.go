package bed

import (
	"errors"
	"os"
	"os/signal"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	crmpve "pveha/crm/pve"
	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/internal/safety"
	"pveha/lrm/action"
	"pveha/lrm/agent"
	lrmpve "pveha/lrm/pve"
	"pveha/lrm/worker"
	hanode "pveha/node"
	"pveha/node/linkwatch"
	"pveha/pmxcfsio"
	"pveha/pmxcfsio/ipcc"
	"pveha/testbed/perlstack/perlcrm"
	"pveha/testbed/perlstack/perllrm"
)

// The daemons of the Perl stack are simulated by the reference, which makes the same
// decisions. They have the same timing, do not react to events, and do not use systemd.
const (
	// PerlDir is the directory with these daemons and their programs inside a node.
	PerlDir = "/usr/lib/perl-standin"

	standInPerlCRM = "perl-crm"
	standInPerlLRM = "perl-lrm"
	perlWorker     = "worker" // first argument of the process that executes an order
	perlOrders     = "/run/perl-lrm"
)

// Perl adds the daemons of the Perl stack. They are not started automatically.
func (l *Layer) Perl() error {
	var problems []error
	for _, name := range []string{standInPerlCRM, standInPerlLRM, standInMux, standInAction} {
		problems = append(problems, l.Link("/"+standInProgram, filepath.Join(PerlDir, name)))
	}
	return errors.Join(problems...)
}

// perlDaemon is a daemon with a function that wakes it.
type perlDaemon struct {
	iterate func() (bool, error)
	stop    func()
	waker   *hanode.Waker
}

func sayEntry(e ha.Entry) { complain("%s %s", e.Level, e.Text) }

// runPerl runs rounds until the daemon has ended after a SIGTERM.
func runPerl(open func() (perlDaemon, error)) int {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGTERM)
	d, err := open()
	if err != nil {
		return complain("%v", err)
	}
	asked := make(chan struct{})
	go func() {
		<-signals
		close(asked)
		for { // a round may begin between the signal and the wake
			d.waker.Wake()
			time.Sleep(100 * time.Millisecond)
		}
	}()
	for {
		select {
		case <-asked:
			d.stop()
		default:
		}
		alive, err := d.iterate()
		if err != nil {
			complain("%v", err)
			time.Sleep(time.Second)
		}
		if !alive {
			return 0
		}
	}
}

// perlEnvironment returns the environment of both daemons.
func perlEnvironment() (hanode.Config, *pmxcfsio.FS, error) {
	node, err := daemon.NodeName()
	if err != nil {
		return hanode.Config{}, nil, err
	}
	fs, err := pmxcfsio.New(pmxcfsio.Config{IPC: ipcc.New(ipcc.Config{})})
	return hanode.Config{
		Node: node, Files: hanode.Pmxcfs{FS: fs}, Log: sayEntry, Waker: hanode.NewWaker(), Links: linkwatch.Config{Off: true},
		StateDir: "/run/perl-standin",
	}, fs, err
}

func openPerlCRM() (perlDaemon, error) {
	cfg, _, err := perlEnvironment()
	if err != nil {
		return perlDaemon{}, err
	}
	env, err := crmpve.New(crmpve.Config{Config: cfg})
	if err != nil {
		return perlDaemon{}, err
	}
	d := perlcrm.New(ofRelease(env), perlcrm.Config{})
	return perlDaemon{d.Iterate, d.RequestShutdown, cfg.Waker}, nil
}

func openPerlLRM() (perlDaemon, error) {
	cfg, fs, err := perlEnvironment()
	if err != nil {
		return perlDaemon{}, err
	}
	pool, err := worker.Open(worker.Config{
		Dir: perlOrders, Command: []string{filepath.Join(PerlDir, standInPerlLRM), perlWorker}, Log: sayEntry,
	})
	if err != nil {
		return perlDaemon{}, err
	}
	env, err := lrmpve.New(lrmpve.Config{Config: cfg, Workers: perlWorkers{lrmpve.PoolWorkers{Pool: pool}}})
	if err != nil {
		return perlDaemon{}, err
	}
	d := perllrm.New(env, perlAgent(cfg, fs), perllrm.Config{Adopted: pool.ClaimAdopted()})
	return perlDaemon{d.Iterate, d.RequestShutdown, cfg.Waker}, nil
}

func perlAgent(cfg hanode.Config, fs *pmxcfsio.FS) *agent.Agent {
	return agent.New(agent.Config{
		Node: cfg.Node, Files: fs, Log: cfg.Log,
		Action: []string{filepath.Join(PerlDir, standInAction)}, LockDir: worker.LockDir(perlOrders),
	})
}

// runPerlLRM runs the LRM, or executes one of its orders.
func runPerlLRM(args []string) int {
	if len(args) == 2 && args[0] == perlWorker {
		return worker.Child(args[1], carryOutAsPerl, sayEntry)
	}
	return runPerl(openPerlLRM)
}

func carryOutAsPerl(job worker.Job) action.Outcome {
	cfg, fs, err := perlEnvironment()
	if err != nil {
		return action.Outcome{Code: ha.ExitNotRun, Err: err}
	}
	return perllrm.Execute(place{cfg}, perlAgent(cfg, fs), job.Command, job.Service, job.Configured)
}

// place is the environment in which an order is executed.
type place struct{ cfg hanode.Config }

func (p place) Log(e ha.Entry)   { p.cfg.Log(e) }
func (p place) NodeName() string { return p.cfg.Node }

// perlWorkers starts guests without any check, as the Perl LRM does.
type perlWorkers struct{ lrmpve.PoolWorkers }

func (w perlWorkers) Start(cmd action.Command, services map[ha.SID]ha.ServiceConfig) error {
	cmd.Permit = safety.DelegatedStart(cmd.SID)
	return w.PoolWorkers.Start(cmd, services)
}
