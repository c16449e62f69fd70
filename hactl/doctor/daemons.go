package doctor

import (
	"slices"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

// The checks of the nodes, the master and the LRMs, by their status files.

// MaxStatusAge is the age in seconds beyond which a status means that its daemon is dead or hangs.
const MaxStatusAge = snapshot.MaxStatusAge

// offlineNodes includes a node that was deleted from the cluster while it had services.
func offlineNodes(x *checkRun) {
	for _, node := range x.KnownNodes() {
		isExpected := slices.Contains(x.Nodes, node) || x.unknownNode(node) && x.ActiveServices(node) > 0
		if x.online(node) || !isExpected {
			continue
		}
		found := x.addFinding("%s is offline", node).onNodes(node).withRemedy(remedy.New("Bring it back; %s shows what happened", remedy.History(node)))
		found.unacceptable = x.DependsOn(node)
		if outage := x.Manager.Cluster(); outage != nil && outage.Phase == ha.ClusterOff {
			found.withAdvice("Bring it back only when the cluster is to start again")
		}
	}
}

func fencedNodes(x *checkRun) {
	awaited := map[string]bool{}
	for _, entry := range x.Manager.ServiceStatus {
		if entry.State == ha.Fence {
			awaited[entry.Node] = true
		}
	}
	for _, node := range x.KnownNodes() {
		if x.Manager.NodeStatus[node] == ha.NodeFence || awaited[node] {
			x.addFinding("%s is being fenced, and its {guests} wait for that", node).onNodes(node).passing()
		}
	}
}

// masterSilent reports whether there was a master, and its status is too old.
func (f *Facts) masterSilent() bool {
	return f.Manager.Timestamp != 0 && f.StatusAge(f.Manager.MasterNode, f.Manager.Timestamp) > MaxStatusAge
}

// unlessBehind returns the end of a finding about an old status that a clock may explain too, and otherwise "".
func (f *Facts) unlessBehind(node string, written ha.Epoch) string {
	if !f.MayBeBehind(node, written) {
		return ""
	}
	return ", unless the clock of that node is behind: its usage data is just as old"
}

func noMaster(x *checkRun) {
	switch m := x.Manager; {
	case !x.InUse() || x.Fault(store.ManagerStatusFile) != nil || m.Extra["timestamp"] != nil:
	case x.Alarms.Waiting != nil: // that is the cause
	case !x.HasMaster():
		x.addFinding("there has been no master yet, so no resource is started or recovered")
	case x.masterSilent() && x.MasterIsBlocked():
		x.addFinding("the master on %s waits for the lock '%s', so no resource is recovered", m.MasterNode, x.StuckLock.Name).
			onNodes(m.MasterNode).withAdvice(x.StuckLock.Remedy)
	case x.masterSilent() && x.IsReplacingMaster():
		x.addFinding("%s, the master, is lost, so no resource is started or recovered until another node has taken over", m.MasterNode).
			onNodes(m.MasterNode).withRemedy(remedy.New("That happens by itself; %s shows when", remedy.FencingProgress())).passing()
	case x.masterSilent():
		x.addFinding("the master on %s has not written its status for %s, so no resource is started or recovered%s",
			m.MasterNode, span(x.StatusAge(m.MasterNode, m.Timestamp)), x.unlessBehind(m.MasterNode, m.Timestamp)).onNodes(m.MasterNode)
	}
}

func stuckLock(x *checkRun) {
	if x.StuckLock != nil {
		x.addFinding("%s", x.StuckLockSentence()).withPhrase("lock is stuck", x.StuckLock.Name).withAdvice(x.StuckLock.Remedy)
	}
}

func idleMaster(x *checkRun) {
	if !x.InUse() && x.masterSilent() {
		x.addFinding("the master rests, as there are no resources").onNodes(x.Manager.MasterNode)
	}
}

func silentLRMs(x *checkRun) {
	var never []string
	for _, node := range x.Nodes {
		switch lrm := x.LRMs[node]; {
		case !x.online(node) || x.Fault(store.LRMStatusFile(node)) != nil || slices.Contains(x.Alarms.Waiting, node):
		case x.hasBrokenStore(node): // that is the cause
		case lrm == nil, lrm.Timestamp == 0 && lrm.Extra["timestamp"] == nil:
			never = append(never, node)
		case lrm.Timestamp != 0 && x.StatusAge(node, lrm.Timestamp) > MaxStatusAge:
			x.addFinding("the LRM of %s has not written its status for %s, so the node starts and stops no {guest}%s",
				node, span(x.StatusAge(node, lrm.Timestamp)), x.unlessBehind(node, lrm.Timestamp)).onNodes(node)
		}
	}
	if never != nil {
		x.addFinding("no LRM has ever run on %s, so no {guest} can be started there", snapshot.SomeOf(never)).onNodes(never...)
	}
}

func lostLocks(x *checkRun) {
	for _, node := range x.nodesWith(func(lrm *ha.LRMStatus) bool { return lrm.State == ha.LRMLostAgentLock }) {
		x.addFinding("the LRM of %s has lost its lock, and the node is about to be reset if it has HA {guests}", node).onNodes(node)
	}
}

func leavingLRMs(x *checkRun) {
	for _, mode := range []ha.LRMMode{ha.ModeRestart, ha.ModeShutdown} {
		if nodes := x.nodesWith(func(lrm *ha.LRMStatus) bool { return lrm.Mode == mode && x.age(lrm.Timestamp) <= MaxStatusAge }); nodes != nil {
			x.addFinding("the LRM is in the mode '%s' on %s", mode, snapshot.SomeOf(nodes)).onNodes(nodes...)
		}
	}
}

func (f *Facts) inMaintenance(node string) bool {
	return f.Manager.NodeRequest[node].Maintenance || f.LRM(node).Mode == ha.ModeMaintenance
}

func maintenance(x *checkRun) {
	for _, node := range x.Nodes {
		if x.Drain != nil && x.Drain.Turn.Node == node && x.Drain.Turn.Maintenance { // see activeDrain, which has the right advice
			continue
		}
		if x.inMaintenance(node) {
			x.addFinding("%s is in maintenance, and takes no {guests}", node).onNodes(node).
				withRemedy(remedy.New("When the work is done, {run} %s", remedy.DisableMaintenance(node)))
		}
	}
}

func clocks(x *checkRun) {
	clocksAhead(x)
	clocksBehind(x)
}

// clocksBehind finds the nodes whose usage data proves that their clock is behind. A smaller difference looks like
// a silent daemon from here, but doctor on that node reports all others as ahead.
func clocksBehind(x *checkRun) {
	for _, node := range sorted(x.Lags) {
		if behind := x.Lags[node].Clock(); behind > 0 {
			x.addFinding("the clock of %s is about %s behind this node's, so tools that compare times show its daemons as dead", node, span(int64(behind))).onNodes(node)
		}
	}
}

func clocksAhead(x *checkRun) {
	ahead := map[string]int64{}
	for node, lrm := range x.LRMs {
		ahead[node] = -x.age(lrm.Timestamp)
	}
	ahead[x.Manager.MasterNode] = max(ahead[x.Manager.MasterNode], -x.age(x.Manager.Timestamp))
	nodes := slices.DeleteFunc(sorted(ahead), func(node string) bool { return !x.online(node) || ahead[node] <= snapshot.MaxStatusDrift })
	if len(nodes) > 0 {
		most := int64(0)
		for _, node := range nodes {
			most = max(most, ahead[node])
		}
		x.addFinding("the status of %s is dated up to %s ahead of this node's clock, so a dead daemon can look alive, and a live one dead",
			snapshot.SomeOf(nodes), span(most)).onNodes(nodes...)
	}
}

func disarmed(x *checkRun) {
	if x.Manager.Cluster().GoingDown() {
		guests := platform.Text("the {guests} are stopped")
		if left := x.LeftByShutdown(); left != nil {
			guests = snapshot.SomeOf(left) + " may still run"
		}
		x.addFinding("{'ha-manager cluster shutdown'} was run: %s, and none is recovered", guests).
			withRemedy(remedy.New("When the {guests} are to run again, {run} %s", remedy.ClusterStart()))
	} else if d := x.Manager.Disarm; d != nil {
		found := x.addFinding("HA is %s (resource mode %s): no node is fenced, and no {guest} recovered", d.State, d.Mode)
		if d.State == ha.Disarming {
			found.withRemedy(remedy.New("A watchdog may still reset its node, so wait with the work until HA is disarmed. To give up, {run} %s", remedy.ArmHA()))
		}
	}
}
