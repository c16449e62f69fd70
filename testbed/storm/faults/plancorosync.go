package faults

import (
	"strconv"
	"time"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// size returns the number of nodes. Large clusters are rare, because they are slow.
func (p *planner) size() int {
	switch {
	case p.QDevice || p.one(16):
		return 2
	case p.one(40):
		return 7 + p.IntN(10)
	}
	return 3 + min(p.IntN(4), p.IntN(7))
}

// corosync chooses its settings: the defaults, those of "pvecm create", or fast ones. No node has
// so many votes that the others need it.
func (p *planner) corosync(nodes int) *scenario.Corosync {
	const ms = time.Millisecond
	s := pick(p, &scenario.Corosync{Token: 3000 * ms, Coefficient: 650 * ms}, &scenario.Corosync{Token: 3000 * ms, Coefficient: 125 * ms}, &scenario.Corosync{Token: 1000 * ms})
	switch {
	case nodes == 2 && p.Mode == AllNative && !p.QDevice && p.one(2):
		s.TwoNode, s.WaitForAll = true, !p.one(3)
	case nodes == 2, nodes%2 == 0 && p.one(6):
		s.QDevice = true
	case nodes > 3 && p.one(4):
		s.Votes = map[string]int{scenario.NodeName(p.IntN(nodes)): 2}
	}
	return s
}

// membership returns the faults of corosync.
func (p *planner) membership() []kind {
	return []kind{
		{3, p.restartCluster},
		{3, p.shortCut},
		{2, p.doubleFailure},
		{3, p.mute},
		{2, p.takeTurns},
		{1, p.stopMost},
		{1, p.briefReturn},
		{1, func() { p.event("corosync-stop", p.node(), p.length(30*time.Second, 200*time.Second)) }},
		{1, func() { p.event("corosync-kill", p.node(), p.length(30*time.Second, 200*time.Second)) }},
	}
}

// firstFault begins a period of faults with a single fault that must not reset any other node, and
// leaves time to observe that. Later in the period, most nodes have had faults of their own, which
// would excuse a reset.
func (p *planner) firstFault() {
	pick(p, p.restartCluster, p.shortCut, p.shortCut, p.doubleFailure, p.mute)()
	p.at += p.h.ExplainedHang() + 30*time.Second
}

func (p *planner) restartCluster() {
	p.event("restart-cluster", p.node(), pick(p, "corosync", "corosync", "pmxcfs", "both"))
}

// withinRound returns a time in the round of corosync that begins now, or shortly after it.
func (p *planner) withinRound() time.Duration { return p.at + p.between(0, p.h.Hang(1)+time.Second) }

// shortCut cuts a node off for less than a round. Its return may make corosync overlook another.
func (p *planner) shortCut() {
	back := p.withinRound()
	p.event("cut", strconv.Itoa(1+p.IntN(len(p.h.CRM))))
	p.eventAt(back, "cut")
	if p.one(2) {
		p.eventAt(back, "overlook", p.node())
	}
}

func (p *planner) doubleFailure() {
	second := p.withinRound()
	p.latestFault = max(p.latestFault, second)
	p.event("off", p.node(), p.off())
	p.eventAt(second, "off", p.node(), p.off())
}

// mute makes a node unable to send, mostly just before a refresh.
func (p *planner) mute() {
	if p.one(4) {
		p.event("mute", p.node(), p.unseen())
	} else {
		p.event("mute-at-refresh", p.daemon(), p.unseen())
	}
	lasts := p.between(10*time.Second, 300*time.Second)
	if p.Benign {
		lasts = p.between(10*time.Second, 30*time.Second)
	}
	p.eventAt(p.at+lasts, "cut")
}

// briefReturn lets a node that is cut off return for a moment, in which it refreshes its lock unseen.
func (p *planner) briefReturn() {
	if p.Benign {
		return
	}
	i, back := p.IntN(len(p.h.CRM)), p.at+p.h.Hang(1)+p.between(0, time.Minute)
	p.latestFault = max(p.latestFault, back)
	p.event("cut", strconv.Itoa(i+1))
	p.eventAt(back, "cut")
	p.eventAt(back, "mute-at-refresh", scenario.NodeName(i)+"/"+pick(p, cluster.NameLRM, cluster.NameLRM, cluster.NameCRM), p.unseen())
	p.eventAt(back+p.between(time.Minute, 300*time.Second), "cut")
}

// takeTurns switches two nodes off, the second while the first is still off. The first returns first,
// with files that may be old.
func (p *planner) takeTurns() {
	first, second := p.IntN(len(p.h.CRM)), p.at+p.between(time.Second, 4*time.Minute)
	back := second + p.between(time.Second, time.Minute)
	p.latestFault = max(p.latestFault, second)
	p.event("off", scenario.NodeName(first), scenario.FormatSeconds(back-p.at))
	p.eventAt(second, "off", scenario.NodeName((first+1)%len(p.h.CRM)), scenario.FormatSeconds(back-second+p.between(time.Second, 4*time.Minute)))
}

// stopMost stops pmxcfs on all nodes but one. Their corosyncs still give that one its quorum.
func (p *planner) stopMost() {
	spared := p.node()
	for _, node := range p.h.NodeNames() {
		if node != spared {
			p.event("fs-stop", node, p.length(30*time.Second, 200*time.Second))
		}
	}
}
