package invariants

import "pveha/internal/ha"

// route is a service and two nodes.
type route struct {
	sid      ha.SID
	from, to string
}

// location is a service and a node.
type location struct {
	sid  ha.SID
	node string
}

// stay is a period in which the manager status has a service on one node. Stays form a tree, because masters
// may continue from different copies of the status.
type stay struct {
	node   string
	before *stay
}

func (s *stay) follows(earlier *stay) bool {
	for ; s != nil; s = s.before {
		if s == earlier {
			return true
		}
	}
	return false
}

// entryID identifies an entry of the manager status in all copies of the files.
type entryID struct {
	location
	uid string
}

func entryIDOf(sid ha.SID, s *ha.ServiceStatus) entryID {
	if s == nil {
		return entryID{}
	}
	return entryID{location{sid, s.Node}, s.UID}
}

// places follows where each node's copy of the manager status has the services. It distinguishes a change that
// a master has made from one that came about because other files replaced the copy, as in a join.
type places struct {
	stays    map[entryID]*stay
	latest   map[ha.SID]*stay
	inCopy   map[location]*stay // by the node that has the copy
	arrivals map[location]int   // that a master has written
	reverted map[location]int   // how often a different replica has put the service there
}

func newPlaces() places {
	return places{
		stays:    map[entryID]*stay{},
		latest:   map[ha.SID]*stay{},
		inCopy:   map[location]*stay{},
		arrivals: map[location]int{},
		reverted: map[location]int{},
	}
}

// derived notes a status that a master has made from another.
func (p *places) derived(base, status *ha.ManagerStatus) {
	for sid, s := range status.ServiceStatus {
		id := entryIDOf(sid, s)
		if p.stays[id] != nil {
			continue
		}
		current := p.stays[entryIDOf(sid, base.ServiceStatus[sid])]
		if current == nil { // the service was not managed
			current = p.latest[sid]
		}
		switch {
		case current == nil:
			current = &stay{node: s.Node}
		case current.node != s.Node:
			current = &stay{node: s.Node, before: current}
			p.arrivals[id.location]++
		}
		p.stays[id], p.latest[sid] = current, current
	}
}

// copied notes the status that a node has.
func (p *places) copied(node string, status *ha.ManagerStatus) {
	for sid, s := range status.ServiceStatus {
		was, is := p.inCopy[location{sid, node}], p.stays[entryIDOf(sid, s)]
		if is == nil {
			continue
		}
		isReplaced := was != nil && !is.follows(was)
		// After a move and its way back, the service is on the same node, but the replica orders the first move again.
		repeatsMove := isReplaced && was.follows(is) && s.State.Moves()
		if isReplaced && was.node != is.node || repeatsMove {
			p.reverted[location{sid, is.node}]++
		}
		p.inCopy[location{sid, node}] = is
	}
}
