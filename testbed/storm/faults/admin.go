package faults

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/pmxcfsio"
	"pveha/testbed/storm/cluster"
)

// How long the administrator keeps trying, and the time between two tries.
const (
	patience   = 3 * time.Minute
	retryDelay = 10 * time.Second
)

// Administer runs an administrator's action on a node with quorum, under the HA domain lock, and
// retries it for a while if it fails.
func (in *Injector) Administer(words []string, do func(ctx context.Context, fs *pmxcfsio.FS, words []string) error) {
	n := in.Quorate()
	if n == nil {
		return
	}
	n.Start(cluster.NameAdmin, func(p *cluster.Process) {
		fs, begun := p.Client(), in.Loop.Now()
		for in.Loop.Now()-begun < patience {
			err := fs.Domain(context.Background(), store.HADomain, nil, func(ctx context.Context) error {
				return do(ctx, fs, words)
			})
			if err == nil {
				return
			}
			p.Printf("%s: %v", strings.Join(words, " "), err)
			p.Pause(retryDelay)
		}
	})
}

// read returns nil for a missing file.
func read(ctx context.Context, fs *pmxcfsio.FS, name string) ([]byte, error) {
	data, err := fs.Read(ctx, name)
	if errors.Is(err, store.ErrAbsent) {
		return nil, nil
	}
	return data, err
}

// QueueCommand queues a command for the CRM.
func QueueCommand(ctx context.Context, fs *pmxcfsio.FS, words []string) error {
	queued, err := read(ctx, fs, store.CommandsFile)
	if err != nil {
		return err
	}
	return fs.Write(ctx, store.CommandsFile, append(queued, strings.Join(words, " ")+"\n"...))
}

// SetState sets the requested state of a service.
func SetState(ctx context.Context, fs *pmxcfsio.FS, words []string) error {
	text, err := read(ctx, fs, store.ResourcesFile)
	if err != nil {
		return err
	}
	resources, _ := hacfg.ParseResources(store.ResourcesFile, text)
	if err := resources.Change(ha.SID(words[0]), cfgparse.Change{Set: map[string]string{"state": words[1]}}); err != nil {
		return err
	}
	if text, err = resources.Write(); err != nil {
		return err
	}
	return fs.Write(ctx, store.ResourcesFile, text)
}

// writeFile replaces a file with a quoted text.
func writeFile(ctx context.Context, fs *pmxcfsio.FS, words []string) error {
	text, err := strconv.Unquote(strings.Join(words[1:], " "))
	if err != nil {
		return err
	}
	return fs.Write(ctx, words[0], []byte(text))
}
