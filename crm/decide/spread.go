package decide

import (
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
)

// evenOut begins one move that spreads the members of a spread policy more evenly. It is the last step of a round, so
// that every other reason for a move comes first.
func (r *round) evenOut() error {
	if !r.in.SpreadDue || len(r.reader.SpreadGroups()) == 0 {
		return nil
	}
	clusterIsBusy := r.status.Disarm != nil || r.status.Cluster() != nil || r.states.AnyInFence() || len(r.requests) > 0
	if clusterIsBusy || r.anyMotion() {
		return nil
	}
	move := r.placer.NextSpreadMove()
	if move == nil || r.isGroupHeld(move.Services[0], move.To) {
		return nil
	}
	why := history.Reason{Cause: history.CauseSpread, Policy: move.Policy}
	for _, sid := range move.Services {
		task := taskRelocate
		if sid.Type() == "vm" {
			task = taskMigrate
		}
		r.log(ha.LevelInfo, sid, "spread policy '%s': moving service '%s' from node '%s' to node '%s'", move.Policy, sid, move.From, move.To)
		r.recordDecision(sid, move.To, why)
		setCommand(r.services[sid], task, move.To, "")
		if moved, err := r.service(sid).runCommand(); !moved || err != nil {
			return err
		}
		why.Leader = move.Services[0]
	}
	return nil
}

// noteCommandedMove keeps a spread policy from undoing a move that a command has asked for.
func (r *round) noteCommandedMove(sid ha.SID, why history.Reason) {
	if why.Cause == history.CauseCommand && r.placer.SpreadPolicy(sid) != "" {
		r.services[sid].Commanded = r.in.Now
	}
}

// noteFailedStart keeps a spread policy from sending guests back to a node on which one has failed to start.
func (s *service) noteFailedStart() {
	for _, member := range s.placer.Group(s.sid) {
		if s.placer.SpreadPolicy(member) != "" {
			lazymap.Set(&s.services[member].FailedStarts, s.Node, s.in.Now)
		}
	}
}

func (s *service) forgetSpreadHolds() {
	if s.Commanded != 0 || s.FailedStarts != nil {
		placement.ForgetSpreadHolds(s.ServiceStatus, s.in.Now)
	}
}
