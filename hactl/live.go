package hactl

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"pveha/crm/fenceagent"
	"pveha/hactl/chronicle"
	"pveha/internal/clock"
	"pveha/node/store"
	"pveha/pmxcfsio"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// LiveConfig configures the environment of a real node.
type LiveConfig struct {
	FS store.Store
	// IPC is the connection to pmxcfs, or nil. With it, a file system that is not
	// mounted can be distinguished from a pmxcfs that is not running.
	IPC  pmxcfsio.IPC
	Node string // name of this node
	Root bool   // run by root
	// Clock is the clock of the machine if nil.
	Clock Clock
	// HistoryDir is the folder of the record, and Settings the file with its size. "": there is none.
	HistoryDir, Settings string
}

// Live returns the environment of a real node.
func Live(cfg LiveConfig) Env {
	if cfg.Clock == nil {
		cfg.Clock = clock.System{}
	}
	l := &live{cfg: cfg}
	env := Env{Clock: cfg.Clock, Host: l, Cluster: l, Editor: l, Watcher: l, Agents: &fenceagent.Runner{}, Watchdog: liveWatchdog{drill.ThisMachine()}}
	if cfg.HistoryDir != "" {
		env.History = &chronicle.Machine{Node: cfg.Node, Dir: cfg.HistoryDir, Clock: cfg.Clock, Peers: l.peers}
		env.Record = l.recordCommand
	}
	return env
}

type live struct{ cfg LiveConfig }

func (l *live) Node() string { return l.cfg.Node }

func (l *live) IsRoot() bool { return l.cfg.Root }

func (l *live) WatchdogSettings() (wdconfig.Settings, error) {
	return wdconfig.Read(func(string) string { return "" }, wdconfig.File) // our environment is not that of the unit
}

// reachError is ErrUnreachable or ErrNotMounted together with its cause.
type reachError struct{ kind, cause error }

func (e *reachError) Error() string { return e.kind.Error() }

func (e *reachError) Unwrap() []error { return []error{e.kind, e.cause} }

// storeError is why a store other than pmxcfs does not answer. It says itself what helps.
type storeError struct{ error }

func (e storeError) Unwrap() error { return e.error }

func (l *live) Access(ctx context.Context) error {
	mount, mounted := l.cfg.FS.(store.Pmxcfs)
	if !mounted {
		if err := l.cfg.FS.Answers(ctx); err != nil {
			return storeError{err}
		}
		return nil
	}
	err := mount.Mounted(ctx)
	if err == nil {
		return nil
	}
	// If it does not answer over IPC, pmxcfs is not running.
	cause := error(syscall.ECONNREFUSED)
	if l.cfg.IPC != nil {
		_, asked := l.cfg.IPC.Versions(ctx)
		if asked == nil {
			return &reachError{ErrNotMounted, err}
		}
		var errno syscall.Errno
		if errors.As(asked, &errno) {
			cause = errno
		}
	}
	return &reachError{ErrUnreachable, cause}
}

func (l *live) Read(ctx context.Context, name string) ([]byte, error) {
	return l.cfg.FS.Read(ctx, name)
}

func (l *live) Quorate(ctx context.Context) (bool, error) { return l.cfg.FS.Quorate(ctx) }

func (l *live) Nodes(ctx context.Context) ([]string, error) {
	members, err := l.cfg.FS.Members(ctx)
	if err != nil {
		return nil, err
	}
	var nodes []string
	for node := range members.Nodes {
		nodes = append(nodes, node)
	}
	slices.Sort(nodes)
	return nodes, nil
}

func (l *live) Online(ctx context.Context, node string) (bool, error) {
	members, err := l.cfg.FS.Members(ctx)
	if err != nil {
		return false, err
	}
	return members.Nodes[node].Online, nil
}

func (l *live) Guests(ctx context.Context) (map[string]Guest, error) {
	list, err := l.cfg.FS.Guests(ctx)
	if err != nil {
		return nil, err
	}
	guests := make(map[string]Guest, len(list.ByID))
	for name, guest := range list.All() {
		guests[name] = Guest{Node: guest.Node, Type: string(guest.Type)}
	}
	return guests, nil
}

func (l *live) Published(ctx context.Context, node, key string) ([]byte, error) {
	return l.cfg.FS.KV(ctx, node, key)
}

func (l *live) MakeFolder(ctx context.Context, name string) error {
	err := l.cfg.FS.Mkdir(ctx, name)
	if errors.Is(err, pmxcfsio.ErrExists) {
		return nil
	}
	return err
}

func (l *live) Write(ctx context.Context, name string, data []byte) error {
	return l.cfg.FS.Write(ctx, name, data)
}

func (l *live) Locked(ctx context.Context, waiting func(string), body func(context.Context) error) error {
	return l.cfg.FS.Domain(ctx, pmxcfsio.HADomain, waiting, body)
}

// changeTick is how often a change is reported even if there is none. See
// Watcher.Changes.
const changeTick = 5 * time.Second

func (l *live) Changes(ctx context.Context) (<-chan struct{}, error) {
	if _, err := l.Nodes(ctx); err != nil {
		return nil, err
	}
	nodes := func() []string {
		nodes, _ := l.Nodes(ctx) // no LRM status is watched while the members are unknown
		return nodes
	}
	watcher := l.cfg.FS.Watch(ctx, pmxcfsio.WatchConfig{Nodes: nodes})
	changes := make(chan struct{}, 1)
	go func() {
		defer close(changes)
		defer watcher.Close()
		tick := time.NewTicker(changeTick)
		defer tick.Stop()
		for {
			select {
			case _, open := <-watcher.Events():
				if !open {
					return
				}
			case <-tick.C:
			}
			select {
			case changes <- struct{}{}:
			default: // the previous change has not been received yet
			}
		}
	}()
	return changes, nil
}

// Hostname returns the name of this node in the cluster: the host name up to the first
// dot.
func Hostname() (string, error) {
	name, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("cannot tell the name of this node: %w", err)
	}
	for i := range len(name) {
		if name[i] == '.' {
			return name[:i], nil
		}
	}
	return name, nil
}
