// Command pve-ha-crm is the daemon of the cluster resource manager: one runs on
// every node, and one of them decides for the cluster.
package main

import (
	"fmt"
	"time"

	"pveha/crm"
	"pveha/crm/pve"
	"pveha/crm/replay"
	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/node"
	"pveha/node/launch"
)

func main() {
	launch.Main(launch.Program{
		Name:     "pve-ha-crm",
		StopWait: time.Minute, // as the Perl stack
		Open:     open,
	})
}

func open(cfg node.Config) (launch.Parts, error) {
	if err := process.NoCoreDumps(); err != nil {
		cfg.Log(ha.Entry{Level: ha.LevelWarning, Text: fmt.Sprintf("a core dump could show passwords of fence devices - %v", err)})
	}
	recorded := cfg.Record != nil
	endClusterLog, err := addClusterLog(&cfg)
	if err != nil {
		return launch.Parts{}, err
	}
	env, err := pve.New(pve.Config{Config: cfg})
	if err != nil {
		return launch.Parts{}, err
	}
	core := crm.Config{Record: cfg.Record}
	if recorded {
		core.Observer = replay.NewTape(cfg.Record)
	}
	return launch.Parts{Environment: env, Start: func() launch.Rounds { return crm.New(env, core) }, Close: endClusterLog}, nil
}
