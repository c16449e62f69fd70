package launch

import (
	"context"

	"pveha/internal/clock"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/supervise"
	"pveha/node"
	"pveha/node/cpg"
	"pveha/node/hang"
)

// alerter is the environment of the LRM, which is the daemon that watches the other members.
type alerter interface{ Alert(subject, text string) }

// monitorHangs starts the monitor of pmxcfs. Nothing waits for its end, because it holds nothing that outlasts the process.
func monitorHangs(ctx context.Context, cluster Cluster, env Environment, log func(ha.Entry), record history.Sink) {
	files, isPmxcfs := cluster.Files.(node.Pmxcfs)
	if !isPmxcfs {
		return
	}
	monitor := &hang.Monitor{
		Files: files, Groups: &cpg.Client{Name: cpg.DefaultName}, IsMute: files.IsMute, Sleep: clock.System{}.Sleep, Log: log, Record: record,
	}
	if lrm, isLRM := env.(alerter); isLRM {
		monitor.Alert = lrm.Alert
	}
	supervise.Go(supervise.Hangs, func() { monitor.Run(ctx) })
}
