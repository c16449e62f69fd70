package faults

import (
	"strconv"
	"time"

	"pveha/testbed/storm/cluster"
)

// The sequences in this file test what the members conclude about an absent node.

// takeAway removes a node in any way, until "revive".
func (p *planner) takeAway(node string) {
	if p.one(3) {
		p.event("retire", node)
		return
	}
	p.event("leave", node, pick(p, cluster.PowerLoss, cluster.PowerLoss, cluster.NetworkLoss))
}

// leaveAhead switches a node off until "revive", with a replica that may win the next join.
func (p *planner) leaveAhead(node string) {
	p.event("leave-ahead", node, strconv.Itoa(pick(p, 200, 600, 2000)))
}

func (p *planner) powerCycleBesideAbsentNode() {
	absent := p.node()
	p.takeAway(absent)
	p.wait(time.Second, 6*time.Minute)
	p.powerCycle(p.otherNodes(absent))
	p.wait(0, 5*time.Minute)
	p.event("revive", absent)
}

// rollBack lets a stale replica win a join, mostly just as another node leaves.
func (p *planner) rollBack() {
	stale := p.node()
	p.leaveAhead(stale)
	p.wait(30*time.Second, 260*time.Second)
	p.event("revive", stale)
	if !p.one(3) {
		p.wait(0, bootTime)
		p.interrupt(p.otherNodes(stale)[0])
	}
}

// returnUnrecorded lets a long-absent node return while one member is off, and the others cannot record that. The node
// is then cut off, as all others boot with what they have recorded before.
func (p *planner) returnUnrecorded() {
	returning := p.node()
	others := p.otherNodes(returning)
	stale, voters := others[0], others[1:]
	p.event("leave", returning, cluster.PowerLoss)
	p.wait(3*time.Minute, 5*time.Minute)
	p.leaveAhead(stale)
	p.at += time.Second
	unrecorded := p.between(4*time.Minute, 8*time.Minute)
	obstacle := pick(p, "boot-without-daemons", "disk-full")
	for _, node := range voters {
		p.lasting(obstacle, node, unrecorded)
		p.lasting(pick(p, "shutdown-for", "lose-power"), node, p.between(time.Second, time.Minute))
	}
	p.event("revive", returning)
	p.at += unrecorded - bootTime
	p.event("revive", stale)
	p.lasting("disconnect", stale, bootTime)
	p.at += bootTime - time.Second
	p.lasting("disconnect", returning, p.between(bootTime, 5*time.Minute))
	for _, node := range voters {
		p.lasting("lose-power", node, time.Second)
	}
}

// lowerVotesOfIsolatedNode is "pvecm expected 1" on a node that has booted without a network, and so runs no guest.
func (p *planner) lowerVotesOfIsolatedNode() {
	node := p.node()
	if p.one(2) {
		p.leaveAhead(node)
	} else {
		p.event("leave", node, cluster.PowerLoss)
	}
	p.wait(time.Second, 4*time.Minute)
	p.event("revive", node)
	isolated := bootTime + p.between(time.Second, 5*time.Minute)
	p.lasting("disconnect", node, isolated)
	p.eventAt(p.at+bootTime, "expected-votes", node, "1")
	p.at += isolated
	for _, other := range p.otherNodes(node) {
		if p.one(2) {
			p.interrupt(other)
		}
	}
}

// lowerVotesOfLastNode is "pvecm expected 1" after all other nodes have lost power.
func (p *planner) lowerVotesOfLastNode() {
	last := p.node()
	others := p.otherNodes(last)
	for _, node := range others {
		p.event("leave", node, cluster.PowerLoss)
	}
	p.wait(30*time.Second, 5*time.Minute)
	p.event("expected-votes", last, "1")
	if p.one(2) {
		for _, node := range others {
			p.event("confirm", node)
		}
	}
	p.wait(3*time.Minute, 6*time.Minute)
	for _, node := range others {
		p.event("revive", node)
	}
	p.at += bootTime // they must reach the last node before a fault can separate them
}
