// Package owner implements what unit and address services have in common: which node owns a
// service, how ownership is transferred, and how a node publishes that it cannot start a service.
package owner

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// Node is the local node.
type Node struct {
	Name  string
	Files store.Store
	// LockDir is a directory below /run for [Node.Exclude].
	LockDir string
}

// Owns reports whether the named service belongs to this node. Without quorum, the answer may be
// stale.
func (n Node) Owns(ctx context.Context, name string) (bool, error) {
	return n.Files.Exists(ctx, store.UnitFile(n.Name, name))
}

// Give transfers a service to a node, provided that this node owns it and holds its agent lock. Before a
// start, a node gives the service to itself, which makes the store confirm both conditions.
func (n Node) Give(ctx context.Context, name, to string) error {
	return n.Files.Under(store.AgentLock(n.Name)).Rename(ctx, store.UnitFile(n.Name, name), store.UnitFile(to, name))
}

// HandOver completes a move with [Node.Give]. After a timeout the owner is unknown, and the error
// wraps [ha.ErrNoResult].
func (n Node) HandOver(ctx context.Context, name, to string) (moved bool, err error) {
	if err = n.Give(ctx, name, to); errors.Is(err, store.ErrTimeout) {
		return false, NoResult(err)
	}
	return err == nil, err
}

// Services returns the owners of the services of a type that are in resources.cfg and not ignored, by name.
func (n Node) Services(ctx context.Context, typ string) (map[string]string, error) {
	raw, err := n.Files.Read(ctx, store.ResourcesFile)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		return nil, err
	}
	guests, err := n.Files.Guests(ctx)
	if err != nil {
		return nil, err
	}
	file, _ := hacfg.ParseResources(store.ResourcesFile, raw) // the LRM logs the problems
	owners := map[string]string{}
	for name, place := range guests.Units {
		if r, configured := file.ByID[ha.SID(typ+":"+name)]; configured && r.Service().State != ha.RequestIgnored {
			owners[name] = place.Node
		}
	}
	return owners, nil
}

// Changed reports whether events may change the result of [Node.Services].
func Changed(events []store.Event) bool {
	for _, e := range events {
		if e.Change != store.FileChanged || e.File == store.ResourcesFile {
			return true
		}
	}
	return false
}

// lockPause is the time between two tries of [Node.Exclude].
const lockPause = 20 * time.Millisecond

// Exclude takes the node-local lock of a service, waiting if necessary. The lock serializes the
// processes that start the service, move it, or stop it as a duplicate.
func (n Node) Exclude(ctx context.Context, name string) (release func(), err error) {
	if err := os.MkdirAll(n.LockDir, 0o700); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(filepath.Join(n.LockDir, strings.ReplaceAll(name, "/", "+")), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	for {
		err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { _ = file.Close() }, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) || ctx.Err() != nil {
			return nil, errors.Join(err, file.Close())
		}
		time.Sleep(lockPause)
	}
}

// Expel calls stop for a service that runs here, unless it has been given to this node meanwhile.
func (n Node) Expel(ctx context.Context, sid ha.SID, stop func() error) error {
	// The lock keeps the service from being started here between the ownership check and the stop,
	// so a legitimate instance is not stopped. If the lock cannot be created because /run is full,
	// a start fails too.
	if release, err := n.Exclude(ctx, sid.Name()); err == nil {
		defer release()
	}
	owners, _ := n.Services(ctx, sid.Type()) // on error nothing is stopped; the LRM logs store failures and retries
	if node := owners[sid.Name()]; node == "" || node == n.Name {
		return nil
	}
	return stop()
}

// Refusal returns the reason that a node has published for not starting a service, or "".
func (n Node) Refusal(ctx context.Context, sid ha.SID, node string) string {
	raw, err := n.Files.Read(ctx, ha.RefusalsFile(sid.Type(), node))
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		return "" // the target node checks again before a start
	}
	return ha.RefusalOf(sid, raw)
}

// Publish tells the other nodes why this one would not start services of a type.
func (n Node) Publish(ctx context.Context, typ string, refusals ha.Refusals) error {
	file := ha.RefusalsFile(typ, n.Name)
	if raw, err := n.Files.Read(ctx, file); err == nil && maps.Equal(ha.ParseRefusals(raw), refusals) {
		return nil
	}
	return n.Files.Write(ctx, file, refusals.Encode())
}

// LogRefusals logs how the refusals for some services have changed.
func (n Node) LogRefusals(log func(ha.Entry), typ string, names []string, before, now ha.Refusals) {
	for _, name := range names {
		switch sid, text := ha.SID(typ+":"+name), now[name]; text {
		case before[name]:
		case "":
			log(ha.Entry{Level: ha.LevelInfo, SID: sid, Text: string(sid) + " can be started on node '" + n.Name + "' again"})
		default:
			log(ha.Entry{Level: ha.LevelWarning, SID: sid, Text: string(sid) + " will not be started on node '" + n.Name + "' - " + text})
		}
	}
}

// NoResult wraps err with [ha.ErrNoResult], which means that the outcome of the operation is
// unknown.
func NoResult(err error) error { return unknownError{err} }

type unknownError struct{ error }

func (e unknownError) Unwrap() []error { return []error{e.error, ha.ErrNoResult} }
