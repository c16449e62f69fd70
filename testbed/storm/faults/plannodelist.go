package faults

import (
	"time"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// canChangeNodeList reports whether the last node can be added or deleted. The rules name the first two.
func (p *planner) canChangeNodeList() bool {
	return len(p.h.CRM) > 2 && p.h.Corosync.HasPlainMajority()
}

func (p *planner) lastNode() string { return scenario.NodeName(len(p.h.CRM) - 1) }

// addLastNode lets the cluster begin without its last node, which is added just before the first faults.
func (p *planner) addLastNode() {
	added := p.lastNode()
	for i, g := range p.h.Guests {
		if g.Node == added {
			p.h.Guests[i].Node = p.otherNodes(added)[0]
		}
	}
	p.event("add-node", added)
	p.wait(time.Second, 2*bootTime)
}

// deleteLastNode ends a scenario: the last node dies or is emptied, and is deleted. The others may then be restarted.
func (p *planner) deleteLastNode() {
	deleted := p.lastNode()
	p.at += bootTime
	p.event("on-call")
	if p.one(2) {
		p.event("command", "enable-node-maintenance", deleted)
		p.wait(4*time.Minute, 5*time.Minute)
	}
	p.event("leave", deleted, cluster.PowerLoss)
	p.wait(0, 5*time.Minute)
	p.event("delete-node", deleted)
	p.wait(time.Minute, 5*time.Minute)
	if p.one(2) {
		p.powerCycle(p.otherNodes(deleted))
	}
	p.event("calm")
	p.at += bound
	p.event("settled")
	p.at += time.Second
}
