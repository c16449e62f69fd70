package crm

import (
	"pveha/crm/decide"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// updateWaits collects why the master delays services that are to run: what the round has decided, and the
// fencing of nodes, whose timing only the daemon knows.
func (m *Manager) updateWaits(trace *decide.Trace, plan *decide.Plan) {
	in := trace.Inputs
	wall, now := m.env.Now(), m.env.Monotonic()
	waits := map[ha.SID]ha.Wait{}
	for sid, wait := range plan.Waits {
		if in.Services[sid].State == ha.RequestStarted {
			waits[sid] = wait
		}
	}
	if len(trace.Facts.Lost)+len(waits) > 0 || nodestate.States(plan.Status.NodeStatus).AnyInFence() {
		m.addFencingWaits(waits, trace, now)
	}
	m.fencer.stalled.addWaits(waits, m.file.status, in)
	m.file.waits = m.waits.Update(waits, wall, now)
	for _, line := range m.waits.TakeLines(m.env.NodeName()) {
		m.env.Log(ha.Entry{Level: ha.LevelNotice, Text: line})
	}
}

func (m *Manager) addFencingWaits(waits map[ha.SID]ha.Wait, trace *decide.Trace, now ha.Instant) {
	in := trace.Inputs
	status := m.file.status
	byNode := map[string]ha.Wait{}
	for sid, s := range status.ServiceStatus {
		_, offline := trace.Facts.Lost[s.Node]
		lost := offline || status.NodeStatus[s.Node] == ha.NodeFence
		fenced := s.State == ha.Fence || waits[sid].For == ha.WaitFencing || lost && (s.State.KeepsWatchdog() || s.State == ha.Stopped)
		if !fenced || in.Services[sid].State != ha.RequestStarted {
			continue
		}
		if s.State != ha.Fence && offline && (!s.Guarded || in.SplitBrainRisk != "") {
			waits[sid] = ha.WaitConfirmation.UntilEvent(s.Node) // a fence device may still confirm the power-off
			continue
		}
		if !byNode[s.Node].Holds() {
			byNode[s.Node] = m.fencer.wait(s.Node, now)
		}
		waits[sid] = byNode[s.Node]
	}
}

// addFirstWaits adds the waits for a fencing that is announced in the middle of a round. The master may not live to complete it.
func (f *fencer) addFirstWaits() {
	for sid, s := range f.file.status.ServiceStatus {
		if s.State == ha.Fence && f.in.Services[sid].State == ha.RequestStarted && !f.file.waits[sid].Holds() {
			now := f.env.Monotonic()
			lazymap.Set(&f.file.waits, sid, f.wait(s.Node, now).Published(f.env.Now(), now))
		}
	}
}

// wait returns the wait for the fencing of a node. Once the self-fencing timeout has passed,
// the rest depends on a fence agent or on pmxcfs, and has no predictable end.
func (f *fencer) wait(node string, now ha.Instant) ha.Wait {
	state := f.file.status.NodeStatus[node]
	deadline := f.term.ExpectedBy(f.cluster(f.file.status), node, now)
	switch {
	case now <= deadline || state != ha.NodeFence:
		return ha.WaitFencing.Until(deadline, node)
	case f.records[node].Step.UnderWay():
		return ha.WaitFenceDevice.UntilEvent(node)
	}
	return ha.WaitFenceLock.UntilEvent(node)
}

// withWaits returns a copy of a status with the waits, or the status itself if there is no room for them.
// Waits are no reason to write and no input of a round, so only the file has them.
func (f *statusFile) withWaits(status *ha.ManagerStatus) *ha.ManagerStatus {
	if len(f.waits) == 0 || !status.TracksProtection() {
		return status
	}
	full := status.WithWaits(f.waits)
	if len(full.Encode()) > f.shrinker.Size {
		return status
	}
	return full
}
