package faults

import (
	"strconv"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// adminEvents returns the kinds of events that administrators and guests cause, other than CRM commands.
func (p *planner) adminEvents() []kind {
	kinds := []kind{
		{3, p.unmanage},
		{2, func() { p.event("guest-crash", p.sid()) }},
		{2, func() { p.event("stop", p.daemon(), p.length(200*time.Second, 300*time.Second)) }},
	}
	if p.Mode == Mixed {
		kinds = append(kinds, kind{3, func() { p.event("switch", p.node(), string(pick(p, scenario.Native, scenario.Perl))) }})
	}
	if p.Benign {
		return kinds
	}
	return append(kinds,
		kind{3, p.interfere},
		kind{2, func() { p.event("stops-fail", p.node(), p.length(0, 200*time.Second)) }},
		kind{2, func() { p.event("writes-fail", p.node(), p.length(0, 200*time.Second)) }},
	)
}

// unmanage takes a guest out of HA, handles it by hand, and adds it again while it runs.
func (p *planner) unmanage() {
	sid, lasts := p.sid(), p.between(time.Second, 300*time.Second)
	p.event("set", sid, string(ha.RequestIgnored))
	p.handle(sid, lasts)
	p.eventAt(p.at+lasts, "set", sid, string(ha.RequestStarted))
	p.cutOffAround(p.at + lasts)
}

// handle starts or moves a guest by hand, within some time from now.
func (p *planner) handle(sid string, within time.Duration) {
	if p.one(2) {
		p.eventAt(p.at+p.between(0, within), "hand-start", sid)
	}
	if p.one(2) {
		p.eventAt(p.at+p.between(0, within), "hand-move", sid, p.node())
	}
}

// cutOffAround sometimes cuts a node off just as guests come under HA management. Purely random timing
// would rarely hit that moment.
func (p *planner) cutOffAround(at time.Duration) {
	if !p.Benign && p.one(3) {
		p.cutAndInterfere(max(p.at, at+p.between(-10*time.Second, 3*time.Second)))
	}
}

// interfere simulates an administrator who tries to prevent the reset of a node that is cut off.
func (p *planner) interfere() { p.cutAndInterfere(p.at) }

// cutAndInterfere cuts a node off, and restarts or stops a daemon there.
func (p *planner) cutAndInterfere(at time.Duration) {
	i := p.IntN(len(p.h.CRM))
	daemon := scenario.NodeName(i) + "/" + pick(p, cluster.NameLRM, cluster.NameLRM, cluster.NameCRM)
	soon := at + p.between(0, 50*time.Second)
	p.latestFault = max(p.latestFault, soon)
	p.eventAt(at, "cut", strconv.Itoa(i+1))
	if p.one(2) {
		p.eventAt(soon, "restart", daemon)
	} else {
		p.eventAt(soon, "stop", daemon, scenario.FormatSeconds(p.between(time.Second, 200*time.Second)))
	}
	p.eventAt(at+p.between(time.Minute, 300*time.Second), "cut")
}

// settle ends a period of faults. Sometimes a node stays away through it, or fails afterwards.
func (p *planner) settle() {
	node, how, leaves := p.node(), pick(p, cluster.PowerLoss, cluster.NetworkLoss), p.one(3)
	if s := p.h.Corosync; s.TwoNode { // a node that is cut off continues, and one that boots may wait for the other
		how = cluster.PowerLoss
		leaves = leaves && !s.WaitForAll
	}
	if leaves {
		p.eventAt(p.at-p.between(0, time.Minute), "leave", node, how)
	}
	p.event("calm")
	p.periods = append(p.periods, period{p.periodBegin, p.at})
	p.at += bound
	p.event("settled")
	p.at += time.Second
	if !leaves && p.one(2) {
		p.event("fail", node, how)
		p.at += scenario.FailureTime
	}
	p.event("revive", node)
	p.periodBegin = p.at
	p.at += time.Second
}
