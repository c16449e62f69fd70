package ha

// CountFencedServices returns how many services of node are in state Fence.
func CountFencedServices(services map[SID]*ServiceStatus, node string) int {
	n := 0
	for _, s := range services {
		if s.Node == node && s.State == Fence {
			n++
		}
	}
	return n
}

// CountActiveServices returns how many services keep the LRM of node busy, because it
// has to act on them or keep them running. A service that is being moved counts on its
// target too. Stopped, frozen and failed services need no work, and one in RequestStart
// has no node yet.
func CountActiveServices(services map[SID]*ServiceStatus, node string) int {
	n := 0
	for _, s := range services {
		if s.Node != node && s.Target != node {
			continue
		}
		switch s.State {
		case Stopped, Freeze, Error, RequestStart:
		case RequestStop, RequestStartBalance, Started, Fence, Recovery, Migrate, Relocate:
			n++
		default: // a state of a newer stack, or none that can be read: count it, to be safe
			n++
		}
	}
	return n
}
