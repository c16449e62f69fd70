// Package outlook answers three questions about each node that is lost: which guests are down, when they will run
// again, and whether the administrator has to act.
//
// It combines the waits of a snapshot with a prediction of package whatif, so it knows the outcome before the master
// has decided it, and also while there is no master. No decision depends on it.
package outlook

import (
	"maps"
	"slices"

	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// Losses returns the offline nodes that have services which are to run, and a master that is lost, sorted. It calls
// model only if there are any. Where that returns nil, the outcome is unknown.
func Losses(s *snapshot.Snapshot, model func() *whatif.Model) (losses []Loss) {
	c := &cluster{Snapshot: s, lost: lostNodes(s)}
	if len(c.lost) == 0 {
		return nil
	}
	if s.Quorate {
		c.predict(model())
	}
	for _, node := range slices.Sorted(maps.Keys(c.lost)) {
		losses = append(losses, c.loss(node))
	}
	return losses
}

// cluster is a snapshot with lost nodes.
type cluster struct {
	*snapshot.Snapshot
	lost    map[string][]ha.SID      // the services of each that are to run, sorted
	model   *whatif.Model            // nil if there is no prediction
	changes map[ha.SID]whatif.Change // what the prediction does with them

	lacksSuccessor bool // every remaining node says that it cannot become master
}

// lostNodes leaves out the time from a shutdown of the cluster until its start, when nodes are expected to be off.
func lostNodes(s *snapshot.Snapshot) map[string][]ha.SID {
	outage := s.Manager.Cluster()
	isClusterOff := outage != nil && outage.Phase != ha.ClusterStarting
	if isClusterOff || !s.HasMaster() || len(s.Services) == 0 {
		return nil
	}
	lost := map[string][]ha.SID{}
	if master := s.Manager.MasterNode; !s.IsOnline(master) && !hasAnnouncedAbsence(s.LRM(master)) {
		lost[master] = nil
	}
	for _, sid := range slices.Sorted(maps.Keys(s.Services)) {
		node := s.Service(sid).Node
		if s.Services[sid].State == ha.RequestStarted && node != "" && !s.IsOnline(node) {
			lost[node] = append(lost[node], sid)
		}
	}
	return lost
}

func hasAnnouncedAbsence(lrm *ha.LRMStatus) bool {
	return lrm.Mode == ha.ModeShutdown || lrm.Mode == ha.ModeRestart
}

// predict lets the lost nodes fail in a simulation. Where services already wait for a confirmation, the fence devices
// have had their turn, so that node merely stays offline.
func (c *cluster) predict(model *whatif.Model) {
	isStarting := c.Epoch().Sub(c.StoreStarted) < patience && c.HasOldStatus(c.Node) // the LRMs have yet to write
	if model == nil || isStarting {
		return
	}
	waiting := c.WaitingByNode()
	failing := slices.DeleteFunc(slices.Sorted(maps.Keys(c.lost)), func(node string) bool {
		_, isMember := c.Online[node]
		return waiting[node] != nil || !isMember
	})
	report, err := model.Fail(failing...)
	if err != nil || !report.Quorate { // a simulation does not know that the administrator has lowered the expected votes
		return
	}
	c.model, c.changes = model, map[ha.SID]whatif.Change{}
	c.lacksSuccessor = c.isMasterLost() && model.LacksSuccessor(failing)
	for _, change := range report.Services {
		c.changes[change.SID] = change
	}
}

func (c *cluster) isMasterLost() bool { return !c.IsOnline(c.Manager.MasterNode) }

func (c *cluster) loss(node string) Loss {
	loss := Loss{Node: node, Master: node == c.Manager.MasterNode, Text: c.headline(node), LastSeen: int64(c.lastSeen(node))}
	plan := c.schedule(node)
	loss.Outcomes = c.outcomes(node, plan)
	loss.NeedsAdministrator = slices.ContainsFunc(loss.Outcomes, func(o Outcome) bool { return o.NeedsAdministrator })
	isProceeding := slices.ContainsFunc(loss.Outcomes, func(o Outcome) bool { return o.Result == Automatic })
	if c.Quorate && (isProceeding || c.isMasterLost() && c.Alarms.Waiting == nil) {
		loss.Step, loss.Progress = c.progress(node, plan)
	}
	return loss
}

// outcomes groups the services of a node by their outcome, in the order of the first of each.
func (c *cluster) outcomes(node string, plan schedule) (outcomes []Outcome) {
	var fates []serviceOutcome
	if len(c.lost[node]) == 0 {
		fates = []serviceOutcome{c.replacement(plan)}
	}
	sids := map[serviceOutcome][]ha.SID{}
	for _, sid := range c.lost[node] {
		f := c.outcomeOf(sid, node, plan)
		if sids[f] == nil {
			fates = append(fates, f)
		}
		sids[f] = append(sids[f], sid)
	}
	needsAdmin := slices.ContainsFunc(fates, func(f serviceOutcome) bool { return f.admin })
	for _, f := range fates {
		services := sids[f]
		if f.result == Automatic {
			f.remedy = c.automaticRemedy(f, node, plan, needsAdmin)
		}
		outcomes = append(outcomes, f.outcome(services))
	}
	return outcomes
}

func (c *cluster) headline(node string) string {
	name := node
	if node == c.Manager.MasterNode {
		name += ", the master,"
	}
	switch lrm := c.LRM(node); {
	case !c.Quorate:
		return name + " cannot be reached from " + c.Node
	case hasAnnouncedAbsence(lrm):
		return name + " has left, as it announced"
	case lrm.Mode == ha.ModeMaintenance:
		return name + " is offline during its maintenance"
	}
	return name + " is lost"
}
