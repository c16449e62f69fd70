package decide

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
)

// An evacuation moves a service away from a node that is alive but has lost the service's network link or storage. It
// uses the same commands as an administrator would, so it adds nothing to the safety argument: the LRM hands a service
// over only when it has verified that the service has stopped. setback.go handles the evacuations that cannot take place.

// Impairment describes a service that its health policy wants to have evacuated, or one that may keep its group
// from being evacuated. Package replay stores it.
type Impairment struct {
	Fault string             `json:"fault"` // a clause for the log
	Cause ha.EvacuationCause `json:"cause,omitempty"`
	// Since is when the fault began, by the clock of the service's node.
	Since ha.Epoch `json:"since,omitempty"`
	// Unconfirmed means that the only fault is that of a storage, and that the service's own requests are not known to
	// hang or fail. It is not moved then.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// StorageLost rules out a live migration, which would have to flush the disks.
	StorageLost bool `json:"storage_lost,omitempty"`
	// Targets are the nodes that have had what the service lacks for the whole delay of the policy, sorted.
	Targets []string `json:"targets,omitempty"`
}

// evacuate begins the moves of the impaired services, and sends one notification for all of them.
func (r *round) evacuate() error {
	if len(r.in.Impaired) == 0 || r.status.Cluster().GoingDown() {
		return nil
	}
	var lines []string
	for _, sid := range slices.Sorted(maps.Keys(r.in.Impaired)) {
		members := r.movableGroup(sid)
		if members == nil {
			continue
		}
		s, impairment := r.service(sid), r.in.Impaired[sid]
		record := s.Evacuated[s.Node]
		if record.Setback.Is(ha.SetbackAbandoned, impairment.Since) {
			continue
		}
		if delay := placement.RetryDelay(record); delay > 0 && r.faultAge(s.Node, impairment) < delay {
			s.logRepeated(ha.LevelWarning, "service '%s' stays on node '%s' although %s: the last move has interrupted it in vain, so this fault must last for %d s",
				sid, s.Node, impairment.Fault, delay)
			continue
		}
		target := r.placer.ChooseForEvacuation(members, impairment.Targets)
		if target == "" {
			s.reportNoTarget(impairment)
			continue
		}
		if obstacle := r.obstacle(members); obstacle != "" {
			s.reportBlocked(impairment, obstacle)
			continue
		}
		if err := r.evacuateGroup(members, target); err != nil {
			return err
		}
		repeated := record.Setback.Is(ha.SetbackFailed, impairment.Since)
		if s.State.Moves() && !repeated {
			lazymap.Set(&s.Evacuated, s.Node, ha.Evacuation{Count: record.Count + 1, Time: r.in.Now})
			lines = append(lines, fmt.Sprintf("%s moves from %s to %s: %s.", sid, s.Node, target, impairment.Fault))
		}
	}
	if len(lines) > 0 {
		r.emit(Announce{Type: NoticeHealth, Subject: "HA resources are moved after a link or storage failure", Text: strings.Join(lines, "\n")})
	}
	return nil
}

// faultAge returns for how long a fault has lasted, by the clock of its node.
func (r *round) faultAge(node string, impairment Impairment) ha.Seconds {
	if lrm := r.in.Nodes.LRMs[node]; lrm != nil {
		return lrm.Timestamp.Sub(impairment.Since)
	}
	return 0
}

// reportNoTarget logs why an impaired service stays although other nodes have what it lacks.
func (s *service) reportNoTarget(impairment Impairment) {
	var reasons []string
	for _, node := range impairment.Targets {
		reason := "cannot take it"
		switch {
		case s.placer.HoldDown(s.sid, node) > 0:
			reason = "has recently had a fault too"
		case s.placer.PauseLeft(s.sid, node) > 0:
			reason = "is tried again later, because a move has failed"
		}
		reasons = append(reasons, fmt.Sprintf("node '%s' %s", node, reason))
	}
	if len(reasons) > 0 {
		s.logRepeated(ha.LevelWarning, "service '%s' stays on node '%s' although %s: %s", s.sid, s.Node, impairment.Fault, strings.Join(reasons, "; "))
	}
}

// evacuateGroup moves an impaired service, which is the first member, and those that stay with it. Each command is
// executed at once, so that the choice for the next group takes it into account.
func (r *round) evacuateGroup(members []ha.SID, target string) error {
	impairment := r.in.Impaired[members[0]]
	why := history.Reason{Cause: history.CauseFault, Fault: impairment.Fault}
	cause := impairment.Cause
	for _, member := range members {
		task := taskRelocate
		if !r.in.Impaired[member].StorageLost && r.diskOf(member).Fault == "" && r.placer.MigratesLive(member, target) {
			task = taskMigrate
		}
		r.log(ha.LevelWarning, member, "evacuating service '%s' to node '%s' - for %s on node '%s', %s",
			member, target, members[0], r.services[member].Node, why.Fault)
		r.recordDecision(member, target, why)
		setCommand(r.services[member], task, target, "")
		s := r.service(member)
		s.isEvacuated = true
		if moved, err := s.runCommand(); !moved || err != nil {
			return err
		}
		r.services[member].Evacuating = cause
		why.Leader = members[0]
		cause = ha.WithGroup
	}
	return nil
}

// movableGroup returns a service and the started members of its group that are on its node. It returns nil if the
// service cannot take a command now, or if a member is already moving.
func (r *round) movableGroup(sid ha.SID) (members []ha.SID) {
	leader := r.services[sid]
	if leader == nil || leader.State != ha.Started || !r.wantedStarted(sid) {
		return nil
	}
	if !r.states.Operational(leader.Node) || !r.isMember(leader.Node) || r.in.Nodes.Closed(leader.Node) {
		return nil
	}
	for _, member := range r.placer.Group(sid) {
		switch s := r.services[member]; {
		case s.Cmd != nil, s.State.Moves():
			return nil
		case s.State != ha.Started, s.Node != leader.Node, !r.wantedStarted(member):
		case r.in.Services[member].Node != s.Node: // it was moved by hand, and its location must be corrected first
			return nil
		default:
			members = append(members, member)
		}
	}
	return members
}
