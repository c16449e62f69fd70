// Package live is the environment of ha-manager on a real node, with any store.
package live

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"pveha/crm/fenceagent"
	"pveha/hactl/chronicle"
	"pveha/hactl/doctor"
	"pveha/hactl/subcmd"
	"pveha/internal/clock"
	"pveha/internal/history"
	"pveha/internal/history/recorder"
	hanode "pveha/internal/node"
	"pveha/internal/node/resetlog"
	"pveha/internal/store"
	"pveha/pmxcfsio"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// Config configures the environment of a real node.
type Config struct {
	FS store.Store
	// IPC is the connection to pmxcfs, or nil. With it, a file system that is not
	// mounted can be distinguished from a pmxcfs that is not running.
	IPC  pmxcfsio.IPC
	Node string // name of this node
	Root bool   // run by root
	// Clock is the clock of the machine if nil.
	Clock subcmd.Clock
	// HistoryDir is the folder of the record, and Settings the file with its size. "": there is none.
	HistoryDir, Settings string
	// Fetch asks other nodes for their record. Nil: only ssh does.
	Fetch chronicle.Fetch
}

// New returns the environment of a real node.
func New(cfg Config) subcmd.Env {
	if cfg.Clock == nil {
		cfg.Clock = clock.System{}
	}
	l := &machine{cfg.FS, cfg}
	env := subcmd.Env{Editor: l, ReadEnv: subcmd.ReadEnv{
		Clock: cfg.Clock, Host: l, Cluster: l, Watcher: l, Agents: &fenceagent.Runner{}, Watchdog: watchdog{drill.ThisMachine()},
	}}
	if cfg.HistoryDir != "" {
		env.History = &chronicle.Machine{Node: cfg.Node, Dir: cfg.HistoryDir, Clock: cfg.Clock, Peers: l.peers, Fetch: cfg.Fetch}
		env.Record = l.recordCommand
	}
	return env
}

type machine struct {
	doctor.Cluster
	cfg Config
}

func (l *machine) Node() string { return l.cfg.Node }

func (l *machine) IsRoot() bool { return l.cfg.Root }

func (l *machine) WatchdogSettings() (wdconfig.Settings, error) {
	return wdconfig.Read(func(string) string { return "" }, wdconfig.File) // our environment is not that of the unit
}

func (l *machine) Access(ctx context.Context) error {
	mount, mounted := l.cfg.FS.(store.Pmxcfs)
	if !mounted {
		if err := l.cfg.FS.Answers(ctx); err != nil {
			return subcmd.StoreError{Cause: err}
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
			return &subcmd.AccessError{Kind: subcmd.ErrNotMounted, Cause: err}
		}
		var errno syscall.Errno
		if errors.As(asked, &errno) {
			cause = errno
		}
	}
	return &subcmd.AccessError{Kind: subcmd.ErrUnreachable, Cause: cause}
}

func (l *machine) MakeFolder(ctx context.Context, name string) error {
	err := l.cfg.FS.Mkdir(ctx, name)
	if errors.Is(err, pmxcfsio.ErrExists) {
		return nil
	}
	return err
}

func (l *machine) Write(ctx context.Context, name string, data []byte) error {
	return l.cfg.FS.Write(ctx, name, data)
}

func (l *machine) Locked(ctx context.Context, waiting func(string), body func(context.Context) error) error {
	return l.cfg.FS.Domain(ctx, pmxcfsio.HADomain, waiting, body)
}

// changeTick is how often a change is reported even if there is none. See
// Watcher.Changes.
const changeTick = 5 * time.Second

func (l *machine) Changes(ctx context.Context) (<-chan struct{}, error) {
	if _, err := l.Members(ctx); err != nil {
		return nil, err
	}
	nodes := func() []string {
		members, _ := l.Members(ctx) // no LRM status is watched while the members are unknown
		return slices.Sorted(maps.Keys(members.Nodes))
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

// peers returns the nodes of the cluster, for ssh.
func (l *machine) peers(ctx context.Context) ([]chronicle.Peer, error) {
	members, err := l.cfg.FS.Members(ctx)
	if err != nil {
		return nil, err
	}
	var peers []chronicle.Peer
	for name, member := range members.Nodes {
		peer := chronicle.Peer{Name: name, Address: member.IP}
		keys := "nodes/" + name + "/ssh_known_hosts"
		if found, _ := l.cfg.FS.Exists(ctx, keys); found {
			peer.KnownHosts = filepath.Join(pmxcfsio.DefaultRoot, keys)
		}
		peers = append(peers, peer)
	}
	return peers, nil
}

// recordCommand implements [subcmd.Env.Record].
func (l *machine) recordCommand(line, user string) {
	cfg := recorder.Config{Dir: l.cfg.HistoryDir, Source: history.SourceOf(l.cfg.Node, history.Manager), Settings: l.cfg.Settings}
	chronicle.RecordCommand(cfg, line, user)
}

type watchdog struct{ drill.Machine }

func (watchdog) Problems() []wdconfig.Problem { return wdconfig.Problems(wdconfig.File) }

// Run also leaves the reason for the reset to the next boot.
func (w watchdog) Run() (drill.Result, error) {
	forget, err := resetlog.Drill(hanode.DefaultStateDir, w.Now())
	if err != nil {
		return drill.Result{}, fmt.Errorf("the drill could not be recorded: %w", err)
	}
	result, err := w.Machine.Run()
	return result, errors.Join(err, forget())
}
