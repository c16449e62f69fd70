package perlcrm

import (
	"slices"

	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/testbed/perlstack"
)

// requestDisarm starts to suspend the HA stack, if every node knows of that.
func (m *manager) requestDisarm(mode ha.DisarmMode) {
	if d := m.status.Disarm; d != nil {
		m.log(ha.LevelNotice, "ignoring disarm-ha command - already in disarm state (%s)", d.State)
		return
	}
	switch nodes, err := m.nodes.releases(); {
	case err != nil:
		m.log(ha.LevelErr, "crm command 'disarm-ha %s' error - cannot tell whether every node knows it: %v", mode, err)
		return
	case len(nodes.Lack(release.Disarm)) > 0:
		m.log(ha.LevelErr, "crm command 'disarm-ha %s' error - %s", mode, nodes.Unsupported(release.Disarm))
		return
	}
	m.log(ha.LevelInfo, "got crm command: disarm-ha %s", mode)
	if mode == ha.DisarmIgnore {
		for _, sid := range m.services.sids() {
			loggerOf(m.env, sid)(ha.LevelInfo, "disarm: suspending HA tracking for service '%s'", sid)
		}
	}
	m.status.Disarm = &ha.Disarm{Mode: mode, State: ha.Disarming}
}

// arm ends the suspension, and follows the guests that were moved by hand meanwhile.
func (m *manager) arm() {
	d := m.status.Disarm
	if d == nil {
		m.log(ha.LevelNotice, "ignoring arm-ha command - HA stack is not disarmed")
		return
	}
	m.log(ha.LevelInfo, "got crm command: arm-ha")
	m.status.Disarm = nil
	if d.Mode != ha.DisarmIgnore {
		return
	}
	for _, sid := range m.services.sids() {
		s := m.services[sid]
		if cfg, ok := m.configured[sid]; ok && cfg.Node != s.Node && s.State != ha.Fence && s.State != ha.Recovery {
			loggerOf(m.env, sid)(ha.LevelInfo, "service '%s': updating node '%s' => '%s' (changed while disarmed)", sid, s.Node, cfg.Node)
			s.Node, s.UID = cfg.Node, m.cfg.NewUID(s.State)
		}
	}
}

// disarm continues to suspend the stack. It returns the services that are being fenced, recovered or moved,
// which continue until that is done. All others are suspended at once.
func (m *manager) disarm() (busy []ha.SID) {
	if nodes, err := m.nodes.releases(); err == nil && len(nodes.Lack(release.Disarm)) > 0 {
		m.log(ha.LevelWarning, "HA stack is disarmed, which an old node does not know: it must not become master - %s", nodes.Unsupported(release.Disarm))
	}
	var others []ha.SID
	for _, sid := range m.services.sids() {
		state, level := m.services[sid].State, ha.LevelInfo
		switch {
		case !perlstack.DefersDisarm(state):
			others = append(others, sid)
			continue
		case state == ha.Fence || state == ha.Recovery:
			level = ha.LevelWarning
		}
		loggerOf(m.env, sid)(level, "deferring disarm - service '%s' is in '%s' state", sid, state)
		busy = append(busy, sid)
	}
	d := m.status.Disarm
	for _, sid := range others {
		m.service(sid).suspend(d.Mode)
	}
	if busy != nil {
		return busy
	}
	// An LRM announces this mode before it closes its watchdog, and nodes in maintenance are not asked.
	armed := slices.ContainsFunc(m.nodes.allOnline(), func(node string) bool { return m.modes[node] != ha.ModeDisarm })
	if d.State != ha.Disarmed && !armed {
		m.log(ha.LevelInfo, "all LRMs disarmed, HA stack is now fully disarmed")
		d.State = ha.Disarmed
	}
	m.fullyDisarmed = d.State == ha.Disarmed
	return nil
}

// suspend takes a service out of its lifecycle. It drops commands, failed nodes and the like, so that the
// service starts afresh when the stack is armed again.
func (s *service) suspend(mode ha.DisarmMode) {
	kept := ha.ServiceStatus{State: s.State, Node: s.Node, UID: s.UID, MaintenanceNode: s.MaintenanceNode}
	switch {
	case mode == ha.DisarmIgnore:
		if s.Target != "" || s.Timeout != "" { // without them it is another order
			kept.UID = s.m.cfg.NewUID(s.State)
		}
		*s.ServiceStatus = kept
	case slices.Contains([]ha.ServiceState{ha.Started, ha.Stopped, ha.RequestStop, ha.RequestStart, ha.RequestStartBalance}, s.State):
		s.log(ha.LevelInfo, "disarm: freezing service '%s' (was '%s')", s.sid, s.State)
		if s.State == ha.RequestStartBalance && s.m.configured[s.sid].Node == s.Target {
			kept.Node = s.Target // it has moved already, and the result will not be read
		}
		kept.State = ha.Freeze
		s.enter(kept)
	}
}
