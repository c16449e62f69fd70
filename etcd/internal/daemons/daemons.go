// Package daemons has the main functions of the CRM and the LRM of a cluster on etcd.
package daemons

import (
	"context"
	"path/filepath"
	"time"

	crmprogram "pveha/crm/program"
	"pveha/etcd/internal/address"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/unit"
	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/lrm/action"
	"pveha/lrm/pve"
	"pveha/node/launch"
	"pveha/node/linkwatch"
	"pveha/node/notify"
	"pveha/node/storageprobe"
)

var hook = notify.Config{Program: []string{settings.Local.Hook()}, Optional: true}

var lockDir = filepath.Join(pve.RunDir, "units")

// CRM is the program pve-ha-crm. It ends the process.
func CRM() { launch.Main(crmprogram.CRM(crmprogram.Config{Store: openStore, Notify: hook})) }

// LRM is the program pve-ha-lrm. It ends the process.
func LRM() {
	launch.Main(pve.Program(pve.ProgramConfig{
		Store: openStore, Notify: hook, Open: openUnits,
		Agent: func(c launch.Cluster, o action.Command, log func(ha.Entry)) action.Agent {
			return newAgent(unit.Config{Node: c.Node, Files: c.Files, Log: log, LockDir: lockDir}, o)
		},
	}))
}

func openStore() (launch.Cluster, error) {
	name, err := daemon.NodeName()
	if err != nil {
		return launch.Cluster{}, err
	}
	files, err := settings.Open()
	if err != nil {
		return launch.Cluster{}, err
	}
	return launch.Cluster{Node: name, Files: files, Close: files.Close}, nil
}

func openUnits(cfg *pve.Config) (pve.Services, error) {
	units := unit.Config{Node: cfg.Node, Files: cfg.Files, Log: cfg.Log, LockDir: lockDir}
	watcher := unit.NewWatcher(units)
	supervisor := unit.NewSupervisor(watcher)
	addresses := address.NewWatcher(addressesOf(units), time.Second, watcher.Wake)
	cfg.FastRounds = true
	ctx, stop := context.WithCancel(context.Background())
	cfg.Guests, cfg.Probe, cfg.Notify = services{supervisor, addresses}, unit.NewProbe(ctx, watcher), hook
	needs := unitNeeds{
		local:  addresses.Node,
		links:  linkwatch.NewMonitor(linkwatch.MonitorConfig{Log: cfg.Log}),
		mounts: newMountMonitor(storageprobe.Config{LockDir: filepath.Join(pve.RunDir, "probes")}),
	}
	cfg.Monitors = append(cfg.Monitors, addresses.LinkMonitor(), needs.links, needs.mounts)
	var loops supervise.Group
	return pve.Services{
		Agent: newAgent(units, action.Command{}),
		Quiescer: silencer{workersIn(pve.RunDir).end, func(sid ha.SID) (stopper, func()) {
			if sid.Type() == ha.AddressType {
				return address.Agent{Config: addressesOf(units), Command: action.OwnStop(sid)}, func() {}
			}
			agent := unit.NewAgent(units, action.OwnStop(sid))
			return agent, agent.Close
		}},
		Start: func() {
			loops.Go(supervise.Guests, func() { watcher.Run(ctx) })
			loops.Go(supervise.Guests, func() { supervisor.Run(ctx) })
			loops.Go(supervise.Guests, func() { addresses.Run(ctx) })
			loops.Go(supervise.Links, func() { addresses.LinkMonitor().Run(ctx) })
			loops.Go(supervise.Policies, func() { needs.run(ctx) })
			loops.Go(supervise.Links, func() { needs.links.Run(ctx) })
			loops.Go(supervise.Storage, func() { needs.mounts.run(ctx) })
		},
		Close: func() {
			stop()
			loops.Wait()
		},
	}, nil
}
