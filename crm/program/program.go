// Package program puts the daemon pve-ha-crm together, for any cluster store.
package program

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
	"pveha/node/notify"
)

// Config is what differs between the stores.
type Config struct {
	Store  func() (launch.Cluster, error) // see [launch.Program]
	Notify notify.Config
	// Tap may make the events of the daemon go somewhere else too, until end is called. Nil: nowhere.
	Tap func(*node.Config) (end func(), err error)
}

// CRM returns the program.
func CRM(c Config) launch.Program {
	return launch.Program{
		Name:     "pve-ha-crm",
		StopWait: time.Minute, // as the Perl stack
		Store:    c.Store,
		Notify:   c.Notify,
		Open:     c.open,
	}
}

func (c Config) open(cfg node.Config) (parts launch.Parts, err error) {
	if err := process.NoCoreDumps(); err != nil {
		cfg.Log(ha.Entry{Level: ha.LevelWarning, Text: fmt.Sprintf("a core dump could show passwords of fence devices - %v", err)})
	}
	recorded := cfg.Record != nil
	if c.Tap != nil {
		if parts.Close, err = c.Tap(&cfg); err != nil {
			return launch.Parts{}, err
		}
	}
	env, err := pve.New(pve.Config{Config: cfg, Notify: c.Notify})
	if err != nil {
		return launch.Parts{}, err
	}
	core := crm.Config{Record: cfg.Record}
	if recorded {
		core.Observer = &supervisedObserver{observer: replay.NewRecorder(cfg.Record)}
	}
	parts.Environment, parts.Start = env, func() launch.Rounds { return crm.New(env, core) }
	return parts, nil
}
