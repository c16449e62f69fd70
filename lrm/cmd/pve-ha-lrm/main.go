// Command pve-ha-lrm is the local resource manager: a daemon on every node that carries out the
// orders of the cluster resource manager.
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/agent"
	"pveha/lrm/probe"
	"pveha/lrm/pve"
	"pveha/lrm/worker"
	"pveha/node"
	"pveha/node/bridges"
	"pveha/node/launch"
	"pveha/node/systemd"
	"pveha/pmxcfsio"
)

const (
	name = "pve-ha-lrm"
	// stopWait is that of the Perl stack. A stop waits for guests that shut down or move away.
	stopWait = time.Hour
	// workerVerb is the command that carries out an order in its own process.
	workerVerb = "worker"
	// runDir is the folder for results of workers. It is empty after a boot.
	runDir = "/run/pve-ha-lrm"
	// actionProgram acts on a guest through the API.
	actionProgram = "/usr/libexec/pveha/guest-action"
)

func main() {
	launch.Main(launch.Program{
		Name: name, StopWait: stopWait, Open: open,
		Verbs: map[string]func([]string) int{workerVerb: carryOut},
	})
}

func open(cfg node.Config) (launch.Parts, error) {
	program, err := os.Executable()
	if err != nil {
		return launch.Parts{}, fmt.Errorf("cannot start workers: %w", err)
	}
	pool, err := worker.Open(worker.Config{Dir: runDir, Command: []string{program, workerVerb}, Log: cfg.Log})
	if err != nil {
		return launch.Parts{}, err
	}
	agents := agentConfig(cfg.Node, cfg.Files, cfg.Log)
	guests := agent.NewWatcher(agents)
	forks := agent.NewForkServer(agent.ForkServerConfig{Action: agents.Action, Socket: agents.ForkServer, Log: cfg.Log})
	// With a client of its own, a read of the probe that hangs takes no slot from the daemon.
	configs, err := pmxcfsio.New(pmxcfsio.Config{})
	if err != nil {
		return launch.Parts{}, err
	}
	insides := probe.New(probe.Config{Node: cfg.Node, Files: configs})
	env, err := pve.New(pve.Config{
		Config:  cfg,
		Workers: announced{pve.PoolWorkers{Pool: pool}, guests, forks.Announce, map[ha.SID]bool{}},
		Guests:  guests,
		Probe:   insides,
		Bridges: func() []string { return bridges.List(bridges.SysDir) },
	})
	if err != nil {
		return launch.Parts{}, err
	}
	return launch.Parts{
		Environment: env,
		Start: func() launch.Rounds {
			forks.Retire() // that of an LRM that has died, or of an earlier release
			return lrm.New(env, agent.New(agents), lrm.Config{Adopted: pool.Adopted(), Record: cfg.Record, Boot: boot()})
		},
		Reload: forks.Retire,
		Close: func() { // workers go on
			forks.Close()
			insides.Close()
			_ = guests.Close()
			_ = pool.Close()
		},
	}, nil
}

// boot returns the first digits of the ID that the kernel has made up for this boot, "" if there is none.
func boot() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return fmt.Sprintf("%.8s", id)
}

func agentConfig(node string, files guest.Files, log func(ha.Entry)) agent.Config {
	return agent.Config{
		Node: node, Files: files, Log: log, Units: systemd.New("", log).Busy,
		Action: []string{actionProgram}, LockDir: worker.LockDir(runDir),
		ForkServer: filepath.Join(worker.LockDir(runDir), "guest-action.socket"),
	}
}
