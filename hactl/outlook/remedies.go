package outlook

import (
	"pveha/internal/ha"
	"pveha/internal/remedy"
)

// byItself replaces nothingToDo where other services of the same node need the administrator.
var byItself = remedy.New("That happens by itself")

// hasSlipped reports whether a recovery comes so late that one repetition of the wait does not explain it. No file
// records the times that were announced before, so this goes by how long the node has been away.
func (c *cluster) hasSlipped(node string, plan schedule) bool {
	seen := c.lastSeen(node)
	if seen == 0 || plan.withoutTime == inAMoment {
		return false
	}
	e := c.estimate(node)
	oneWait := max(e.Seconds, e.Fallback, ha.LockLifetime)
	return max(plan.at, c.Epoch()) > seen.Add(2*oneWait)+patience
}

// automaticRemedy returns the remedy for what the cluster does by itself about a lost node.
func (c *cluster) automaticRemedy(f serviceOutcome, node string, plan schedule, othersNeedAdmin bool) remedy.Remedy {
	if c.hasSlipped(node, plan) {
		return remedy.New("That is much later than usual. If it is put off again, see %s for nodes that keep leaving, and "+
			"{'ha-manager doctor'}", remedy.History(""))
	}
	advice := nothingToDo
	if othersNeedAdmin {
		advice = byItself
	}
	if f.needsDevice {
		return advice.And(", unless the fence device fails")
	}
	return advice
}

// returnToNode is the remedy for a service that can start only on its lost node. The master recovers it all the same, so
// the return of the node is enough only until then.
func returnToNode(node string) remedy.Remedy {
	return remedy.New("Bring node '%s' back. If the master has moved the {guest} by then, disable it, {move its configuration file|relocate it}"+
		" back to that node, and start it again. See %s for what the other nodes lack", remedy.Text(node), remedy.ExplainService(""))
}
