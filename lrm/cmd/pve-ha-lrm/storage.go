package main

import (
	"context"
	"path/filepath"

	"pveha/internal/supervise"
	"pveha/lrm/agent"
	"pveha/lrm/pve"
	"pveha/lrm/storage"
	"pveha/node"
	"pveha/node/replication"
	"pveha/node/storageprobe"
	"pveha/pmxcfsio"
)

// monitorStorage starts to report the node's storages and replication jobs.
func monitorStorage(cfg *pve.Config) (stop func(), err error) {
	files, err := pmxcfsio.New(pmxcfsio.Config{}) // a hung read must not use up one of the daemon's slots
	if err != nil {
		return nil, err
	}
	guests := agent.New(agentConfig(cfg.Node, files, cfg.Log))
	monitor := storage.NewMonitor(storage.MonitorConfig{
		Node: cfg.Node, Files: files, Cluster: &node.UsageLogger{Store: cfg.Files, Log: cfg.Log},
		Action: []string{actionProgram}, Processes: cfg.Guests.Processes,
		Probe: storageprobe.Config{LockDir: filepath.Join(pve.RunDir, "probes")}, ReplicationState: replication.StateFile,
		WatchDisks: guests.WatchDisks,
	})
	cfg.Monitors = append(cfg.Monitors, monitor)
	cfg.OnPolicies = monitor.SetPolicies
	ctx, cancel := context.WithCancel(context.Background())
	supervise.Go(supervise.Storage, func() { monitor.Run(ctx) })
	return cancel, nil
}
