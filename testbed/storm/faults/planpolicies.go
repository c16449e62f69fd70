package faults

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// addPolicies adds policies, guest failures that trigger them, and cluster shutdowns to a finished
// scenario. It uses its own random number generator, so a seed has the same faults with and without
// policies.
func (p *planner) addPolicies() {
	p.Rand = rand.New(rand.NewPCG(p.h.Seed, 36))
	for _, g := range p.h.Guests {
		name, _ := guest.ConfigName(g.SID, g.Node)
		startup := pick(p, "", "order=1,", "order=2,", "order=2,", "order=3,") + fmt.Sprintf("up=%d,down=%d", p.IntN(scenario.LongestPause), p.IntN(90))
		p.h.Files = append(p.h.Files, scenario.File{Name: name, Text: "agent: 1\ncores: 1\nstartup: " + startup + "\n"})
	}
	p.h.Files = append(p.h.Files, scenario.File{Name: store.PoliciesFile, Text: p.policies()})
	for _, faulty := range p.periods {
		for p.at = faulty.begin + p.between(0, time.Minute); p.at < faulty.end; p.at += p.between(time.Second, 150*time.Second) {
			p.addPolicyEvent(faulty.end)
		}
	}
	p.at = p.h.End
	if p.Mode == AllNative && !p.h.Corosync.TwoNode && p.one(2) {
		p.blackout()
	}
}

// policies returns a random policy file. Its "after" dependencies may form cycles.
func (p *planner) policies() string {
	var b strings.Builder
	scope := func() string { return pick(p, "all", "services "+p.sid(), "services "+p.sid()+","+p.sid()) }
	for i := range p.IntN(4) {
		fmt.Fprintf(&b, "order: order%d\n\t%s\n\ttimeout %d\n\tready %s\n", i, scope(), 1+p.IntN(scenario.LongestTimeout), pick(p, "running", "agent"))
		b.WriteString(pick(p, "\n", "\tafter "+p.sid()+"\n\n", "\tafter "+p.sid()+","+p.sid()+"\n\n"))
	}
	for i := range p.IntN(3) {
		fmt.Fprintf(&b, "health: health%d\n\t%s\n\tmax-restarts %d\n\tcommand true\n\n", i, scope(), 1+p.IntN(3))
	}
	for i := range p.IntN(3) {
		fmt.Fprintf(&b, "retry: retry%d\n\t%s\n\tpause %d\n\tmax-pause 90\n%s\n", i, scope(), 10+p.IntN(50), pick(p, "", "\ttries 1\n", "\ttries 3\n"))
	}
	return b.String()
}

// addPolicyEvent adds an event that exercises a policy. The event is over by faultsEnd.
func (p *planner) addPolicyEvent(faultsEnd time.Duration) {
	switch draw := p.IntN(20); {
	case draw < 11:
		// The first guest fails more often, so that it reaches its restart limit.
		sid := pick(p, p.sid(), string(p.h.Guests[0].SID))
		p.event("ail", sid, string(pick(p, cluster.Panicked, cluster.Panicked, cluster.Hung, cluster.Agentless, cluster.IOError)))
	case draw < 15:
		p.event("starts-fail", p.sid(), scenario.FormatSeconds(min(p.between(time.Second, 5*time.Minute), faultsEnd-p.at)))
	case draw < 17:
		p.event("write", store.PoliciesFile, strconv.Quote(p.policies()))
	case draw < 19:
		p.event("cluster-shutdown", scenario.FormatSeconds(time.Duration(30+p.IntN(200))*time.Second), pick(p, byCommand, AtBoot))
		p.eventAt(min(p.at+p.between(time.Second, 5*time.Minute), faultsEnd), "command", string(ha.CommandClusterStart), strconv.Itoa(p.IntN(StartWait)))
	default:
		for _, node := range p.h.NodeNames() {
			p.eventAt(min(p.at+p.between(0, 5*time.Second), faultsEnd), "off", node, scenario.FormatSeconds(p.between(time.Second, time.Minute)))
		}
	}
}

// blackout ends a scenario: the settled cluster is shut down, its nodes go off in any order, and most come back.
func (p *planner) blackout() {
	p.event("calm")
	p.at += bound
	p.event("settled")
	limit, how := time.Duration(60+p.IntN(240))*time.Second, pick(p, byCommand, AtBoot)
	p.event("cluster-shutdown", scenario.FormatSeconds(limit), how)
	p.at += limit
	p.event("safe")
	nodes := p.h.NodeNames()
	for _, i := range p.Perm(len(nodes)) {
		p.at += p.between(time.Second, 150*time.Second)
		p.event(pick(p, "shutdown", "unplug"), nodes[i])
	}
	p.at += 2 * time.Minute
	missing := p.IntN(2 * len(nodes))
	for i, node := range nodes {
		if i == missing {
			p.event("leave", node, cluster.PowerLoss)
		} else {
			p.eventAt(p.at+p.between(0, time.Minute), "revive", node)
		}
	}
	if missing < len(nodes) && len(nodes) == 2 { // it may have booted first, and started the guests
		p.at += 3 * time.Minute
		p.event("confirm", nodes[missing])
	}
	p.at += 3 * time.Minute
	if how == byCommand {
		p.event("command", string(ha.CommandClusterStart), strconv.Itoa(StartWait))
	}
	p.at += bound
	p.event("back")
	p.h.End = p.at + time.Second
}
