package hactl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fenceagent"
	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
	"pveha/hactl/apt"
	"pveha/hactl/ceph"
	"pveha/hactl/doctor"
	"pveha/hactl/drain"
	"pveha/hactl/drain/proxmox"
	"pveha/hactl/fencedrill"
	"pveha/hactl/historyquery"
	"pveha/hactl/internal/cli"
	"pveha/internal/clock"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	hanode "pveha/node"
	"pveha/node/notify"
	"pveha/node/recorder"
	"pveha/node/resetlog"
	"pveha/pmxcfsio"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// NodeConfig configures the environment of a real node.
type NodeConfig struct {
	FS store.Store
	// IPC is the connection to pmxcfs, or nil. With it, a file system that is not
	// mounted can be distinguished from a pmxcfs that is not running.
	IPC  pmxcfsio.IPC
	Node string // name of this node
	Root bool   // run by root
	// Clock is the clock of the machine if nil.
	Clock cli.Clock
	// HistoryDir is the directory of the record, and Settings the file with its size. "": there is none.
	HistoryDir, Settings string
	// StateDir is the directory in which the daemons keep their incidents. "": there is none.
	StateDir string
	// Fetch asks other nodes for their record. Nil: only ssh does.
	Fetch historyquery.Fetch
	// CorosyncSocket is where corosync lists its process groups. "": no report looks for a pmxcfs that hangs.
	CorosyncSocket string
}

// NewEnv returns the environment of a real node.
func NewEnv(cfg NodeConfig) cli.Env {
	if cfg.Clock == nil {
		cfg.Clock = clock.System{}
	}
	l := &localNode{Cluster: cfg.FS, cfg: cfg}
	agents := &fenceagent.Runner{}
	env := cli.Env{Editor: l, ReadEnv: cli.ReadEnv{
		Clock: cfg.Clock, Host: l, Cluster: l, Watcher: l, Agents: agents, Ceph: ceph.Client{}, Watchdog: localWatchdog{drill.ThisMachine()},
	}}
	env.Properties = cfg.FS
	env.Devices.Record = func(ctx context.Context, from string, answers []fencecheck.Answered) error {
		return fencecheck.Record(ctx, cfg.FS, from, ha.Epoch(cfg.Clock.Now().Unix()), answers...)
	}
	if cfg.CorosyncSocket != "" {
		env.AvoidHangs = l.avoidHangs
	}
	if _, isProxmox := cfg.FS.(hanode.Pmxcfs); isProxmox {
		nodes := proxmox.Nodes{Local: cfg.Node, Peers: l.peers, Owners: cfg.FS}
		env.Ceph = ceph.Client{Config: proxmox.CephConfig, Hosts: nodes}
		env.Drain = &drain.Machine{Files: cfg.FS, Nodes: nodes, Apt: apt.Client{Run: nodes.RunWith}, Concurrent: true, StartDriver: nodes.StartDriver, Notify: l.notify}
		env.Drill = &fencedrill.Machine{Files: cfg.FS, Agents: agents, Nodes: nodes}
		env.Devices.QueryFrom = nodes.QueryDevices
		env.Devices.Suspend = func(ctx context.Context, devices *hacfg.Fence, answers []fencecheck.Answered) ([]fencestate.Suspension, error) {
			return fencecheck.SuspendContradicted(ctx, cfg.FS, devices, ha.Epoch(cfg.Clock.Now().Unix()), answers)
		}
	}
	if cfg.HistoryDir != "" {
		env.History = &historyquery.Machine{Node: cfg.Node, Dir: cfg.HistoryDir, Clock: cfg.Clock, Peers: l.peers, Fetch: cfg.Fetch}
		env.Record = l.record
	}
	if cfg.StateDir != "" {
		env.Incidents = func() (resetlog.NodeIncidents, error) { return resetlog.Read(cfg.StateDir, resetlog.DefaultRunDir) }
	}
	return env
}

type localNode struct {
	doctor.Cluster
	cfg  NodeConfig
	hang localHang
}

func (l *localNode) Node() string { return l.cfg.Node }

// StoreStarted implements snapshot.StartSource.
func (l *localNode) StoreStarted(ctx context.Context) ha.Epoch {
	versions, _ := l.cfg.FS.Versions(ctx) // then the time is 0
	return ha.Epoch(versions.StartTime)
}

func (l *localNode) IsRoot() bool { return l.cfg.Root }

func (l *localNode) WatchdogSettings() (wdconfig.Settings, error) {
	return wdconfig.ReadNode(func(string) string { return "" }) // this process does not have the environment of the unit
}

func (l *localNode) Access(ctx context.Context) error {
	mount, mounted := l.cfg.FS.(hanode.Pmxcfs)
	if !mounted {
		if err := l.cfg.FS.Answers(ctx); err != nil {
			return cli.StoreError{Cause: err}
		}
		return nil
	}
	if l.hang.current() != "" {
		return nil // the report says so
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
			return &cli.AccessError{Kind: cli.ErrNotMounted, Cause: err}
		}
		var errno syscall.Errno
		if errors.As(asked, &errno) {
			cause = errno
		}
	}
	return &cli.AccessError{Kind: cli.ErrUnreachable, Cause: cause}
}

func (l *localNode) MakeDir(ctx context.Context, name string) error {
	err := l.cfg.FS.Mkdir(ctx, name)
	if errors.Is(err, store.ErrExists) {
		return nil
	}
	return err
}

func (l *localNode) Write(ctx context.Context, name string, data []byte) error {
	return l.cfg.FS.Write(ctx, name, data)
}

func (l *localNode) Locked(ctx context.Context, waiting func(string), body func(context.Context) error) error {
	return l.cfg.FS.Domain(ctx, store.HADomain, waiting, body)
}

func (l *localNode) LockedFile(ctx context.Context, name string, waiting func(string), body func(context.Context) error) error {
	mount, isProxmox := l.cfg.FS.(hanode.Pmxcfs)
	if !isProxmox {
		return body(ctx) // there, every writer holds the lock of the HA domain
	}
	return mount.LockFile(ctx, name, waiting, body)
}

func (l *localNode) Remove(ctx context.Context, name string) error { return l.cfg.FS.Remove(ctx, name) }

// ConfigLockStamp implements the ConfigLockSource of package snapshot.
func (l *localNode) ConfigLockStamp(ctx context.Context) (ha.Seconds, error) {
	stamp, err := l.cfg.FS.NodeLock(store.DomainLock(store.HADomain)).Stamp(ctx)
	return ha.Seconds(stamp), err
}

// changeTick is how often a change is reported even if there is none. See
// Watcher.Changes.
const changeTick = 5 * time.Second

func (l *localNode) Changes(ctx context.Context) (<-chan struct{}, error) {
	if _, err := l.Members(ctx); err != nil {
		return nil, err
	}
	nodes := func() []string {
		members, _ := l.Members(ctx) // no LRM status is watched while the members are unknown
		return slices.Sorted(maps.Keys(members.Nodes))
	}
	watcher := l.cfg.FS.Watch(ctx, store.WatchConfig{Nodes: nodes})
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
func (l *localNode) peers(ctx context.Context) ([]historyquery.Peer, error) {
	members, err := l.cfg.FS.Members(ctx)
	if err != nil {
		return nil, err
	}
	var peers []historyquery.Peer
	for name, member := range members.Nodes {
		peer := historyquery.Peer{Name: name, Address: member.IP}
		keys := "nodes/" + name + "/ssh_known_hosts"
		if found, _ := l.cfg.FS.Exists(ctx, keys); found {
			peer.KnownHosts = filepath.Join(pmxcfsio.DefaultRoot, keys)
		}
		peers = append(peers, peer)
	}
	return peers, nil
}

// record implements [cli.Env.Record].
func (l *localNode) record(event history.Event, user string) {
	cfg := recorder.Config{Dir: l.cfg.HistoryDir, Source: history.SourceOf(l.cfg.Node, history.Manager), Settings: l.cfg.Settings}
	historyquery.Record(cfg, event, user)
}

// notify implements [drain.Machine.Notify], and also writes to the log of the cluster.
func (l *localNode) notify(ctx context.Context, n drain.Notice) error {
	unlogged := l.cfg.FS.LogError(ctx, "pve-ha-drain", strings.Join(strings.Fields(n.Text), " "))
	unsent := notify.Deliver(notify.Config{}, notify.Message{
		Template: "pve-ha-go-notice", Severity: "error", Data: n, Fields: map[string]string{"type": "ha-drain", "hostname": l.cfg.Node},
	})
	return errors.Join(unlogged, unsent)
}

type localWatchdog struct{ drill.Machine }

func (localWatchdog) Problems() []wdconfig.Problem { return wdconfig.Problems(wdconfig.File) }

// Run also leaves the reason for the reset to the next boot.
func (w localWatchdog) Run() (drill.Result, error) {
	forget, err := resetlog.Drill(hanode.DefaultStateDir, w.Now())
	if err != nil {
		return drill.Result{}, fmt.Errorf("the drill could not be recorded: %w", err)
	}
	result, err := w.Machine.Run()
	return result, errors.Join(err, forget())
}

func (localWatchdog) StartUnit(ctx context.Context, unit string) error {
	return systemctl(ctx, "start", unit)
}

func (localWatchdog) StopUnit(ctx context.Context, unit string) error {
	return systemctl(ctx, "stop", unit)
}

func systemctl(ctx context.Context, verb, unit string) error {
	out, err := exec.CommandContext(ctx, "systemctl", verb, unit).CombinedOutput()
	if err != nil {
		return fmt.Errorf("cannot %s %s (%w): %s", verb, unit, err, strings.TrimSpace(string(out)))
	}
	return nil
}
