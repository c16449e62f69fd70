package perlstack

import (
	"slices"

	"pveha/internal/ha"
)

// ActiveServices returns how many services keep a node busy: those that are on it or move to it, in any
// state but a few.
func ActiveServices(services map[ha.SID]*ha.ServiceStatus, node string) (n int) {
	for _, s := range services {
		if (s.Node == node || s.Target == node) && !slices.Contains([]ha.ServiceState{ha.Stopped, ha.RequestStart, ha.Freeze, ha.Error}, s.State) {
			n++
		}
	}
	return n
}

// FenceRequested reports whether the master wants a node fenced.
func FenceRequested(status *ha.ManagerStatus, node string) bool {
	for _, s := range status.ServiceStatus {
		if s.Node == node && s.State == ha.Fence {
			return true
		}
	}
	return status.NodeStatus[node] == ha.NodeFence
}

// DefersDisarm reports whether a disarm waits for a service in this state.
func DefersDisarm(state ha.ServiceState) bool {
	return slices.Contains([]ha.ServiceState{ha.Fence, ha.Recovery, ha.Migrate, ha.Relocate}, state)
}
