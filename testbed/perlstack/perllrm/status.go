package perllrm

import (
	"bytes"
	"maps"

	"pveha/internal/ha"
	"pveha/testbed/perlstack"
)

// assignment is what the manager status says about one node, as it was read last.
type assignment struct {
	node     string
	fenced   bool                         // the master wants it fenced
	services map[ha.SID]*ha.ServiceStatus // of all nodes
}

// own returns the services of the node, in any state.
func (a *assignment) own() map[ha.SID]*ha.ServiceStatus {
	own := maps.Clone(a.services)
	maps.DeleteFunc(own, func(_ ha.SID, s *ha.ServiceStatus) bool { return s.Node != a.node })
	return own
}

// active returns how many services keep the node busy.
func (a *assignment) active() int { return perlstack.ActiveServices(a.services, a.node) }

// defersDisarm reports whether a disarm waits for a service of the node.
func (a *assignment) defersDisarm() bool {
	for _, s := range a.own() {
		if perlstack.DefersDisarm(s.State) {
			return true
		}
	}
	return false
}

// readManager reads the status of the master: the orders, and the requested mode of this node.
func (l *LRM) readManager() bool {
	ms, err := l.env.ReadManagerStatus()
	if err != nil {
		l.round.complain("updating service status from manager failed: %v", err)
		return false
	}
	node := l.master.node
	l.master.services, l.master.fenced = ms.ServiceStatus, perlstack.FenceRequested(ms, node)
	if rearmed := l.mode == ha.ModeDisarm && ms.Disarm == nil && l.holdsLock(); l.stopping && !rearmed {
		return true // the mode tells the master how the LRM ends
	}
	switch {
	case ms.NodeRequest[node].Maintenance:
		l.mode = ha.ModeMaintenance
	case ms.Disarm != nil:
		l.mode = ha.ModeDisarm
	case l.mode == ha.ModeMaintenance || l.mode == ha.ModeDisarm:
		l.mode = ha.ModeActive
	}
	if l.stopping {
		l.beginStop() // the services are active again, so decide again how to end
	}
	return true
}

func (l *LRM) status() *ha.LRMStatus {
	return &ha.LRMStatus{State: l.state, Mode: l.mode, Results: maps.Clone(l.queue.results)}
}

// writeStatus writes the status in every full round, and otherwise if it has changed.
func (l *LRM) writeStatus() {
	if l.round.full || !bytes.Equal(l.written, l.status().Encode()) {
		l.publish()
	}
}

// publish writes the status. It returns false if that failed.
func (l *LRM) publish() bool {
	if !l.env.Quorate() {
		return false
	}
	status := l.status()
	l.written = status.Encode()
	status.Timestamp = l.env.Now()
	if err := l.env.WriteLRMStatus(status); err != nil {
		l.round.complain("unable to write lrm status file - %v", err)
		l.written = nil
	}
	return l.written != nil
}
