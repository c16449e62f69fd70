package doctor

import (
	"pveha/internal/ha"
	"pveha/internal/inert"
)

// The checks of what each node says about itself, see [ha.Fitness].

// crmRestartTime is for how many seconds a CRM may be away without a finding, as during an upgrade.
const crmRestartTime = 30

// reportedFitness returns what an online node says about itself, or the zero value if its status is out of date.
func (f *Facts) reportedFitness(node string) ha.Fitness {
	lrm := f.LRMs[node]
	if lrm == nil || !f.online(node) || f.StatusAge(node, lrm.Timestamp) > MaxStatusAge {
		return ha.Fitness{}
	}
	return lrm.Fitness
}

func unfitNodes(x *checkRun) {
	for _, node := range x.Nodes {
		if why := x.reportedFitness(node).Unfit().Fault; why != "" {
			x.addFinding("%s cannot run {guests}, because %.200s", node, inert.Line(why)).onNodes(node)
		}
	}
}

// nodesThatCannotLead leaves out a node whose CRM only lacks the watchdog, because unfitNodes has that cause.
func nodesThatCannotLead(x *checkRun) {
	for _, node := range x.Nodes {
		fitness := x.reportedFitness(node)
		why := fitness.CannotLead()
		if why.Fault == "" || why.Fault == fitness.Unfit().Fault {
			continue
		}
		if x.LRMs[node].Timestamp.Sub(why.Since) >= crmRestartTime {
			x.addFinding("%s cannot become master, because %.200s", node, inert.Line(why.Fault)).onNodes(node)
		}
	}
}
