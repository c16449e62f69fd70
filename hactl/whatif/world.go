package whatif

import (
	"errors"
	"maps"

	"pveha/cfgparse/hacfg"
	"pveha/crm"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/release"
)

// world is a cluster in memory that starts in the state of a snapshot. The LRMs of its
// nodes execute orders at once, and an action fails only if the guest lacks something.
type world struct {
	*Snapshot
	clock ha.Epoch

	status   *ha.ManagerStatus
	services map[ha.SID]ha.ServiceConfig
	lrms     map[string]*ha.LRMStatus
	down     map[string]bool // failed nodes
	commands string          // for the master
	running  bool            // a master acts, and does not only explain

	stolen    map[ha.SID]bool     // guests whose configuration the master has moved
	obstacles map[ha.SID]obstacle // the first that each guest met
}

var _ crm.Env = (*world)(nil)

func newWorld(s *Snapshot) *world {
	w := &world{
		Snapshot: s,
		clock:    s.now,
		status:   s.status,
		services: maps.Clone(s.services),
		lrms:     map[string]*ha.LRMStatus{},
		down:     map[string]bool{},

		stolen:    map[ha.SID]bool{},
		obstacles: map[ha.SID]obstacle{},
	}
	for node, lrm := range s.lrms {
		w.lrms[node] = lrm.Clone()
	}
	return w
}

// The clock advances with every wait.

func (w *world) Now() ha.Epoch       { return w.clock }
func (w *world) Monotonic() ha.Epoch { return w.clock }
func (w *world) Sleep(seconds int64) { w.clock += ha.Epoch(seconds) }

func (w *world) SleepUntil(t ha.Epoch) bool {
	w.clock = max(w.clock, t)
	return false
}

func (w *world) Log(ha.Entry) {}

func (w *world) NodeName() string { return w.node }
func (w *world) Quorate() bool    { return w.running || w.quorate }
func (w *world) Refresh() bool    { return true }

// All nodes of a prediction have the same files.
func (w *world) Current() bool                         { return w.Quorate() }
func (w *world) Awaited() []string                     { return nil }
func (w *world) Confirm(string, ha.Confirmation) error { return nil }

func (w *world) Members() (map[string]nodestate.Member, error) {
	members := maps.Clone(w.members)
	for node := range w.down {
		if m, ok := members[node]; ok {
			m.Online = false
			members[node] = m
		}
	}
	return members, nil
}

func (w *world) NodeRelease(node string) (release.Node, error) { return w.releases[node], nil }

func (w *world) ReadManagerStatus() (*ha.ManagerStatus, error) { return w.status, nil }

// WriteManagerStatus keeps s, as the world looks at it only between two rounds.
func (w *world) WriteManagerStatus(s *ha.ManagerStatus) error {
	w.status = s
	return nil
}

// ReadLRMStatus returns a current status for the remaining nodes, except for those
// whose LRM was already silent in the snapshot.
func (w *world) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	if err := w.unread[node]; err != nil {
		return nil, err
	}
	lrm := w.lrms[node]
	if lrm == nil {
		return &ha.LRMStatus{}, nil
	}
	if !w.members[node].Online || w.down[node] || w.now-lrm.Timestamp > crm.SilentAfter {
		return lrm, nil
	}
	written := *lrm
	written.Timestamp += w.clock - w.now
	return &written, nil
}

// Commands that no master has read yet are not part of the snapshot.

func (w *world) CommandsPending() (bool, error) { return w.commands != "", nil }

func (w *world) TakeCommands() (commands string, _ error) {
	commands, w.commands = w.commands, ""
	return commands, nil
}

func (w *world) queue(c ha.Command) { w.commands += c.String() + "\n" }

func (w *world) Services() (map[ha.SID]ha.ServiceConfig, string, error) {
	return w.services, w.digest, nil
}

func (w *world) UpdateServices(changes map[ha.SID]crm.ServiceChange) error {
	for sid, change := range changes {
		cfg, ok := w.services[sid]
		if !ok {
			continue
		}
		if change.State != "" {
			cfg.State = change.State
		}
		if change.Failback != nil {
			cfg.Failback = *change.Failback
		}
		if change.DeleteGroup {
			cfg.Group = ""
		}
		w.services[sid] = cfg
	}
	return nil
}

// errGroupsStay keeps the master from replacing groups. The rules derived from them in
// every round have the same effect.
var errGroupsStay = errors.New("groups are not replaced in a snapshot")

func (w *world) Rules() (*hacfg.Rules, error)   { return cloneRules(w.rules), nil }
func (w *world) WriteRules(*hacfg.Rules) error  { return errGroupsStay }
func (w *world) Groups() (*hacfg.Groups, error) { return cloneGroups(w.groups), nil }
func (w *world) DeleteGroups() error            { return errGroupsStay }

// Scheduling turns off automatic rebalancing during the simulation. Rebalancing depends
// on the load over several rounds and on what guests will use on other nodes, which a
// snapshot does not know.
func (w *world) Scheduling() (crm.Scheduling, error) {
	s := w.scheduling
	if w.running {
		s.AutoRebalance.Enabled = false
	}
	return s, nil
}

func (w *world) ManagerLock() bool        { return true }
func (w *world) ReleaseManagerLock() bool { return true }
func (w *world) ManagerLockKept() bool    { return false }

// AgentLock reports whether the lock of a node is free: it has been down for the
// lifetime of a lock.
func (w *world) AgentLock(node string) bool {
	return !w.members[node].Online || w.down[node] && w.clock-w.now > ha.LockLifetime
}

func (w *world) ReturnAgentLock(string) bool { return true }

// A snapshot has no past in which a master could have watched the locks. So the master of
// a simulation waits for their expiry, and the report has the time that promises and fence
// devices would take.

func (w *world) Fencing() (fence.Config, error) {
	if w.running {
		return fence.Config{Corosync: w.fenceConfig.Corosync}, nil
	}
	return w.fenceConfig, nil
}

func (w *world) MembersVersion() (fence.MembersVersion, error) { return fence.MembersVersion{}, nil }
func (w *world) AgentLockStamp(string) (ha.Epoch, error)       { return 0, nil }
func (w *world) ManagerLockStamp() (ha.Epoch, error)           { return 0, nil }

func (w *world) BreakAgentLock(string, ha.Epoch) bool { return false }
func (w *world) BreakManagerLock(ha.Epoch) bool       { return false }
func (w *world) TakeoverLock() bool                   { return false }
func (w *world) ReleaseTakeoverLock()                 {}
func (w *world) StartAgent(fence.Call) fence.Run      { return fence.Answered{Err: errors.ErrUnsupported} }

func (w *world) OpenWatchdog() (ha.Watchdog, error) { return quietWatchdog{}, nil }

type quietWatchdog struct{}

func (quietWatchdog) Update() error                  { return nil }
func (quietWatchdog) Negotiate() (ha.Timeouts, bool) { return ha.Timeouts{}, false }
func (quietWatchdog) Close() error                   { return nil }

func (w *world) RemoveLocks(ha.SID, []string, string) (string, error) { return "", nil }

func (w *world) Steal(sid ha.SID, _, to string) error {
	w.place(sid, to)
	w.stolen[sid] = true
	return nil
}

func (w *world) place(sid ha.SID, node string) {
	cfg := w.services[sid]
	cfg.Node = node
	w.services[sid] = cfg
}

func (w *world) BasicServices() (map[ha.SID]usage.Service, error) {
	return w.stats.basic, w.stats.basicErr
}

func (w *world) StaticServices() (map[ha.SID]usage.Service, error) {
	return w.stats.static, w.stats.staticErr
}

func (w *world) DynamicServices() (map[ha.SID]usage.Service, error) {
	return w.stats.dynamic, w.stats.dynamicErr
}

func (w *world) StaticNodes() (map[string]usage.NodeStats, error) {
	return maps.Clone(w.stats.staticNodes), w.stats.staticNodesErr
}

func (w *world) DynamicNodes() (map[string]usage.NodeStats, error) {
	return maps.Clone(w.stats.dynamicNodes), w.stats.dynamicNodesErr
}

func (w *world) Notify(nodestate.FenceNotification) {}
func (w *world) Announce(crm.Notice)                {}
