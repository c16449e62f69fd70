package simulator

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// host is the guests that have a process on a node.
type host struct {
	node    *node
	watched bool // their end is an event
}

// GuestAlive knows the guests only where events wake the daemons. Otherwise the LRM checks
// every guest in every round, like the Perl stack.
func (h host) GuestAlive(sid ha.SID) (alive, known bool) {
	return h.watched && h.node.hasProcess(sid), h.watched
}

// Processes returns the guests that have one on the node.
func (h host) Processes() ([]ha.SID, error) {
	sids := slices.DeleteFunc(slices.Collect(maps.Keys(h.node.running)), func(sid ha.SID) bool { return !h.node.running[sid] })
	sids = slices.AppendSeq(sids, maps.Keys(h.node.idleQEMUs))
	slices.Sort(sids)
	return sids, nil
}

// RunState returns the state of a guest's process. Only a live migration gives it another than "running".
func (h host) RunState(sid ha.SID) string {
	if qemu := h.node.idleQEMUs[sid]; qemu != nil {
		return qemu.state
	}
	return ha.RunStateRunning
}

// Kill ends a guest.
func (h host) Kill(sid ha.SID) error {
	delete(h.node.running, sid)
	delete(h.node.idleQEMUs, sid)
	return nil
}
