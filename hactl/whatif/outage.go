package whatif

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// outage has the nodes and the guests that are down at one time. A guest is not implied by its node, because it may have
// left before.
type outage struct {
	nodes  []string
	guests []ha.SID
}

func (o outage) hits(s server) bool {
	return slices.Contains(o.nodes, s.node) || slices.ContainsFunc(s.guests, func(sid ha.SID) bool { return slices.Contains(o.guests, sid) })
}

// outageOf returns the outage of some nodes with all their guests.
func (s *Model) outageOf(nodes ...string) outage {
	o := outage{nodes: nodes}
	for sid, guest := range s.load.Guests {
		if slices.Contains(nodes, guest.Node) {
			o.guests = append(o.guests, sid)
		}
	}
	slices.Sort(o.guests)
	return o
}

// Absence returns the absence of the node of a reboot or a maintenance, with the guests that would still be on it.
func (r *Report) Absence() Absence { return Absence{Node: r.Failed[0], staying: r.staying} }

// missingQDevice returns why the QDevice would not vote during an outage, or "". inside means that the outage is the cause.
func (s *Model) missingQDevice(down outage) (why string, inside bool) {
	if s.silentQDevice {
		return "the QDevice does not vote", false
	}
	if host := s.qdevice(); down.hits(host) {
		return fmt.Sprintf("the QDevice goes down with %s", host), true
	}
	return "", false
}

// objectToRestart returns the reasons why the cluster cannot do without a guest while that is moved with a shutdown.
func (s *Model) objectToRestart(d *Departure) (objections []Problem) {
	down := outage{guests: []ha.SID{d.SID}}
	if _, isQDevice := s.missingQDevice(down); isQDevice {
		if r, err := s.reportOf(Reboot, down); err == nil && !r.Quorate {
			objections = append(objections, d.objection("", "cannot be restarted now: %s", r.Problems[0].Text))
		}
	}
	lost := s.lostStorages(down)
	clients := s.clientsOf(lost, down.guests)
	for _, id := range slices.Sorted(maps.Keys(clients)) {
		const text = "serves storage '%s', which %s would lose during its restart"
		objections = append(objections, d.objection(ObjectionStorageGuest, text, id, ha.Some(clients[id], 3)))
	}
	return objections
}

// clientsOf returns the guests, in HA or not, that may be running on some storages. Each is listed for only one.
func (s *Model) clientsOf(storages map[string]string, except []ha.SID) map[string][]ha.SID {
	if len(storages) == 0 {
		return nil
	}
	clients := map[string][]ha.SID{}
	for _, sid := range slices.Sorted(maps.Keys(s.load.Guests)) {
		if slices.Contains(except, sid) || !s.mayRun(sid) {
			continue
		}
		needed := s.needs.Storages(sid, s.load.Guests[sid].Node, true)
		if i := slices.IndexFunc(needed, func(id string) bool { return storages[id] != "" }); i >= 0 {
			clients[needed[i]] = append(clients[needed[i]], sid)
		}
	}
	return clients
}
