package main

import (
	"context"
	"time"

	"pveha/crm/pve"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/supervise"
	"pveha/node"
	"pveha/pmxcfsio"
	"pveha/pmxcfsio/ipcc"
)

// lastLinesTimeout is how long the end of the daemon waits for the cluster log.
const lastLinesTimeout = 2 * time.Second

// addClusterLog makes the events of the daemon go to the cluster log too, until end is called. It has a
// connection of its own, made for the first line, so that no call of a round waits behind one of its.
func addClusterLog(cfg *node.Config) (end func(), err error) {
	ipc := ipcc.New(ipcc.Config{})
	files, err := pmxcfsio.New(pmxcfsio.Config{IPC: ipc})
	if err != nil {
		return nil, err
	}
	writer := pve.StartClusterLog(func(line ha.Entry) error { return files.Log(context.Background(), "pve-ha-crm", line) }, cfg.Log)
	recorder := cfg.Record
	cfg.Record = func(e history.Event) {
		supervise.Call(supervise.ClusterLog, func() { writer.Record(e) })
		recorder.Record(e)
	}
	return func() {
		writer.Close(lastLinesTimeout)
		_ = ipc.Close() // the process ends
	}, nil
}
