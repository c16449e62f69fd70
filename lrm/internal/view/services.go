package view

import (
	"iter"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// FenceRequested reports whether the master wants this node fenced.
func (r *Round) FenceRequested() bool {
	return r.NodeState == ha.NodeFence || ha.CountFencedServices(r.LocalServices, r.Node) > 0
}

// ActiveServices returns how many services keep this node busy.
func (r *Round) ActiveServices() int { return ha.CountActiveServices(r.LocalServices, r.Node) }

// HasServices reports whether a service in any state is on this node or is being moved here. The latter may already
// be running here.
func (r *Round) HasServices() bool { return len(r.LocalServices) > 0 }

// HasFrozen reports whether a service of this node is frozen.
func (r *Round) HasFrozen() bool {
	return r.has(func(s *ha.ServiceStatus) bool { return s.Node == r.Node && s.State == ha.Freeze })
}

// DefersDisarm reports whether a disarm waits for a service of this node, or for one that
// is moved here. A move here needs the lock.
func (r *Round) DefersDisarm() bool {
	return r.has(func(s *ha.ServiceStatus) bool { return s.State.DefersDisarm() })
}

// ExpectsRunningVM reports whether a live migration to this node may be under way.
func (r *Round) ExpectsRunningVM() bool {
	return r.has(func(s *ha.ServiceStatus) bool { return s.Target == r.Node && s.State == ha.Migrate })
}

func (r *Round) concerns(s *ha.ServiceStatus) bool { return s.Node == r.Node || s.Target == r.Node }

func (r *Round) has(such func(*ha.ServiceStatus) bool) bool {
	for _, s := range r.LocalServices {
		if such(s) {
			return true
		}
	}
	return false
}

// Guests returns the guests that run here and whose services are on this node or are being moved here. If unknown
// is set, it includes guests whose state cannot be determined.
func (r *Round) Guests(unknown bool) []ha.SID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.LocalServices)), func(sid ha.SID) bool {
		alive, known := r.env.GuestAlive(sid)
		if !known {
			return !unknown
		}
		return !alive
	})
}

// IsRunning reports whether a guest is known to run here.
func (r *Round) IsRunning(sid ha.SID) bool {
	alive, known := r.env.GuestAlive(sid)
	return known && alive
}

// IsStopped reports whether a guest is known not to run here.
func (r *Round) IsStopped(sid ha.SID) bool {
	alive, known := r.env.GuestAlive(sid)
	return known && !alive
}

// HasNoProcess is like IsStopped, but consults the list of processes if the state of the guest is unknown.
func (r *Round) HasNoProcess(sid ha.SID) bool {
	if alive, known := r.env.GuestAlive(sid); known {
		return !alive
	}
	sids, err := r.env.Processes()
	return err == nil && !slices.Contains(sids, sid)
}

// Processes returns the managed guests that have or may have a process here. If processes cannot be listed, it
// checks the guests in all instead. It does not need the cluster file system.
func (r *Round) Processes(managed func(ha.SID) bool, all iter.Seq[ha.SID]) []ha.SID {
	sids, err := r.env.Processes()
	if err != nil {
		sids = slices.Sorted(all)
	}
	return slices.DeleteFunc(sids, func(sid ha.SID) bool { return !managed(sid) || r.IsStopped(sid) })
}

// ManuallyControlled reports whether HA ignores a guest, so that the administrator may start it on any node.
func (r *Round) ManuallyControlled(cfg ha.ServiceConfig) bool {
	allIgnored := r.Manager.Disarm != nil && r.Manager.Disarm.Mode == ha.DisarmIgnore
	return cfg.State == ha.RequestIgnored || allIgnored
}
