package whatif

import (
	"maps"
	"slices"

	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// Most services are bystanders to a simulated event: they run on a preferred node that stays
// online. The simulated master sees them as guests outside of HA, which add load and count as members of
// their spread policy. The cost of a round thus depends on the services that may change, not on all services.

// isBystander reports whether no round can change a service, apart from renewing its command.
func (w *world) isBystander(sid ha.SID, s *ha.ServiceStatus, cfg ha.ServiceConfig, nodes []string) bool {
	lrm := w.lrms[s.Node]
	if s.State != ha.Started || !s.Running || !s.Guarded || s.Cmd != nil || s.Extra != nil || s.MaintenanceNode != "" ||
		s.FailedNodes != nil || s.FailedMoves != nil || cfg.State != ha.RequestStarted || cfg.Node != s.Node {
		return false
	}
	if !w.isUp(s.Node) || w.status.NodeStatus[s.Node] != ha.NodeOnline || lrm == nil || lrm.Mode != ha.ModeActive ||
		lrm.Results[s.UID].ExitCode != ha.ExitSuccess || w.compiled.HasPeers(sid) {
		return false
	}
	_, preferred := w.compiled.NodeAffinity(sid, nodes)
	return slices.Contains(preferred, s.Node)
}

// withoutBystanders removes the bystanders from the world, and returns a load that still includes
// them. restore puts them back.
func (w *world) withoutBystanders() (load placement.Load, restore func()) {
	status, services, nodes := w.status, w.services, w.nodes()
	load = w.load
	if w.queued != "" { // a command can concern any service
		return load, func() {}
	}
	if status.Disarm != nil || !status.TracksProtection() || status.Cluster() != nil || !w.hasSpaceForAll() {
		return load, func() {}
	}
	w.status, w.services = new(*status), map[ha.SID]ha.ServiceConfig{}
	w.status.ServiceStatus, load.Guests = map[ha.SID]*ha.ServiceStatus{}, maps.Clone(load.Guests)
	all := make(map[ha.SID]*ha.ServiceStatus, len(status.ServiceStatus))
	for sid, s := range status.ServiceStatus {
		if g := load.Guests[sid]; w.isBystander(sid, s, services[sid], nodes) {
			g.Node, g.State, g.Running = s.Node, ha.RequestStarted, true
			lazymap.Set(&load.Guests, sid, g)
			all[sid] = s
		} else {
			w.status.ServiceStatus[sid] = s
		}
	}
	for sid, cfg := range services {
		if all[sid] == nil {
			w.services[sid] = cfg
		}
	}
	return load, func() {
		maps.Copy(all, w.status.ServiceStatus)
		maps.Copy(services, w.services)
		w.status.ServiceStatus, w.services = all, services
	}
}

// hasSpaceForAll reports whether all services fit within the size limit of the manager status.
func (w *world) hasSpaceForAll() bool {
	return ha.StatusCapacity(w.nodes(), maps.Keys(w.services)).Fill() <= 1
}
