package drain

import (
	"slices"
	"strings"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
)

// checkNode objects to what the node still lacks of the things that need time after a boot. It returns the storages among them.
func (s *step) checkNode() (inactive []string) {
	lack := func(name, format string, args ...any) bool {
		o := objectf(lacking, format, args...).named(name)
		o.unfit = s.node
		return s.object(o)
	}
	host, memory := s.host(s.node), &s.run.turn
	if len(s.Services) > 0 && s.Freshness(s.node, s.LRM(s.node).Timestamp) == snapshot.OldStatus {
		for _, text := range s.WithWait("the LRM of " + s.node + " does not write its status") {
			lack("", "%s", text)
		}
	}
	if isUpgraded := s.run.UpdatedNode(s.node) != nil && len(s.turn.Packages) > 0; isUpgraded {
		for _, o := range host.upgradeActivity(s.node) {
			lack(o.Name, "%s", o.Text)
		}
	}
	if hasRebooted := s.turn.Boot != "" && s.turn.Boot != host.Boot.ID; !hasRebooted {
		memory.hasStorages, memory.hasCeph = true, true
	}
	if !memory.hasStorages {
		for _, id := range s.turn.Storages {
			isActive, isEnabled := s.Storages.Value[id]
			name := partName(record.Storage, s.node, id)
			if s.Storages.Err != nil && lack("", "%v", s.Storages.Err) || isEnabled && !isActive && lack(name, "storage '%s' is not active on %s", id, s.node) {
				inactive = append(inactive, id)
			}
		}
		memory.hasStorages = inactive == nil
	}
	name, missing := partName(record.Service, s.node, "ceph"), s.turn.Ceph.Missing(s.CephDaemons.Value)
	switch {
	case memory.hasCeph:
	case s.CephDaemons.Err != nil && lack(name, "%v", s.CephDaemons.Err):
		return inactive
	case len(missing) > 0 && lack(name, "Ceph is still without %s", strings.Join(missing, ", ")):
		return inactive
	}
	memory.hasCeph = true
	isFlagged := func(osd int) bool { return !slices.Contains(s.Unflagged.Value, osd) }
	switch {
	case len(s.turn.Flagged) == 0:
	case s.Unflagged.Err != nil:
		lack("", "%v", s.Unflagged.Err)
	case slices.ContainsFunc(s.turn.Flagged, isFlagged):
		s.act(ClearNoout{s.turn.Flagged})
		s.wait("the OSDs of %s still have the flag noout", s.node)
	default:
		s.turn.Flagged = nil
		s.say("the flag noout is cleared from the OSDs of %s", s.node)
	}
	return inactive
}
