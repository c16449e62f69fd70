package whatif

import (
	"fmt"
	"maps"
	"slices"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Absence is a node that is to go down.
type Absence struct {
	Node string
	// Stopped has the guests that will not run while it is down.
	Stopped []ha.SID
	// Leaving has other nodes that may be going down too, although no file shows that.
	Leaving []string

	staying []ha.SID // see [Report.Absence]; otherwise all guests but those of Stopped have left the node
}

// Objections returns the reasons why the rest of the cluster cannot do without a node now. The node's own guests are no
// such reason, except that they would lose their storage on any other node too.
func (s *Model) Objections(absence Absence) ([]Problem, error) {
	node := absence.Node
	if _, member := s.members[node]; !member {
		return nil, fmt.Errorf("node '%s' is no member of the cluster", node)
	}
	r := &Report{}
	if !s.quorate {
		r.note(NoQuorum, "", "", fmt.Sprintf("there is no quorum on node '%s'", s.node))
		return r.Problems, nil
	}
	if err := s.objectToQuorum(r, absence); err != nil {
		return nil, err
	}
	s.noteHungMembers(r)
	switch {
	case s.status.Disarm != nil || s.status.Extra["disarm"] != nil:
		r.note(Disarmed, "", "", "HA is disarmed")
	case len(s.services) > 0 && !s.hasMaster():
		r.note(NoMaster, "", "", "there is no active master")
	}
	if err := s.objectToRecoveries(r); err != nil {
		return nil, err
	}
	s.objectToStorages(r, absence)
	return r.Problems, nil
}

// objectToQuorum counts the votes without the node, and without those that have begun to shut down.
func (s *Model) objectToQuorum(r *Report, absence Absence) error {
	node := absence.Node
	leaving := slices.DeleteFunc(slices.Sorted(maps.Keys(s.members)), func(other string) bool {
		return other == node || !s.mayBeShuttingDown(other) && !slices.Contains(absence.Leaving, other)
	})
	down := s.outageOf(leaving...)
	down.nodes = append(down.nodes, node)
	down.guests = slices.Concat(down.guests, absence.Stopped, absence.staying)
	without, err := s.reportOf(Reboot, down)
	if err != nil || without.Quorate {
		return err
	}
	text := without.Problems[0].Text
	if len(leaving) > 0 {
		text += fmt.Sprintf("; %s is not counted, because it may be shutting down", snapshot.SomeOf(leaving))
	}
	r.note(NoQuorum, "", "", text)
	return nil
}

// mayBeShuttingDown reports whether the LRM of a member is in a mode that it has during a shutdown of its node.
func (s *Model) mayBeShuttingDown(node string) bool {
	lrm := s.lrms[node]
	if lrm == nil || !s.members[node].Online {
		return false
	}
	byShutdownPolicy := lrm.Mode == ha.ModeMaintenance && !s.status.NodeRequest[node].Maintenance
	return lrm.Mode == ha.ModeShutdown || lrm.Mode == ha.ModeRestart || byShutdownPolicy
}

// objectToRecoveries notes the fencings and recoveries that are under way or about to begin. A service that no online node
// can take is not one of them, because that may last for as long as its node is off.
func (s *Model) objectToRecoveries(r *Report) error {
	for _, node := range slices.Sorted(maps.Keys(s.status.NodeStatus)) {
		if s.status.NodeStatus[node] == ha.NodeFence {
			r.note(Recovering, "", node, node+" is being fenced")
		}
	}
	var settled *world
	for _, sid := range slices.Sorted(maps.Keys(s.status.ServiceStatus)) {
		entry := s.status.ServiceStatus[sid]
		atRest := entry.State == ha.Stopped || entry.State == ha.Error || entry.State == ha.Freeze
		switch {
		case s.status.AwaitsConfirmation(sid):
			r.note(Recovering, sid, entry.Node, "waits for "+platform.Command(ha.ConfirmCommand(entry.Node)))
		case entry.State == ha.Recovery:
			if settled == nil {
				settled = newWorld(s)
				if _, err := settled.run(0); err != nil {
					return err
				}
			}
			if after := settled.status.ServiceStatus[sid]; after != nil && after.State != ha.Recovery {
				r.note(Recovering, sid, entry.Node, "is being recovered from "+entry.Node)
			}
		case entry.State == ha.Fence, !atRest && !s.members[entry.Node].Online:
			r.note(Recovering, sid, entry.Node, "has to be recovered from "+entry.Node)
		}
	}
	return nil
}

// mayRun reports whether a guest is on an online node, and is not known to be stopped.
func (s *Model) mayRun(sid ha.SID) bool {
	home := s.load.Guests[sid].Node
	return s.members[home].Online && s.needs.WhyMayRun(sid, home, 0) != ""
}

// objectToStorages notes the guests, in HA or not, that may be running on a storage which needs the node.
// That a guest is the server is inferred from a name or an address that need not be unique, so it can be overruled.
func (s *Model) objectToStorages(r *Report, absence Absence) {
	down := outage{nodes: []string{absence.Node}}
	certain := s.lostStorages(down)
	down.guests = slices.Concat(absence.Stopped, absence.staying)
	inferred := s.lostStorages(down)
	maps.DeleteFunc(inferred, func(id, _ string) bool { return certain[id] != "" })
	object := func(lost map[string]string, name string) {
		clients := s.clientsOf(lost, absence.Stopped)
		for _, id := range slices.Sorted(maps.Keys(clients)) {
			for _, sid := range clients[id] {
				r.Problems = append(r.Problems, Problem{Kind: NoStorage, SID: sid, Name: name, Text: storageLoss(id, lost[id])})
			}
		}
	}
	object(certain, "")
	object(inferred, ObjectionStorageGuest)
}
