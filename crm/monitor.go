package crm

import (
	"slices"

	"pveha/crm/fence"
	"pveha/crm/fencestate"
	"pveha/crm/nodestate"
	"pveha/internal/history"
	"pveha/internal/lazymap"
)

// monitor feeds the failure detector with samples of the members and locks, and runs the fence devices. It lives
// as long as the CRM, whether that is master or not.
type monitor struct {
	*fence.Detector
	env     Env
	guard   *fence.Guard
	devices *fence.Controller
	saved   *progressFile
}

func newMonitor(env Env, record history.Sink) *monitor {
	store, _ := env.(fence.StateStore) // the simulator has none
	guard := fence.NewGuard(env, store, func(s fencestate.Suspension) {
		env.Log(s.LogEntry())
		RecordSuspension(record, env.NodeName(), s)
		env.Announce(SuspensionNotice(env.NodeName(), s))
	})
	detector := fence.NewDetector(env.NodeName(), env.Monotonic(), env.Log)
	return &monitor{Detector: detector, env: env, guard: guard, devices: fence.NewController(env, guard), saved: newProgressFile(env)}
}

// readConfig reads the fencing configuration. After an error the file system is away, which the round logs.
func (m *monitor) readConfig() {
	if config, err := m.env.Fencing(); err == nil {
		m.Configure(config, m.env.Monotonic())
		m.guard.Configure(config)
	} else {
		m.MarkConfigUnreadable()
	}
}

// observe looks at the locks, and stops switching off nodes that are back. It reports whether
// a node has joined or left. The first call adds to seen what the previous CRM of this node has seen.
func (m *monitor) observe(members map[string]nodestate.Member, seen nodestate.LastSeen) (changed bool) {
	sample := fence.Sample{Members: members, At: m.env.Monotonic()}
	if stamp, err := m.env.ManagerLockStamp(); err == nil {
		sample.Manager = &stamp
	}
	sample.Wall = m.env.Now()
	var offline []string
	for node, member := range members {
		if !member.Online {
			offline = append(offline, node)
		}
	}
	slices.Sort(offline)
	for _, node := range offline {
		if stamp, err := m.env.AgentLockStamp(node); err == nil {
			lazymap.Set(&sample.Agents, node, stamp)
		}
	}
	if offline != nil {
		sample.Version = m.version()
	}
	m.saved.resume(m.Detector, sample, seen)
	changed = m.Observe(sample)
	if changed && len(members) == fence.PairSize && len(offline) == 1 {
		m.observePeer(offline[0])
	}
	m.saved.save(m.Detector, sample.At, seen)
	for _, node := range m.devices.Nodes() {
		if members[node].Online {
			m.devices.Stop(node)
		}
	}
	m.devices.CancelQueries(func(node string) bool { return !members[node].Online })
	return changed
}

// observePeer reads which stack the lost node of a pair runs. That matters only to fence devices.
func (m *monitor) observePeer(node string) {
	if !m.Config().Mode.UsesDevices() {
		return
	}
	if lrm, err := m.env.ReadLRMStatus(node); err == nil {
		m.ObservePeer(lrm)
	}
}

func (m *monitor) version() fence.VersionSample {
	began := m.env.Monotonic()
	version, err := m.env.MembersVersion()
	return fence.VersionSample{MembersVersion: version, Known: err == nil, Began: began, Ended: m.env.Monotonic()}
}

// haltDevices stops all fence agents, except those for the given node.
func (m *monitor) haltDevices(except string) {
	for _, node := range m.devices.Nodes() {
		if node != except {
			m.devices.Stop(node)
		}
	}
	m.devices.CancelQueries(func(node string) bool { return node == except })
}

// run drives an attempt of the fencing state machine, and completes each observation with the time and the state of
// the devices.
func (m *monitor) run(attempt *fence.Attempt, execute func(fence.Action) fence.Observation) fence.Verdict {
	return attempt.Run(func(action fence.Action) fence.Observation {
		o := execute(action)
		o.At = m.env.Monotonic()
		o.Devices.Running = m.devices.Running(action.Node)
		o.Devices.FoundOn = m.devices.FoundOn(action.Node)
		o.Devices.Exhausted = m.devices.Exhausted(action.Node)
		return o
	})
}

// execute executes the actions that are the same for a master and for a takeover.
func (m *monitor) execute(action fence.Action) (o fence.Observation) {
	config := m.Config()
	if action.LastResort {
		config = config.AsLastResort()
	}
	switch action.Kind {
	case fence.ReadMembership:
		o.Version = m.version()
	case fence.QueryPower:
		o.OK = m.devices.QueryPower(action.Node, config)
	case fence.PowerOff:
		if !m.devices.RunningAs(action.Node, config) {
			m.devices.Begin(action.Node, config, action.Planned)
		}
		if action.OnlyQuery {
			m.devices.ForbidSwitching(action.Node)
		}
		o.Devices.Outcome = m.devices.PowerOff(action.Node)
	case fence.StopDevices:
		m.devices.Stop(action.Node)
	case fence.Observe, fence.Done:
	case fence.CheckOffline, fence.CheckFresh, fence.ReadAgentLock, fence.Announce, fence.PublishOffline,
		fence.BreakAgentLock, fence.TakeAgentLock, fence.VoidReport,
		fence.TakeTakeoverLock, fence.BreakManagerLock, fence.PublishOff:
		// The caller does these.
	}
	return o
}

// powerOnFencedNodes comes last in a round. It switches on the nodes that need not be off any more.
func (m *monitor) powerOnFencedNodes(needsOff func(node string) bool) {
	for _, node := range m.devices.Nodes() {
		if !needsOff(node) {
			m.devices.End(node)
		}
		m.WakeAt(m.env.Monotonic() + fencingRoundTime) // for retries, and to write the result
	}
	if m.guard.Watching() {
		m.WakeAt(m.env.Monotonic() + fencingRoundTime)
	}
}

// fencedEvent is the record that a node is fenced.
func fencedEvent(kind history.Kind, node string, by fence.Method) history.Event {
	return history.Event{Kind: kind, Node: node, Fence: &history.Fence{Method: string(by)}}
}
