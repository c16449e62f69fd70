package drain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pveha/crm/feasible"
	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// completeBaseline records what works, as far as that has not been recorded yet.
func (s *step) completeBaseline() {
	if s.run.Baseline == nil {
		s.run.Baseline = &record.Baseline{}
	}
	b := s.run.Baseline
	isNew := b.Running == nil
	if isNew {
		b.Running = record.GuestSet{}
		maps.Copy(b.Running, b.LeftAlone)
		b.Findings = slices.Sorted(maps.Keys(findings(s.Snapshot)))
	}
	for _, node := range slices.Sorted(maps.Keys(s.Hosts)) {
		host := s.Hosts[node]
		_, isRecorded := b.Nodes[node]
		if host.Err != nil {
			if isNew && node != s.turn.Node {
				s.say("%s is not checked for as long as it does not answer: %v", node, host.Err)
			}
			continue
		}
		if !isRecorded {
			boot := cmp.Or(b.Boots[node], host.Boot.ID) // a boot since the drain may have ended guests of the turn
			lazymap.Set(&b.Nodes, node, record.NodeBaseline{Boot: boot, Parts: bestOf(host.Parts), Monitored: monitoredParts(s.LRM(node))})
		}
		for sid, g := range host.Guests {
			// A backup of a stopped VM has a QEMU too.
			if (isNew || !isRecorded) && g.works() && !g.isLocked() {
				b.Running[sid] = true
			}
		}
	}
}

// raiseBaseline adds what has begun to work on the node since the run began, so that its reboot must not break that either.
func (s *step) raiseBaseline() {
	node := s.node
	before := s.run.Baseline.Nodes[node]
	lazymap.Set(&s.run.Baseline.Nodes, node, record.NodeBaseline{
		Boot:  s.host(node).Boot.ID,
		Parts: bestOf(before.Parts, s.host(node).Parts), Monitored: bestOf(before.Monitored, monitoredParts(s.LRM(node))),
	})
}

// bestOf returns the highest count of each part.
func bestOf(lists ...record.Parts) (best record.Parts) {
	for _, parts := range lists {
		for kind, counts := range parts {
			if best[kind] == nil {
				lazymap.Set(&best, kind, map[string]int{})
			}
			for name, count := range counts {
				best[kind][name] = max(best[kind][name], count)
			}
		}
	}
	return best
}

// conditionsOf returns what an LRM has observed, by the kind of part.
func conditionsOf(lrm *ha.LRMStatus) map[record.PartKind]map[string]ha.Condition {
	return map[record.PartKind]map[string]ha.Condition{record.Link: lrm.Conditions.Links, record.Storage: lrm.Conditions.Storages}
}

// monitoredParts returns the links and storages that an LRM has found to work.
func monitoredParts(lrm *ha.LRMStatus) (parts record.Parts) {
	for kind, conditions := range conditionsOf(lrm) {
		working := map[string]int{}
		for name, condition := range conditions {
			if condition.Fault == "" {
				working[name] = 1
			}
		}
		if len(working) > 0 {
			lazymap.Set(&parts, kind, working)
		}
	}
	return parts
}

// finding is a fault of a guest in HA that "doctor" reports too.
type finding struct {
	sid  ha.SID
	text string
}

// findings returns the faults that keep guests in HA from working. Their keys do not name a node, so that a fault which
// moves with its guest is not new.
func findings(s *snapshot.Snapshot) map[string]finding {
	all := map[string]finding{}
	for _, group := range s.GroupFaults() {
		harms := group.Kind.Critical() || group.Kind == feasible.SomeLinksDown
		if !harms || group.Accepted {
			continue
		}
		for _, sid := range group.SIDs {
			key := fmt.Sprintf("%s %s %s", sid, group.Kind, group.Name)
			all[key] = finding{sid, fmt.Sprintf("%s has a new fault on %s: %s", sid, group.Node, group.Text)}
		}
	}
	for sid, health := range s.Alarms.Unhealthy {
		all[string(sid)+" health"] = finding{sid, fmt.Sprintf("%s fails its health check on %s: %s", sid, health.Node, health.Reason)}
	}
	return all
}

// guestsToRun returns the guests of the baseline and of the turn, sorted.
func (s *step) guestsToRun() []ha.SID {
	all := record.GuestSet{}
	if s.run.Baseline != nil {
		maps.Copy(all, s.run.Baseline.Running)
	}
	for _, g := range s.turn.Guests {
		if !g.State.Is(record.Excused, record.Released) {
			all[g.SID] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}
