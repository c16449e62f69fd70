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

// Active reports whether a service in this state keeps its LRM busy, which has to act on it or keep it running.
// Stopped, frozen and failed services need no work, and one in RequestStart has no node yet. To be safe, a state
// of a newer stack counts, and so does one that cannot be read.
func (s ServiceState) Active() bool {
	return s != Stopped && s != Freeze && s != Error && s != RequestStart
}

// Moves reports whether a service in this state is to be moved.
func (s ServiceState) Moves() bool { return s == Migrate || s == Relocate || s == RequestStartBalance }
