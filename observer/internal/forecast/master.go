package forecast

import (
	"maps"

	"pveha/cfgparse/hacfg"
	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/safety"
)

// timeouts are the watchdog timeouts that every node is assumed to publish.
var timeouts = ha.DefaultTimeouts

// master stands for the pve-ha-go CRMs. It runs their fencing state machine, but takes no real lock. One term
// serves for all masters, because a new one inherits what its CRM has seen.
type master struct {
	term *fence.Term
	// resetDelay is how much later than the Perl node a pve-ha-go node would have gone down.
	resetDelay ha.Seconds
	// lost is the last status of a master that was lost with its lock, until another has taken over.
	lost       *ha.ManagerStatus
	replaced   ha.Epoch // the time stamp of the last such status
	recoveries map[*outage]*recovery
}

// recovery is how far the pve-ha-go daemons have got with an outage.
type recovery struct {
	status      *ha.ManagerStatus         // with the services of that node
	fenceUID    string                    // the UID of a service in state fence; "": the node is not being fenced
	ack         ha.FenceAck               // the reset that its LRM has announced
	unconfirmed history.InterventionCause // why some of its services wait for an administrator

	method fence.Method // "": the node is not fenced
	done   bool         // the guests may start
	at     ha.Instant
}

func newMaster(node string, s *Sample, resetDelay ha.Seconds) *master {
	term := fence.NewTerm(fence.NewDetector(node, s.At, nil), &ha.ManagerStatus{}, nil, s.At)
	return &master{term: term, resetDelay: resetDelay, recoveries: map[*outage]*recovery{}}
}

// step plays one round.
func (m *master) step(s *Sample, outages map[string]*outage, allowed permission) {
	maps.DeleteFunc(m.recoveries, func(o *outage, _ *recovery) bool { return outages[o.node] != o })
	in := m.observe(s, outages)
	hasMaster := m.hasManagerLock(s) && allowed.lock
	for _, o := range outages {
		r := m.track(o, s, in.Nodes)
		if r.done || s.Status.Disarm != nil {
			continue
		}
		if !s.online(o.node) {
			m.term.Nodes.CheckFenceDelay(o.node, s.At) // a CRM counts the absence before it is the master
		}
		if hasMaster && r.method == "" {
			m.fence(o, r, s, in, allowed.down)
		}
		restarts := r.fenceUID == "" && o.booted && s.online(o.node)
		if (restarts || r.method != "") && allowed.start {
			r.done = true
			r.at = s.At
		}
	}
}

// fenced returns [ha.ManagerStatus.Fenced] for the current outages.
func (m *master) fenced() map[string]ha.Fenced {
	nodes := map[string]ha.Fenced{}
	for o, r := range m.recoveries {
		nodes[o.node] = ha.Fenced{Away: r.method != ""}
	}
	return nodes
}

// observe passes the observations of a CRM to the term, and returns the inputs of the round. A daemon
// refreshes its lock in the round in which it writes its status, so the time of the status stands for the
// stamp of the lock.
func (m *master) observe(s *Sample, outages map[string]*outage) *decide.Inputs {
	config := s.Fencing
	config.Mode = hacfg.FencingWatchdog
	m.term.Detector.Configure(config, s.At)

	look := fence.Sample{
		Members: s.Members, At: s.At, Wall: s.Wall, Manager: &s.Status.Timestamp, Agents: map[string]ha.Epoch{},
		Version: s.version(),
	}
	readings := map[string]nodestate.Reading{}
	for node, o := range outages {
		readings[node] = nodestate.Reading{Status: nativeStatus(o.before, s.Policy), At: s.At, Wall: s.Wall}
		if keptLock(o.before) {
			look.Agents[node] = o.before.Timestamp
		}
	}
	m.term.Detector.Observe(look)
	in := &decide.Inputs{Status: s.Status, Services: s.Services, Nodes: m.term.Nodes.View(s.Status.NodeStatus, s.Members, readings, s.At)}
	in.SplitBrainRisk = m.term.BeginRound(s.Members)
	return in
}

// nativeStatus returns what a pve-ha-go LRM would have written in place of a Perl LRM.
func nativeStatus(perl *ha.LRMStatus, policy ha.ShutdownPolicy) *ha.LRMStatus {
	native := &ha.LRMStatus{State: perl.State, Mode: perl.Mode, Timestamp: perl.Timestamp, Promise: ha.LegacyTimeoutKey(timeouts), Watchdog: timeouts}
	native.Guests = noGuests
	native.Answer.Report = reportVersion
	native.Answer.Protocol = ha.AnswerProtocol
	switch {
	case perl.Mode != ha.ModeShutdown:
	case policy == ha.PolicyFailover: // a reboot has the same mode, and is the slower case
		native.Farewell = ha.FarewellReboot
	default:
		native.Farewell = ha.FarewellOff
	}
	return native
}

// keptLock reports whether an LRM has left its lock behind.
func keptLock(lrm *ha.LRMStatus) bool { return lrm.State != ha.LRMWaitForAgentLock && !hasEnded(lrm) }

// hasManagerLock reports whether one of the pve-ha-go CRMs would hold the manager lock.
func (m *master) hasManagerLock(s *Sample) bool {
	node, written := s.Status.MasterNode, s.Status.Timestamp
	if m.lost == nil && !s.online(node) && !hasEnded(s.lrm(node)) && written != m.replaced {
		m.lost = &ha.ManagerStatus{MasterNode: node, Timestamp: written, Promise: ha.LegacyTimeoutKey(timeouts), Watchdog: timeouts}
	}
	if m.lost == nil {
		return true
	}
	holder, _ := m.term.Detector.SuspectMaster(m.lost)
	isFree := written != m.lost.Timestamp || s.lockHasExpired(s.monotonic(written))
	if !isFree && !m.term.Detector.CheckSelfFenced(holder, s.At) {
		return false
	}
	m.replaced = m.lost.Timestamp
	m.lost = nil
	return true
}

// track returns the recovery of an outage, with the protection flags that the pve-ha-go master would have now.
func (m *master) track(o *outage, s *Sample, view *nodestate.View) *recovery {
	r := m.recoveries[o]
	isNew := r == nil
	if isNew {
		r = &recovery{status: &ha.ManagerStatus{ServiceStatus: map[ha.SID]*ha.ServiceStatus{}}}
		m.recoveries[o] = r
	}
	maps.DeleteFunc(r.status.ServiceStatus, func(sid ha.SID, _ *ha.ServiceStatus) bool { return o.services[sid] == nil })
	for sid, entry := range o.services {
		if r.status.ServiceStatus[sid] == nil {
			native := entry.Clone()
			native.Running = true // the Perl master takes two rounds to learn what the pve-ha-go LRM reports before it acts
			r.status.ServiceStatus[sid] = native
		}
	}
	if isNew {
		safety.AdoptProtection(r.status, view)
	}
	r.status.Disarm = s.Status.Disarm
	safety.UpdateProtection(r.status, view)
	return r
}

// fence runs the fencing state machine for a node. Every action succeeds, except taking a lock that has not expired.
func (m *master) fence(o *outage, r *recovery, s *Sample, in *decide.Inputs, down map[string]bool) {
	request := fence.Request{Node: o.node, Goal: fence.GoalAgentLock, Began: r.fenceUID == ""}
	cluster := fence.Cluster{Status: r.status, Nodes: in.Nodes, Services: in.Services, Down: down}
	if request.Began && !s.online(o.node) && m.term.CheckLost(cluster, o.node, s.At) {
		r.markForFencing(o, in)
	}
	if r.fenceUID == "" {
		return
	}
	if lrm := in.Nodes.LRMs[o.node]; lrm != nil && s.online(o.node) {
		lrm.Answer.Fence = m.acknowledge(o, r, s)
	}
	lockIsFree := !keptLock(o.before) || s.lockHasExpired(o.written)
	verdict := m.term.Start(request, cluster, s.At).Run(func(action fence.Action) fence.Observation {
		return fence.Observation{At: s.At, Version: s.version(), OK: action.Kind != fence.TakeAgentLock || lockIsFree}
	})
	r.method = verdict.Method
}

// markForFencing puts the services of a lost node into state fence, if they are watchdog-protected. Those
// that are frozen for a reboot stay on their node in both stacks.
func (r *recovery) markForFencing(o *outage, in *decide.Inputs) {
	for _, entry := range r.status.ServiceStatus {
		switch {
		case o.before.Mode == ha.ModeRestart && o.end != moved:
		case safety.LockSuffices(entry, in.SplitBrainRisk):
			entry.State = ha.Fence
			r.fenceUID = entry.UID
		case in.SplitBrainRisk != "":
			r.unconfirmed = history.TwoQuorums
		default:
			r.unconfirmed = history.Unprotected
		}
	}
}

// acknowledge returns the answer of a pve-ha-go LRM whose node is back in state fence: its guests are gone if it has
// booted, and otherwise its watchdog is running out.
func (m *master) acknowledge(o *outage, r *recovery, s *Sample) ha.FenceAck {
	if o.booted && s.At >= o.bootedAt.Add(m.resetDelay) {
		return ha.FenceAck{Command: r.fenceUID}
	}
	if r.ack.Command == "" {
		r.ack = ha.FenceAck{Command: r.fenceUID, ResetIn: max(1, o.written.Add(timeouts.SelfFenceTimeout()).Sub(s.At))}
	}
	return r.ack
}
