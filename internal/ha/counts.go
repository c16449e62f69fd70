package ha

// CountFencedServices returns how many services of node are in state Fence.
func CountFencedServices(services map[SID]*ServiceStatus, node string) int {
	n := 0
	for _, s := range services {
		if s.State == Fence && s.Node == node {
			n++
		}
	}
	return n
}

// CountActiveServices returns how many services keep the LRM of node busy. A service that is being moved
// counts on its target too.
func CountActiveServices(services map[SID]*ServiceStatus, node string) int {
	n := 0
	for _, s := range services {
		if (s.Node == node || s.Target == node) && s.State.Active() {
			n++
		}
	}
	return n
}

// Active reports whether the LRM has to act on a service in this state or keep it running. Stopped,
// frozen and failed services need no work, and a service in RequestStart has not been placed yet.
// To be safe, unknown and unreadable states count as active.
func (s ServiceState) Active() bool {
	return s != Stopped && s != Freeze && s != Error && s != RequestStart
}

// Moves reports whether a service in this state is to be moved.
func (s ServiceState) Moves() bool { return s == Migrate || s == Relocate || s == RequestStartBalance }

// BeingFenced reports whether the node of a service is being fenced, or has been and the service awaits its recovery.
func (s ServiceState) BeingFenced() bool { return s == Fence || s == Recovery }
