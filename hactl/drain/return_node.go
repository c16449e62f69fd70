package drain

import (
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
)

// checkNode objects to what the node still lacks of the things that need time after a boot. It returns the storages among them.
func (s *step) checkNode() (inactive []string) {
	host, memory := s.host(s.node), &s.run.turn
	if len(s.Services) > 0 && s.Freshness(s.node, s.LRM(s.node).Timestamp) == snapshot.OldStatus {
		for _, text := range s.WithWait("the LRM of " + s.node + " does not write its status") {
			s.lack("", "%s", text)
		}
	}
	s.checkDpkg()
	if hasRebooted := s.turn.Boot != "" && s.turn.Boot != host.Boot.ID; !hasRebooted {
		memory.hasStorages, memory.hasCeph = true, true
	}
	s.checkCeph()
	if memory.hasStorages {
		return nil
	}
	if s.Storages.Err != nil {
		s.lack("", "%v", s.Storages.Err)
		return s.turn.Storages
	}
	for _, id := range s.turn.Storages {
		isActive, isEnabled := s.Storages.Value[id]
		if isEnabled && !isActive && s.lack(partName(record.Storage, s.node, id), "storage '%s' is not active on %s", id, s.node) {
			inactive = append(inactive, id)
		}
	}
	memory.hasStorages = inactive == nil
	return inactive
}

// lack objects to something that keeps the node from getting its guests, and reports whether that stands.
func (s *step) lack(name, format string, args ...any) bool {
	return s.object(Objection{Name: name, Text: fmt.Sprintf(format, args...), weight: lacking, unfit: s.node})
}

// checkCeph waits for the Ceph daemons of the node, and then clears the flags.
func (s *step) checkCeph() {
	memory := &s.run.turn
	name, missing := partName(record.Service, s.node, "ceph"), s.turn.Ceph.Missing(s.CephDaemons.Value)
	switch {
	case memory.hasCeph:
	case s.CephDaemons.Err != nil && s.lack(name, "%v", s.CephDaemons.Err):
		return
	case len(missing) > 0 && s.lack(name, "Ceph is still without %s", strings.Join(missing, ", ")):
		return
	}
	memory.hasCeph = true
	isFlagged := func(osd int) bool { return !slices.Contains(s.Unflagged.Value, osd) }
	switch {
	case len(s.turn.Flagged) == 0:
	case s.Unflagged.Err != nil:
		s.lack("", "%v", s.Unflagged.Err)
	case slices.ContainsFunc(s.turn.Flagged, isFlagged):
		s.act(ClearNoout{s.turn.Flagged})
		s.wait("the OSDs of %s still have the flag noout", s.node)
	default:
		s.turn.Flagged = nil
		s.say("the flag noout is cleared from the OSDs of %s", s.node)
	}
}
