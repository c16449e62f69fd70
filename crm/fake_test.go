package crm

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/lease"
	"pveha/internal/release"
)

// fake simulates everything outside of one CRM: a cluster whose state is set by
// the test, with a clock that advances with every sleep. Every call with an
// effect is written to the trace, in order and together with the log lines.
type fake struct {
	down, booted map[string]bool // what the sync barrier knows of the nodes

	standing   map[string]ha.Confirmation
	rolledBack bool // no status of an LRM is known to be fresh

	awaited []string // absent nodes that may have newer files

	fakePolicies
	advisor    fakeAdvisor
	fencing    fence.Config
	fencingErr error

	now      ha.Instant
	wallStep ha.Seconds // how far the wall clock was set

	node    string // the local one
	quorate bool
	stale   bool            // the view of the cluster file system is not consistent
	members map[string]bool // nodes of the cluster, true if online
	version map[string]string

	manager    *ha.ManagerStatus // last written
	lrms       map[string]*ha.LRMStatus
	silent     map[string]bool // nodes whose LRM no longer writes
	unreadable error           // of the LRM status of node2
	commands   string
	services   map[ha.SID]ha.ServiceConfig
	edits      int // of services, for the digest
	rules      string
	groups     string
	scheduling placement.Scheduling
	guestLocks map[ha.SID]string
	figures    map[ha.SID]usage.ServiceStats // of the guests
	sizes      map[string]usage.NodeStats    // of the nodes

	managerLock  func() bool
	lockKept     bool // another node is known to hold it
	agentLock    func(node string) bool
	hasAgentLock map[string]bool
	watchdog     *fakeWatchdog // the open one, nil for none

	trace []string
	calls []string // every call that can fail, by name
	// fault makes calls fail: call n, counted from 1, before or after its
	// effect. If the call returns a bool, it returns false.
	fault func(n int, name string) (before, after error)

	// takes is called before the effect of every such call, so that it can take
	// time.
	takes func(name string)
	// wake is after how many seconds the next wait ends early; 0: it does not.
	wake ha.Seconds

	quiet   bool // no trace
	onWrite func(s *ha.ManagerStatus)
	onLog   func(e ha.Entry)
	onSteal func(sid ha.SID, from string)
	uids    int
}

var (
	_       Env = (*fake)(nil)
	errDown     = errors.New("connection refused")
)

// newFake returns a healthy cluster without services.
func newFake(nodes ...string) *fake {
	f := &fake{
		now: 1000, node: nodes[0], quorate: true,
		members: map[string]bool{}, version: map[string]string{},
		lrms: map[string]*ha.LRMStatus{}, services: map[ha.SID]ha.ServiceConfig{},
		scheduling: placement.DefaultScheduling(),
		guestLocks: map[ha.SID]string{},
		figures:    map[ha.SID]usage.ServiceStats{}, sizes: map[string]usage.NodeStats{},
		managerLock:  func() bool { return true },
		agentLock:    func(string) bool { return false },
		hasAgentLock: map[string]bool{},
	}
	for _, node := range nodes {
		f.addNode(node)
	}
	return f
}

func (f *fake) addNode(node string) {
	f.members[node] = true
	f.version[node] = "9.2.0"
	f.lrms[node] = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive}
	f.sizes[node] = usage.NodeStats{MaxCPU: 8, MaxMem: 32 << 30}
}

// guest configures a service with the defaults.
func (f *fake) guest(sid ha.SID, node string, state ha.RequestState) {
	f.configure(sid, ha.ServiceConfig{
		Node: node, State: state, Failback: true, AutoRebalance: true,
		MaxRestart: ha.DefaultMaxRestart, MaxRelocate: ha.DefaultMaxRelocate,
	})
}

func (f *fake) configure(sid ha.SID, cfg ha.ServiceConfig) {
	f.services[sid] = cfg
	f.edits++
}

// config returns a configuration that numbers the commands.
func (f *fake) config() Config {
	return Config{NewUID: func(state ha.ServiceState) string {
		f.uids++
		return fmt.Sprintf("%s-%d", state, f.uids)
	}}
}

func (f *fake) note(format string, args ...any) {
	if f.quiet {
		return
	}
	f.trace = append(f.trace, fmt.Sprintf(format, args...))
}

// taken returns the trace so far and begins a new one.
func (f *fake) taken() []string {
	trace := f.trace
	f.trace = nil
	return trace
}

var levels = []ha.Level{ha.LevelDebug, ha.LevelInfo, ha.LevelNotice, ha.LevelWarning, ha.LevelErr}

func isLog(line string) bool {
	return slices.ContainsFunc(levels, func(l ha.Level) bool { return strings.HasPrefix(line, string(l)+": ") })
}

// logged returns the log lines since the last call and clears the trace.
func (f *fake) logged() (lines []string) {
	for _, line := range f.taken() {
		if isLog(line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// effects returns the calls with an effect since the last call and clears the
// trace.
func (f *fake) effects() []string { return slices.DeleteFunc(f.taken(), isLog) }

// do runs every call that can fail.
func (f *fake) do(name string, effect func() error) error {
	f.calls = append(f.calls, name)
	if f.takes != nil {
		f.takes(name)
	}
	var before, after error
	if f.fault != nil {
		before, after = f.fault(len(f.calls), name)
	}
	if before != nil {
		return before
	}
	if err := effect(); err != nil {
		return err
	}
	return after
}

// get is like do, for calls that only read.
func get[T any](f *fake, name string, value func() T) (got T, err error) {
	err = f.do(name, func() error {
		got = value()
		return nil
	})
	if err != nil {
		var nothing T
		return nothing, err
	}
	return got, nil
}

func (f *fake) Now() ha.Epoch { return ha.Epoch(f.now.Add(f.wallStep)) }

func (f *fake) Monotonic() ha.Instant { return f.now }

func (f *fake) Sleep(seconds int64) {
	f.note("sleep %d", seconds)
	f.now = f.now.Add(ha.Seconds(seconds))
}

func (f *fake) SleepUntil(t ha.Instant) (woken bool) {
	f.note("sleep until +%d", max(0, t.Sub(f.Monotonic())))
	woken = f.wake > 0 && f.now.Add(f.wake) < t
	if woken {
		t = f.now.Add(f.wake)
	}
	f.now = max(f.now, t)
	return woken
}

func (f *fake) Log(e ha.Entry) {
	f.note("%s: %s", e.Level, e.Text)
	if f.onLog != nil {
		f.onLog(e)
	}
}

func (f *fake) NodeName() string { return f.node }

func (f *fake) Quorate() bool {
	quorate, _ := get(f, "Quorate", func() bool { return f.quorate })
	return quorate
}

func (f *fake) EnsureCurrent() bool                { return f.awaited == nil }
func (f *fake) CollectClaims() ([]ha.Claim, error) { return nil, nil }

func (f *fake) VoidReport(string) {}

func (f *fake) StandingConfirmation(node string) (ha.Confirmation, bool) {
	c, stands := f.standing[node]
	return c, stands
}

func (f *fake) Unverified() []string { return nil }

func (f *fake) IsDown(node string) bool { return f.down[node] }

func (f *fake) HasBootedSince(node string, _ *ha.LRMStatus) bool { return f.booted[node] }

func (f *fake) EnsureFresh(string, *ha.LRMStatus) bool { return !f.rolledBack }

func (f *fake) Awaited() []string { return f.awaited }

func (f *fake) Confirm(node string, _ ha.Confirmation) error {
	f.awaited = slices.DeleteFunc(f.awaited, func(n string) bool { return n == node })
	if len(f.awaited) == 0 {
		f.awaited = nil
	}
	return nil
}

func (f *fake) Refresh() bool {
	fresh, _ := get(f, "Refresh", func() bool { return !f.stale })
	return fresh
}

func (f *fake) Members() (map[string]nodestate.Member, error) {
	return get(f, "Members", func() map[string]nodestate.Member {
		all := map[string]nodestate.Member{}
		for node, online := range f.members {
			all[node] = nodestate.Member{Online: online}
		}
		return all
	})
}

func (f *fake) NodeRelease(node string) (release.Node, error) {
	return get(f, "NodeRelease", func() release.Node { return release.Node{Manager: f.version[node]} })
}

func (f *fake) ReadManagerStatus() (*ha.ManagerStatus, error) {
	return get(f, "ReadManagerStatus", func() *ha.ManagerStatus {
		if f.manager == nil {
			return &ha.ManagerStatus{}
		}
		return f.manager
	})
}

func (f *fake) WriteManagerStatus(s *ha.ManagerStatus) error {
	return f.do("WriteManagerStatus", func() error {
		f.note("write manager status")
		f.manager = s.Clone()
		if f.onWrite != nil {
			f.onWrite(f.manager)
		}
		return nil
	})
}

func (f *fake) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	if node == "node2" && f.unreadable != nil {
		return nil, f.unreadable
	}
	return get(f, "ReadLRMStatus", func() *ha.LRMStatus {
		s := ha.LRMStatus{}
		if f.lrms[node] != nil {
			s = *f.lrms[node]
		}
		if !f.silent[node] {
			s.Timestamp = f.Now()
		}
		return &s
	})
}

func (f *fake) CommandsPending() (bool, error) {
	return get(f, "CommandsPending", func() bool { return f.commands != "" })
}

// TakeCommands leaves the queue unchanged if it fails, as the interface
// requires.
func (f *fake) TakeCommands() (string, error) {
	queue, err := get(f, "TakeCommands", func() string { return f.commands })
	if err == nil {
		f.commands = ""
	}
	return queue, err
}

func (f *fake) Services() (map[ha.SID]ha.ServiceConfig, string, error) {
	all, err := get(f, "Services", func() map[ha.SID]ha.ServiceConfig { return f.services })
	return all, fmt.Sprint(f.edits), err
}

func (f *fake) UpdateServices(changes map[ha.SID]ServiceChange) error {
	return f.do("UpdateServices", func() error {
		for _, sid := range slices.Sorted(maps.Keys(changes)) {
			cfg, ok := f.services[sid]
			if !ok {
				return fmt.Errorf("no such resource '%s'", sid)
			}
			change := changes[sid]
			if change.State != "" {
				cfg.State = change.State
			}
			if change.Failback != nil {
				cfg.Failback = *change.Failback
			}
			if change.DeleteGroup {
				cfg.Group = ""
			}
			f.note("configure %s: state %s, failback %t, group '%s'", sid, cfg.State, cfg.Failback, cfg.Group)
			f.configure(sid, cfg)
		}
		return nil
	})
}

func (f *fake) Rules() (*hacfg.Rules, error) {
	return get(f, "Rules", func() *hacfg.Rules {
		r, _ := hacfg.ParseRules("rules.cfg", []byte(f.rules))
		return r
	})
}

func (f *fake) WriteRules(r *hacfg.Rules) error {
	return f.do("WriteRules", func() error {
		raw, err := r.Write()
		if err == nil {
			f.note("write rules")
			f.rules = string(raw)
		}
		return err
	})
}

func (f *fake) Groups() (*hacfg.Groups, error) {
	return get(f, "Groups", func() *hacfg.Groups {
		g, _ := hacfg.ParseGroups("groups.cfg", []byte(f.groups))
		return g
	})
}

func (f *fake) DeleteGroups() error {
	return f.do("DeleteGroups", func() error {
		f.note("delete groups")
		f.groups = ""
		return nil
	})
}

func (f *fake) Scheduling() (placement.Scheduling, error) {
	return get(f, "Scheduling", func() placement.Scheduling { return f.scheduling })
}

// master returns a manager that has read the current state of the cluster.
func (f *fake) master(t testing.TB) *Manager {
	t.Helper()
	m, err := newMaster(f, f.config())
	require.NoError(t, err)
	return m
}

// newMaster returns a manager whose lock can always be refreshed.
func newMaster(env Env, cfg Config) (*Manager, error) {
	return newManager(env, cfg, lease.New(env, lease.Config{Refresh: func() bool { return true }}), newMonitor(env, nil), nil)
}
