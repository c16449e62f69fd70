package sim

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// All simulated nodes share one copy of the files, so the roll call has nothing to prove. The storms have
// a copy on each node.

// Current reports whether the node has quorum.
func (e *env) Current() bool { return e.Quorate() }

// Awaited returns no node.
func (e *env) Awaited() []string { return nil }

// Confirm has nobody to tell.
func (e *env) Confirm(string, ha.Confirmation) error { return nil }

// Answer says nothing.
func (e *env) Answer() (ha.Answer, bool) { return ha.Answer{}, true }

// Ask has nobody to ask.
func (e *env) Ask() {}

// Spread reports whether there is a status.
func (e *env) Spread() bool {
	status, err := e.ReadManagerStatus()
	return err == nil && status.MasterNode != ""
}

// Listed is true, as no list is ever lost.
func (e *env) Listed() bool { return true }

// Online returns the nodes, and whether they are online.
func (e *env) Online() (map[string]bool, error) {
	members, err := e.Members()
	online := map[string]bool{}
	for node, m := range members {
		online[node] = m.Online
	}
	return online, err
}

// Processes returns the guests that have one on the node.
func (e *env) Processes() ([]ha.SID, error) {
	sids := slices.DeleteFunc(slices.Collect(maps.Keys(e.node.running)), func(sid ha.SID) bool { return !e.node.running[sid] })
	sids = slices.AppendSeq(sids, maps.Keys(e.node.husks))
	slices.Sort(sids)
	return sids, nil
}

// RunState returns the state of a guest's process. Only a live migration gives it another than "running".
func (e *env) RunState(sid ha.SID) string {
	if h := e.node.husks[sid]; h != nil {
		return h.state
	}
	return ha.RunStateRunning
}

// GuestLock returns the lock of a guest.
func (e *env) GuestLock(sid ha.SID, _ string) (string, error) { return agent{e}.lockOf(sid) }

// Reclaim moves the configuration of a guest to the node.
func (e *env) Reclaim(sid ha.SID, from string) error { return e.Steal(sid, from, e.node.name) }

// Kill ends a guest.
func (e *env) Kill(sid ha.SID) error {
	delete(e.node.running, sid)
	delete(e.node.husks, sid)
	return nil
}
