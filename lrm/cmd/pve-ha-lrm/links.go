package main

import (
	"context"
	"path/filepath"

	"pveha/internal/supervise"
	"pveha/lrm/pve"
	"pveha/node/linkwatch"
)

// monitorLinks starts to report the links of the node's bridges.
func monitorLinks(cfg *pve.Config) (stop func()) {
	monitor := linkwatch.NewMonitor(linkwatch.MonitorConfig{
		Bridges: true, Interfaces: linkwatch.InterfacesFile, Uplinks: filepath.Join(pve.RunDir, "uplinks.json"), Log: cfg.Log,
	})
	cfg.Monitors = append(cfg.Monitors, monitor)
	ctx, cancel := context.WithCancel(context.Background())
	supervise.Go(supervise.Links, func() { monitor.Run(ctx) })
	return cancel
}
