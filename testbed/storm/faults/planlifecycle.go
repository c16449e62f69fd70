package faults

import (
	"strconv"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// A cold start beside a dead node takes several events in a certain order, and minutes without others in between.
// Independent faults hardly ever produce that, so [Profile.Lifecycle] draws whole sequences. Each begins at p.at, and
// ends all that it has begun, because "calm" does not end these events.

// bootTime is enough for a node to boot and join the cluster.
const bootTime = 100 * time.Second

// addLifecyclePeriods adds periods of faults that consist of sequences.
func (p *planner) addLifecyclePeriods() {
	if p.canChangeNodeList() && p.one(3) {
		p.addLastNode()
	}
	for p.at < longest-bound {
		until := p.at + p.between(10*time.Minute, 30*time.Minute)
		if p.one(2) {
			p.wait(bootTime, 2*bootTime)
			p.addSequence(p.undisturbedSequences())
		}
		for p.at < until {
			begin := p.at
			p.addSequence(p.sequences())
			if p.one(3) {
				p.addFaultsSince(begin)
			}
			p.wait(time.Second, pick(p, shortGap, 3*time.Minute))
		}
		p.settle()
	}
	needsAllNodesAtEnd := p.Policies || p.Partial
	if p.canChangeNodeList() && !needsAllNodesAtEnd && p.one(3) {
		p.deleteLastNode()
	}
}

// addSequence adds one of the sequences, and advances to its end.
func (p *planner) addSequence(kinds []kind) {
	p.addOneOf(kinds)
	p.at = max(p.at, p.latestFault)
}

// addFaultsSince adds ordinary faults to the time that has passed since begin.
func (p *planner) addFaultsSince(begin time.Duration) {
	end := p.at
	p.at = begin
	p.addFaults(end)
}

// wait lets a random time pass.
func (p *planner) wait(from, to time.Duration) { p.at += p.between(from, to) }

// lasting adds an event of a node with a duration, and extends the period of faults to its end.
func (p *planner) lasting(verb, node string, d time.Duration) {
	p.event(verb, node, scenario.FormatSeconds(d))
	p.latestFault = max(p.latestFault, p.at+d)
}

// sequences returns those that may overlap with any other fault.
func (p *planner) sequences() []kind {
	kinds := []kind{
		{2, func() { p.powerCycle(p.h.NodeNames()) }},
		{4, p.powerCycleBesideAbsentNode},
		{3, p.outageAfterLoss},
		{2, p.bootWithoutDaemons},
		{1, func() { p.lasting("stop-daemons", p.node(), p.between(time.Second, 200*time.Second)) }},
		{2, p.shutDownInMigration},
		{1, p.loseMigrationTarget},
		{1, p.migratePausedGuest},
	}
	if p.Benign {
		return kinds
	}
	return append(kinds, kind{2, p.fillDisk}, kind{4, p.rollBack}, kind{3, p.returnUnrecorded})
}

// undisturbedSequences returns those that need a settled cluster. Another fault could make the administrator violate
// the assumptions of docs/design/safety.md, or postpone a call beyond the end of the sequence.
func (p *planner) undisturbedSequences() []kind {
	kinds := []kind{{1, p.leaveAtCall}}
	// The Perl stack trusts any quorum.
	if p.Mode == AllNative && !p.Benign && p.h.Corosync.HasPlainMajority() {
		kinds = append(kinds, kind{2, p.lowerVotesOfIsolatedNode}, kind{1, p.lowerVotesOfLastNode})
	}
	return kinds
}

// powerCycle is a clean cold start of the nodes, a blackout, or a mixture of both.
func (p *planner) powerCycle(nodes []string) {
	ways := pick(p, []string{"shutdown-for"}, []string{"lose-power"}, []string{"shutdown-for", "lose-power"})
	gap := pick(p, sameMoment, 5*time.Second, 30*time.Second)
	off := p.between(5*time.Second, 4*time.Minute)
	bootSpread := pick(p, time.Second, 3*time.Minute)
	for _, i := range p.Perm(len(nodes)) {
		p.lasting(pick(p, ways...), nodes[i], off+p.between(0, bootSpread))
		p.wait(0, gap)
	}
	p.at = max(p.at, p.latestFault)
}

// outageAfterLoss takes the quorum from a node for a moment, just as another has died. In a pair, that is the survivor.
func (p *planner) outageAfterLoss() {
	lost := p.node()
	survivor := p.otherNodes(lost)[0]
	p.lasting("lose-power", lost, p.between(time.Minute, 7*time.Minute))
	p.wait(0, 20*time.Second)
	if p.one(3) {
		p.event("restart-cluster", survivor, pick(p, "corosync", "both"))
	} else {
		p.lasting("disconnect", survivor, p.between(time.Second, 30*time.Second))
	}
}

func (p *planner) bootWithoutDaemons() {
	node := p.node()
	p.lasting("boot-without-daemons", node, p.between(bootTime, 6*time.Minute))
	p.lasting(pick(p, "shutdown-for", "lose-power"), node, p.between(time.Second, time.Minute))
}

func (p *planner) fillDisk() {
	node := p.node()
	lasts := p.between(10*time.Second, 7*time.Minute)
	p.lasting("disk-full", node, lasts)
	if p.one(3) {
		p.eventAt(p.at+p.between(0, lasts), "disk-freed", node)
	}
	if p.one(2) {
		p.wait(0, lasts)
		p.interrupt(p.node())
	}
}

// interrupt takes a node away for a while, in any way.
func (p *planner) interrupt(node string) {
	p.lasting(pick(p, "disconnect", "lose-power", "shutdown-for"), node, p.between(time.Second, 200*time.Second))
}

// migrateAnyGuest returns the target.
func (p *planner) migrateAnyGuest() string {
	target := p.node()
	p.event("command", "migrate", p.sid(), target)
	return target
}

func (p *planner) shutDownInMigration() {
	target := p.migrateAnyGuest()
	p.wait(0, 14*time.Second)
	p.lasting("shutdown-for", pick(p, target, p.node()), p.between(time.Second, 200*time.Second))
}

func (p *planner) loseMigrationTarget() {
	const latest = 15 * time.Second
	target := p.migrateAnyGuest()
	p.event("leave-as-target", target, scenario.FormatSeconds(p.between(sameMoment, latest)))
	p.at += time.Minute
	p.event("leave-as-target", target, "0")
	p.wait(latest, 3*time.Minute)
	p.event("revive", target)
}

func (p *planner) migratePausedGuest() {
	sid := p.sid()
	if ha.SID(sid).Type() == "vm" {
		p.event("pause", sid)
	}
	p.event("command", "migrate", sid, p.node())
	p.wait(0, 14*time.Second)
	p.interrupt(p.node())
}

func (p *planner) leaveAtCall() {
	const callsOfMigration = 300
	node := p.migrateAnyGuest()
	how := pick(p, cluster.PowerLoss, cluster.NetworkLoss, cluster.OneWayLoss)
	p.event("leave-at", node, strconv.Itoa(1+p.IntN(callsOfMigration)), how, pick(p, ThenNothing, ThenLRM))
	p.wait(3*time.Minute, 6*time.Minute)
	p.event("revive", node)
}
