// Command pve-ha-lrm is the local resource manager: a daemon on every node that executes the
// commands of the cluster resource manager.
package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"pveha/internal/clock"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/lrm/action"
	"pveha/lrm/agent"
	"pveha/lrm/internal/systemd"
	"pveha/lrm/probe"
	"pveha/lrm/pve"
	"pveha/lrm/pve/selfcheck"
	"pveha/lrm/quiesce"
	"pveha/lrm/remains"
	"pveha/lrm/worker"
	"pveha/node/launch"
	"pveha/node/sealcmd"
	"pveha/pmxcfsio"
	"pveha/watchdogmux/wdconfig"
)

// actionProgram acts on a guest through the API.
const actionProgram = "/usr/libexec/pveha/guest-action"

func main() {
	program := pve.Program(pve.ProgramConfig{
		Open: open,
		Agent: func(c launch.Cluster, _ action.Command, log func(ha.Entry)) action.Agent {
			return agent.New(agentConfig(c.Node, c.Files, log))
		},
	})
	machine := sealcmd.Machine{Root: "/", Boot: launch.BootID(), Clock: clock.System{}, Stdout: os.Stdout, Stderr: os.Stderr}
	program.Verbs["seal"] = machine.Seal
	program.Verbs["unseal"] = machine.Unseal
	launch.Main(program)
}

func open(cfg *pve.Config) (pve.Services, error) {
	agents := agentConfig(cfg.Node, cfg.Files, cfg.Log)
	guests := agent.NewWatcher(agents)
	forks := agent.NewForkServer(agent.ForkServerConfig{Action: agents.Action, Socket: agents.ForkServer, Log: cfg.Log})
	// The probe has its own client, so that a hung read does not use up one of the daemon's slots.
	configs, err := pmxcfsio.New(pmxcfsio.Config{})
	if err != nil {
		return pve.Services{}, err
	}
	prober := probe.New(probe.Config{Node: cfg.Node, Files: configs})
	workers := announced{cfg.Workers, guests, forks.Announce, map[ha.SID]bool{}}
	cfg.Workers = workers
	cfg.Forgetters = append(cfg.Forgetters, workers.forget, guests.Forget)
	cfg.Guests, cfg.Probe = guests, prober
	cfg.Bridges = func() []string { return pve.ListBridges(pve.SysClassNet) }
	stopStorage, err := monitorStorage(cfg)
	if err != nil {
		return pve.Services{}, err
	}
	stopLinks := monitorLinks(cfg)
	deactivator, err := newDeactivator(cfg)
	if err != nil {
		return pve.Services{}, err
	}
	profile, err := newProfileCopy(cfg)
	if err != nil {
		return pve.Services{}, err
	}
	ctx, stopBackground := context.WithCancel(context.Background())
	if err := examineHost(ctx, cfg, agent.New(agents), profile); err != nil {
		stopBackground()
		return pve.Services{}, err
	}
	supervise.Go(supervise.Guests, func() { deactivator.Run(ctx) })
	return pve.Services{
		Agent:      agent.New(agents),
		Quiescer:   quiesce.Quiescer{Guests: guests, Action: actionProgram},
		Deactivate: deactivator.AddContainers,
		Start:      forks.Retire, // replace the server of a crashed LRM or of an earlier release
		Reload:     forks.Retire,
		Close: func() {
			profile.Update(ctx) // a reboot may follow at once on a change
			stopBackground()
			stopLinks()
			stopStorage()
			forks.Close()
			prober.Close()
			_ = guests.Close()
		},
	}, nil
}

func newProfileCopy(cfg *pve.Config) (*selfcheck.ProfileCopy, error) {
	files, err := pmxcfsio.New(pmxcfsio.Config{}) // a hung read must not use up one of the daemon's slots
	return &selfcheck.ProfileCopy{Cluster: files, Path: wdconfig.InheritedFile, Log: cfg.Log}, err
}

func newDeactivator(cfg *pve.Config) (*agent.Deactivator, error) {
	files, err := pmxcfsio.New(pmxcfsio.Config{}) // a hung read must not use up one of the daemon's slots
	if err != nil {
		return nil, err
	}
	hasFault := func(storage string) bool {
		return slices.ContainsFunc(cfg.Monitors, func(m pve.Monitor) bool { return m.Conditions().Storages[storage].Fault != "" })
	}
	return agent.NewDeactivator(agent.DeactivatorConfig{
		Agent: agentConfig(cfg.Node, files, cfg.Log), Guests: cfg.Files.Guests, HasFault: hasFault,
	}), nil
}

func agentConfig(node string, files guest.Files, log func(ha.Entry)) agent.Config {
	return agent.Config{
		Node: node, Files: files, Log: log, Units: systemd.New("", log).Busy,
		Action: []string{actionProgram}, LockDir: worker.LockDir(pve.RunDir),
		Remains:    &remains.Tracker{Dir: worker.LockDir(pve.RunDir)},
		ForkServer: filepath.Join(worker.LockDir(pve.RunDir), "guest-action.socket"),
	}
}
