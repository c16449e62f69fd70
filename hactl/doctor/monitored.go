package doctor

import (
	"pveha/cfgparse/risks"
	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// The checks that only monitoring runs.

// MaxSubjects is how many nodes or services "status --check" names in one phrase.
const MaxSubjects = 3

func startingCluster(x *checkRun) {
	if outage := x.Manager.Cluster(); outage != nil && !outage.GoingDown() {
		x.addFinding("the cluster %s", x.ClusterText()).alsoAcceptedAs(x.check, risks.Disarmed)
	}
}

func frozenServices(x *checkRun) {
	if x.IsDisarmed() { // that is the cause
		return
	}
	for _, sid := range x.sids {
		if entry := x.Manager.ServiceStatus[sid]; entry.State == ha.Freeze {
			x.addFinding("%s is frozen", sid).onNodes(entry.Node).aboutResources([]ha.SID{sid})
		}
	}
}

func unreadGuests(x *checkRun) {
	var nodes []string
	for _, gap := range x.Gaps {
		if gap.Kind == feasible.UnreadGuests {
			nodes = append(nodes, gap.Node)
		}
	}
	if nodes = distinct(nodes); len(nodes) > 0 {
		x.addFinding("not checked %s", feasible.UnreadGuests.Question(ha.Some(nodes, MaxSubjects))).onNodes(nodes...)
	}
}
