// Command pve-ha-lrm is the local resource manager: a daemon on every node that carries out the
// orders of the cluster resource manager.
package main

import (
	"path/filepath"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/node/launch"
	"pveha/internal/node/systemd"
	"pveha/lrm/action"
	"pveha/lrm/agent"
	"pveha/lrm/probe"
	"pveha/lrm/program"
	"pveha/lrm/pve"
	"pveha/lrm/quiet"
	"pveha/lrm/worker"
	"pveha/pmxcfsio"
)

// actionProgram acts on a guest through the API.
const actionProgram = "/usr/libexec/pveha/guest-action"

func main() {
	launch.Main(program.Program(program.ProgramConfig{
		Open: open,
		Agent: func(c launch.Cluster, _ action.Command, log func(ha.Entry)) action.Agent {
			return agent.New(agentConfig(c.Node, c.Files, log))
		},
	}))
}

func open(cfg *pve.Config) (program.Services, error) {
	agents := agentConfig(cfg.Node, cfg.Files, cfg.Log)
	guests := agent.NewWatcher(agents)
	forks := agent.NewForkServer(agent.ForkServerConfig{Action: agents.Action, Socket: agents.ForkServer, Log: cfg.Log})
	// With a client of its own, a read of the probe that hangs takes no slot from the daemon.
	configs, err := pmxcfsio.New(pmxcfsio.Config{})
	if err != nil {
		return program.Services{}, err
	}
	insides := probe.New(probe.Config{Node: cfg.Node, Files: configs})
	cfg.Workers = announced{cfg.Workers, guests, forks.Announce, map[ha.SID]bool{}}
	cfg.Guests, cfg.Probe = guests, insides
	cfg.Bridges = func() []string { return pve.ListBridges(pve.SysClassNet) }
	return program.Services{
		Agent:    agent.New(agents),
		Quiescer: quiet.Quiescer{Guests: guests, Action: actionProgram},
		Start:    forks.Retire, // that of an LRM that has died, or of an earlier release
		Reload:   forks.Retire,
		Close: func() {
			forks.Close()
			insides.Close()
			_ = guests.Close()
		},
	}, nil
}

func agentConfig(node string, files guest.Files, log func(ha.Entry)) agent.Config {
	return agent.Config{
		Node: node, Files: files, Log: log, Units: systemd.New("", log).Busy,
		Action: []string{actionProgram}, LockDir: worker.LockDir(program.RunDir),
		ForkServer: filepath.Join(worker.LockDir(program.RunDir), "guest-action.socket"),
	}
}
