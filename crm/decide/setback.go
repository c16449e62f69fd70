package decide

import (
	"fmt"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/internal/lazymap"
)

// An evacuation must not make an outage worse. The master therefore does not begin one that is known not to finish, and
// does not repeat one that has interrupted a service in vain. The administrator is notified once for each fault.

func (r *round) conditionsOf(node string) ha.Conditions {
	if lrm := r.in.Nodes.LRMs[node]; lrm != nil {
		return lrm.Conditions
	}
	return ha.Conditions{}
}

// diskOf returns what the LRM of a service has found out about its own disks.
func (r *round) diskOf(sid ha.SID) ha.Disk { return r.conditionsOf(r.services[sid].Node).Disks[sid] }

// obstacle returns why an impaired service, which is the first member, and its group must not be stopped, or "".
func (r *round) obstacle(members []ha.SID) string {
	for i, sid := range members {
		reason := inert.Line(fmt.Sprintf("%.300s", r.diskOf(sid).Obstacle))
		if reason == "" && r.in.Impaired[sid].Unconfirmed {
			reason = "it is not known whether requests to its own disk hang"
		}
		switch {
		case reason == "":
		case i == 0:
			return reason
		default:
			return fmt.Sprintf("it must stay together with %s, which cannot leave: %s", sid, reason)
		}
	}
	return ""
}

// reportBlocked reports that a service is left alone although another node could run it.
func (s *service) reportBlocked(impairment Impairment, obstacle string) {
	if s.Evacuated[s.Node].Setback.Is(ha.SetbackBlocked, impairment.Since) {
		return
	}
	s.log(ha.LevelWarning, "service '%s' stays on node '%s' although %s: %s", s.sid, s.Node, impairment.Fault, obstacle)
	s.recordSetback(s.sid, ha.SetbackBlocked)
	s.setbacks = append(s.setbacks, fmt.Sprintf("%s is left alone on %s although %s: %s. It continues when the fault is repaired. "+
		"If it hangs and must run elsewhere sooner, reset %[2]s, which also restarts everything else there.", s.sid, s.Node, impairment.Fault, obstacle))
}

// evacuationFailed handles the failure of a move that was part of an evacuation. An attempt to move a group interrupts
// the members that do move, so it is not repeated either.
func (s *service) evacuationFailed(target string) {
	group := s.placer.Group(s.sid)
	kind := ha.SetbackAbandoned
	outlook := "The move is not tried again while this fault lasts, because each attempt may interrupt a service."
	if keptRunning := s.result.ExitCode == ha.ExitIgnored; keptRunning && len(group) == 1 {
		kind = ha.SetbackFailed
		outlook = "It was not interrupted, and the move is tried again while the fault lasts."
	}
	notified := kind == ha.SetbackFailed && s.Evacuated[s.Node].Setback.Kind == kind
	if !notified {
		s.setbacks = append(s.setbacks, fmt.Sprintf("%s could not be moved from %s to %s. %s 'journalctl -u pve-ha-lrm' on %[2]s says why.",
			s.sid, s.Node, target, outlook))
	}
	for _, member := range group {
		s.recordSetback(member, kind)
	}
}

// recordSetback records for a member of its group that the service has not left its node.
func (s *service) recordSetback(member ha.SID, kind ha.SetbackKind) {
	entry := s.services[member]
	record := entry.Evacuated[s.Node]
	record.Time = s.in.Now
	record.Setback = ha.Setback{Kind: kind, NewestFault: s.conditionsOf(s.Node).NewestFault()}
	lazymap.Set(&entry.Evacuated, s.Node, record)
}

// announceSetbacks sends one notification for all setbacks of the round.
func (r *round) announceSetbacks() {
	if len(r.setbacks) > 0 {
		r.emit(Announce{Type: NoticeHealth, Subject: "HA resources could not be moved after a link or storage failure", Text: strings.Join(r.setbacks, "\n")})
	}
}
