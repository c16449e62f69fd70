package observer

import (
	"context"
	"os"
	"sync"
	"time"

	"pveha/crm/pve"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/node"
	"pveha/node/linkwatch"
	"pveha/node/recorder"
	"pveha/pmxcfsio"
	"pveha/watchdogmux/wdconfig"
)

// Dir is the directory of the observer's record. pve-ha-go moves that to [recorder.DefaultDir].
const Dir = "/var/lib/pve-ha-observer/history"

// WatchConfig is what the daemon needs.
type WatchConfig struct {
	Node string
	Boot string // differs for each boot of the node
	Root string // of pmxcfs; "": the usual one
	Dir  string
	Log  func(ha.Entry)
	// Program is the file of this program. Once it is gone, the daemon ends after [Linger].
	Program string
}

// Linger is how long the daemon keeps running after its package was removed. dpkg removes the package
// before it unpacks pve-ha-go, which stops the daemon once its own LRM records the history.
const Linger = 10 * time.Minute

// Watch watches until the context ends.
func Watch(ctx context.Context, cfg WatchConfig) error {
	fs, err := pmxcfsio.NewReadOnly(cfg.Root, nil)
	if err != nil {
		return err
	}
	record := recorder.Open(recorder.Config{Dir: cfg.Dir, Source: history.SourceOf(cfg.Node, history.Observer), Settings: wdconfig.File, Log: cfg.Log})
	defer record.Close()
	quiet := node.Config{Node: cfg.Node, Files: node.Pmxcfs{FS: fs}, Links: linkwatch.Config{Off: true}, WatchdogSocket: os.DevNull, StateDir: cfg.Dir}
	thrifty := quiet
	thrifty.Files = &versionCache{Store: quiet.Files}
	master, err := pve.New(pve.Config{Config: thrifty}) // the Perl daemons log what is wrong with the files
	if err != nil {
		return err
	}
	defer master.Close()
	quiet.Record = record.Record
	witness, err := node.New(quiet, node.Daemon{Name: string(history.Observer), RecordsChanges: true, Unprivileged: true})
	if err != nil {
		return err
	}
	defer witness.Close()

	ctx, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	changed, queued := make(chan struct{}, 1), make(chan struct{}, 1)
	watching.Go(func() {
		witness.Watch(ctx, store.WatchConfig{Interval: time.Second}, nil, func(e store.Event) bool {
			switch {
			case e.File == store.CommandsFile:
				signal(queued)
			case e.File == store.ManagerStatusFile, e.Change == store.MembersChanged:
				signal(changed)
			}
			return true
		})
	})
	cfg.compare(ctx, newObserver(master, cfg.Boot, record.Record), changed, queued)
	return nil
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (cfg WatchConfig) compare(ctx context.Context, c *observer, changed, queued <-chan struct{}) {
	due, reported := time.NewTimer(0), ""
	defer due.Stop()
	for installed := time.Now(); time.Since(installed) < Linger; {
		select {
		case <-ctx.Done():
			return
		case <-queued:
			_ = c.LookAtQueue() // the next poll finds out what it has missed
			continue
		case <-changed:
		case <-due.C:
		}
		next, err := c.Look()
		due.Reset(time.Duration(next) * time.Second)
		if err == nil {
			reported = ""
		} else if err.Error() != reported {
			reported = err.Error()
			cfg.Log(ha.Entry{Level: ha.LevelWarning, Text: "decisions are not compared while the cluster cannot be read: " + reported})
		}
		if _, err := os.Stat(cfg.Program); err == nil {
			installed = time.Now()
		}
	}
}
