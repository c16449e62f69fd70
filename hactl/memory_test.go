package hactl

import (
	"context"
	"io/fs"
	"slices"
	"strconv"
	"time"

	"pveha/crm/fenceagent"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/resetlog"
	"pveha/watchdogmux/wdconfig"
)

// Memory is an environment in memory. The zero value is an empty cluster without
// quorum.
type Memory struct {
	Time       time.Time
	NodeName   string
	NotRoot    bool
	HasQuorum  bool
	NodeNames  []string
	Offline    []string // those of NodeNames that are not members
	GuestList  map[string]store.Guest
	Versions   map[string]string         // of pve-manager, by node
	Files      map[string]string         // by name
	Rows       map[string]store.UsageRow // what pvestatd has sent
	AccessErr  error                     // returned by Access
	LockErr    error                     // returned by Locked, which then does not run its body
	LockTries  int                       // how often Locked reports that it is waiting
	WriteErr   error
	OnSleep    func() // called by Sleep, which advances the clock
	Watchdog   wdconfig.Settings
	AgentDirs  []string // with fence agents
	Dog        cli.Watchdog
	ChangeFeed <-chan struct{}
	Exports    Exports

	Incidents    resetlog.NodeIncidents
	IncidentsErr error

	LockedFiles []string // the files for which LockedFile was called
}

// Env returns m as an environment.
func (m *Memory) Env() cli.Env {
	agents := &fenceagent.Runner{Dirs: append([]string{}, m.AgentDirs...)} // never those of the machine
	incidents := func() (resetlog.NodeIncidents, error) { return m.Incidents, m.IncidentsErr }
	return cli.Env{Editor: m, ReadEnv: cli.ReadEnv{Clock: m, Host: m, Cluster: m, Watcher: m, Agents: agents, Watchdog: m.Dog, Exporter: m.Exports, Incidents: incidents}}
}

// Now implements Clock.
func (m *Memory) Now() time.Time { return m.Time }

// Sleep implements Clock. It advances the clock immediately.
func (m *Memory) Sleep(ctx context.Context, d time.Duration) error {
	m.Time = m.Time.Add(d)
	if m.OnSleep != nil {
		m.OnSleep()
	}
	return ctx.Err()
}

// Node implements Host.
func (m *Memory) Node() string { return m.NodeName }

// IsRoot implements Host.
func (m *Memory) IsRoot() bool { return !m.NotRoot }

// WatchdogSettings implements Host.
func (m *Memory) WatchdogSettings() (wdconfig.Settings, error) { return m.Watchdog, nil }

// Access implements Cluster.
func (m *Memory) Access(context.Context) error { return m.AccessErr }

// ConfigLockStamp reports a free lock.
func (m *Memory) ConfigLockStamp(context.Context) (ha.Seconds, error) { return 0, nil }

// Read implements Cluster.
func (m *Memory) Read(_ context.Context, name string) ([]byte, error) {
	data, ok := m.Files[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return []byte(data), nil
}

// Quorate implements Cluster.
func (m *Memory) Quorate(context.Context) (bool, error) { return m.HasQuorum, nil }

// Members implements Cluster.
func (m *Memory) Members(context.Context) (store.Members, error) {
	members := store.Members{Node: m.NodeName, Cluster: &store.Cluster{Quorate: m.HasQuorum}, Nodes: map[string]store.Member{}}
	for _, node := range m.NodeNames {
		members.Nodes[node] = store.Member{Online: !slices.Contains(m.Offline, node)}
	}
	return members, nil
}

// Guests implements Cluster.
func (m *Memory) Guests(context.Context) (store.Guests, error) {
	guests := store.Guests{ByID: map[uint32]store.Guest{}, Units: map[string]store.Guest{}}
	for name, guest := range m.GuestList {
		if id, err := strconv.ParseUint(name, 10, 32); err == nil {
			guests.ByID[uint32(id)] = guest
		} else {
			guests.Units[name] = guest
		}
	}
	return guests, nil
}

// KV implements Cluster. Only versions are published.
func (m *Memory) KV(_ context.Context, node, key string) ([]byte, error) {
	if key != "version-info" || m.Versions[node] == "" {
		return nil, fs.ErrNotExist
	}
	return []byte(`{"release":"x","version":"` + m.Versions[node] + `","repoid":"abc"}`), nil
}

// MakeDir implements Editor.
func (m *Memory) MakeDir(context.Context, string) error { return m.WriteErr }

// Write implements Editor.
func (m *Memory) Write(_ context.Context, name string, data []byte) error {
	if m.WriteErr != nil {
		return m.WriteErr
	}
	if m.Files == nil {
		m.Files = map[string]string{}
	}
	m.Files[name] = string(data)
	return nil
}

// Locked implements Editor.
func (m *Memory) Locked(ctx context.Context, waiting func(string), body func(context.Context) error) error {
	for range m.LockTries {
		waiting("trying to acquire cfs lock 'domain-ha' ...")
	}
	if m.LockErr != nil {
		return m.LockErr
	}
	return body(ctx)
}

// LockedFile implements Editor.
func (m *Memory) LockedFile(ctx context.Context, name string, _ func(string), body func(context.Context) error) error {
	m.LockedFiles = append(m.LockedFiles, name)
	return body(ctx)
}

// Remove implements Editor.
func (m *Memory) Remove(_ context.Context, name string) error {
	delete(m.Files, name)
	return nil
}

// Changes implements Watcher.
func (m *Memory) Changes(context.Context) (<-chan struct{}, error) { return m.ChangeFeed, nil }

func (m *Memory) Usage(context.Context) (map[string]store.UsageRow, error) {
	return m.Rows, nil
}
