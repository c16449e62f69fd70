package drain

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/platform"
)

// verify is the second check. It ends a drain, and otherwise leads to the upgrade or the reboot. A guest that has been started
// on the node since the drain is not moved, because somebody wants it there.
func (s *step) verify() {
	host := s.host(s.node)
	if hasBooted := host.Err == nil && host.Boot.ID != s.turn.Boot; hasBooted && s.run.Kind == record.Reboot {
		if len(s.turn.Packages) == 0 { // whoever has rebooted it
			s.noteBoot(host.Boot)
			return
		}
		s.turn.Boot = host.Boot.ID
	}
	s.review()
	s.awaitSettling()
	s.checkGate(s.Ceph)
	if !s.await(host.Err) {
		s.object(host.activity(s.node)...)
	}
	if running := runningOn(host); len(running) > 0 {
		s.wait("%s runs on %s", snapshot.SomeOf(running), s.node)
	}
	if s.isBlocked() || !s.flagOSDs() {
		return
	}
	switch {
	case s.run.Kind == record.Drain:
		s.run.State = record.Drained
		s.say("%s", platform.Sprintf("%s is drained: no {guest} runs there, and it may be switched off", s.node))
	case len(s.turn.Packages) > 0:
		s.beginUpgrade()
	default:
		s.turn.Phase, s.run.turn.cleared = record.Rebooting, true
	}
}

// checkGate objects unless the cluster can do without the node.
func (s *step) checkGate(ofCeph Verdict) {
	absence := whatif.Absence{Node: s.node}
	absence.Leaving = s.leavingNodes()
	for _, g := range s.guests() {
		if g.State == record.Stopped {
			absence.Stopped = append(absence.Stopped, g.SID)
		}
	}
	predictor, err := s.Predictor()
	if s.await(err) {
		return
	}
	verdict, err := Gate{Snapshot: s.Snapshot, Predictor: predictor}.judge(absence, ofCeph)
	s.await(err)
	s.object(objectionsOf(verdict.Objections)...)
	s.awaitMaintenance()
}

// leavingNodes returns the other nodes that are shutting down or do not answer. No file shows the shutdown of a node that is
// in maintenance or has no LRM, and its sshd ends long before it leaves the cluster.
func (s *step) leavingNodes() (nodes []string) {
	for _, node := range slices.Sorted(maps.Keys(s.Boots)) {
		if boot := s.Boots[node]; node != s.node && (boot.Err != nil || boot.Value.Stopping) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// flagOSDs reports whether the OSDs of the node have the flag noout, which keeps Ceph from copying their data during the reboot.
// Only the flags that the run has set are cleared later.
func (s *step) flagOSDs() bool {
	unflagged := s.Unflagged.Value
	switch {
	case s.await(s.Unflagged.Err):
		return false
	case len(unflagged) > 0:
		s.turn.Flagged = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.turn.Flagged, unflagged))))
		s.run.turn.flagging = true
		s.act(SetNoout{unflagged})
		s.wait("the OSDs of %s are getting the flag noout", s.node)
		return false
	case s.run.turn.flagging:
		s.run.turn.flagging = false
		s.say("the OSDs of %s have the flag noout", s.node)
	}
	return true
}

// orderDelay is how long a node may take to begin its shutdown.
const orderDelay = 30 * time.Second

// reboot orders the reboot, and waits for the new boot. If the node does not even begin to shut down, the order has failed, or
// an earlier driver has died before it could give it. In the second case the turn begins again.
func (s *step) reboot() {
	memory, boot := &s.run.turn, s.Boots[s.node]
	switch {
	case memory.cleared:
		s.orderReboot()
	case !s.Online[s.node]:
		s.wait("%s is rebooting", s.node)
	case boot.Err != nil: // sshd ends early in a shutdown
		s.wait("%s is rebooting", s.node)
		if s.elapsed(s.run.stepped) >= s.run.timeout()/2 {
			s.await(boot.Err)
		}
	case boot.Value.ID != s.turn.Boot:
		s.noteBoot(boot.Value)
	case boot.Value.Stopping, s.elapsed(s.run.stepped) < orderDelay:
		s.wait("%s is rebooting", s.node)
	case s.ActionErr != nil:
		s.object(objectf(failed, "%s has not begun to reboot: %v", s.node, s.ActionErr))
	case memory.ordered:
		s.object(objectf(failed, "%s has not begun to reboot", s.node))
	default:
		s.enter(record.Checking)
	}
}

// orderReboot checks everything again that is quick to check, because storing the intention may have taken seconds.
func (s *step) orderReboot() {
	s.run.turn.cleared = false
	s.checkGate(Verdict{})
	for _, node := range s.run.Online {
		updated := s.run.UpdatedNode(node)
		hasBooted := s.isWatched(node) && updated.Boot != s.Boots[node].Value.ID
		if !s.Online[node] || hasBooted {
			s.wait("%s has gone offline", node)
		}
	}
	if s.isBlocked() || s.run.Canceling {
		s.turn.Phase = record.Verifying
		return
	}
	s.run.turn.ordered = true
	s.act(OrderReboot{})
	s.say("%s is being rebooted", s.node)
}

// noteBoot puts the node under watch from its first new boot. That is not the current one if the node has crashed unseen.
func (s *step) noteBoot(current Boot) {
	if s.await(s.NextBoot.Err) {
		return
	}
	s.markUpdated().Boot = cmp.Or(s.NextBoot.Value, current.ID)
	if s.run.Baseline != nil {
		delete(s.run.Baseline.Tasks, s.node)
	}
	s.enter(record.Returning)
	s.say("%s has booted", s.node)
}
