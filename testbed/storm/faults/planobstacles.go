package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// hasOnlyObstacles reports whether a scenario has no ordinary faults, which would hide much of what obstacles cause.
func (p *planner) hasOnlyObstacles() bool { return p.Obstacles && p.h.Seed%2 == 0 }

// addEmptyPeriods adds periods for the obstacles to fill.
func (p *planner) addEmptyPeriods() {
	for p.at < longest-bound {
		p.at += p.between(3*time.Minute, 15*time.Minute)
		p.settle()
	}
}

// obstaclePlanner adds the obstacles of one period of faults.
type obstaclePlanner struct {
	*planner
	period
	// nextPeriod is when the next period of faults begins, or would begin.
	nextPeriod time.Duration
}

// addObstacles adds obstacles to a finished scenario, and events that make guests start meanwhile. It uses its own
// random number generator, so a seed keeps its other faults.
func (p *planner) addObstacles() {
	p.Rand = rand.New(rand.NewPCG(p.h.Seed, 116))
	if !p.Partial {
		p.addGuestConfigs()
	}
	if p.Mode == AllNative {
		p.addLocalNeeds()
		p.addLooseRule()
	}
	for i, faulty := range p.periods {
		o := obstaclePlanner{planner: p, period: faulty, nextPeriod: p.periodBegin}
		if i+1 < len(p.periods) {
			o.nextPeriod = p.periods[i+1].begin
		}
		for p.at = faulty.begin + p.between(0, time.Minute); p.at < faulty.end-time.Minute; p.at += p.between(time.Minute, 10*time.Minute) {
			p.addOneOf(o.kinds())
		}
	}
	p.at = p.h.End
}

// addLocalNeeds gives some guests a local disk or a local file. Some of those disks have copies on other nodes.
func (p *planner) addLocalNeeds() {
	p.appendToFile("storage.cfg", "\nzfspool: "+scenario.LocalStorage+"\n\tpool rpool/data\n\tcontent images,rootdir\n")
	for _, g := range p.h.Guests {
		name, _ := guest.ConfigName(g.SID, g.Node)
		disk, files := "scsi1: %s:vm-%s-disk-0\n", cluster.VMFiles
		if g.SID.Type() == "ct" { // Proxmox VE drops a mount point without a path
			disk, files = "mp1: %s:vm-%s-disk-0,mp=/var/local\n", cluster.ContainerFiles
		}
		switch p.IntN(5) {
		case 0:
			p.appendToFile(name, fmt.Sprintf(disk, scenario.LocalStorage, g.SID.Name()))
			p.addDiskCopies(g)
		case 1:
			p.appendToFile(name, pick(p, files...).Setting+"\n")
		}
	}
}

func (p *planner) addDiskCopies(g scenario.Guest) {
	others := p.otherNodes(g.Node)
	for _, node := range others[:pick(p, 0, 0, 1, len(others))] {
		p.eventAt(0, "copy-disk", string(g.SID), node)
	}
}

// addLooseRule sometimes keeps two guests apart, and lets both prefer the same two nodes.
func (p *planner) addLooseRule() {
	if len(p.h.CRM) < 3 || !p.one(3) {
		return
	}
	nodes := p.otherNodes("")
	guests := fmt.Sprintf("%s,%s", p.h.Guests[0].SID, p.h.Guests[1].SID)
	rules := slices.IndexFunc(p.h.Files, func(f scenario.File) bool { return f.Name == store.RulesFile })
	p.h.Files[rules].Text = fmt.Sprintf("node-affinity: loose\n\tnodes %s%s,%s\n\tresources %s\n\tstrict 0\n\n", nodes[0], pick(p, "", ":2"), nodes[1], guests) +
		fmt.Sprintf("resource-affinity: apart\n\taffinity negative\n\tresources %s\n", guests)
}

func (o obstaclePlanner) kinds() []kind {
	kinds := []kind{
		{4, o.loseMux},
		{1, func() { o.obstruct("crm-disabled", o.someNodes(), true) }},
		{4, func() { o.obstruct("storage-offline", o.someNodes(), true, pick(o.planner, "fails", "fails", "hangs")) }},
		{2, func() { o.obstruct("bridge-missing", o.someNodes(), true) }},
		{1, func() { o.obstruct("guest-link-down", o.someNodes(), true) }},
		{2, func() { o.obstruct("file-missing", o.someNodes(), true, o.guestWithFile()) }},
		{1, func() { o.obstruct("file-report-wrong", o.someNodes(), true, o.guestWithFile()) }},
		{2, func() { o.obstruct("probe-wrong", o.someNodes(), true) }},
		{1, func() { o.obstruct("host-refuses", o.someNodes(), false) }},
	}
	if o.Benign { // a daemon that dies before it updates its watchdog resets the node
		return kinds
	}
	return append(kinds, kind{4, func() { o.crashLoop(cluster.NameLRM) }}, kind{2, func() { o.crashLoop(cluster.NameCRM) }})
}

// someNodes returns mostly one node, and otherwise several or all.
func (o obstaclePlanner) someNodes() []string {
	nodes := o.otherNodes("")
	return nodes[:pick(o.planner, 1, 1, 1, 1+o.IntN(len(nodes)), len(nodes))]
}

// guestWithFile returns a guest that needs a local file, or any guest if there is none.
func (o obstaclePlanner) guestWithFile() string {
	for _, i := range o.Perm(len(o.h.Guests)) {
		g := o.h.Guests[i]
		name, _ := guest.ConfigName(g.SID, g.Node)
		if cluster.LocalFileIn(o.h.FileText(name)) != nil {
			return string(g.SID)
		}
	}
	return o.sid()
}

// obstruct adds an obstacle to some nodes, and a reason to start guests. If mayStay is set, the obstacle sometimes stays
// through the period without faults. It never does beside Perl daemons, which do not work around it.
func (o obstaclePlanner) obstruct(verb string, targets []string, mayStay bool, args ...string) {
	lasts := min(o.between(10*time.Second, 10*time.Minute), o.end-o.at)
	if mayStay && o.Mode == AllNative && o.one(3) {
		lasts = o.nextPeriod - o.at
	}
	for _, target := range targets {
		o.event(verb, slices.Concat([]string{target}, args, []string{scenario.FormatSeconds(lasts)})...)
	}
	for range 1 + o.IntN(2) {
		o.provokeStart(o.at + o.between(0, min(lasts, o.end-o.at, 3*time.Minute)))
	}
}

// loseMux mostly restarts the node too, because a multiplexer with clients stays.
func (o obstaclePlanner) loseMux() {
	nodes := o.someNodes()
	o.obstruct("mux-down", nodes, true)
	switch o.IntN(3) {
	case 0:
		o.event("reboot", nodes[0])
	case 1:
		o.event("off", nodes[0], scenario.FormatSeconds(o.between(time.Second, 3*time.Minute)))
	}
}

func (o obstaclePlanner) crashLoop(daemon string) {
	var daemons []string
	for _, node := range o.someNodes() {
		daemons = append(daemons, node+"/"+daemon)
	}
	moment := pick(o.planner, cluster.AfterStart, cluster.AfterStatus, cluster.AfterLock, cluster.AfterLock)
	calls := 1 + o.IntN(pick(o.planner, 4, cluster.TrapInterval))
	o.obstruct("crash-loop", daemons, true, string(moment), strconv.Itoa(calls))
}

// provokeStart adds an event after which a guest has to start or to move.
func (o obstaclePlanner) provokeStart(at time.Duration) {
	sid, node := o.sid(), o.node()
	switch o.IntN(7) {
	case 0, 1:
		o.eventAt(at, "guest-crash", sid)
	case 2, 3:
		o.eventAt(at, "off", node, o.off())
	case 4:
		o.eventAt(at, "command", pick(o.planner, "migrate", "relocate"), sid, node)
	case 5:
		o.eventAt(at, "command", "enable-node-maintenance", node)
	case 6:
		o.eventAt(at, "command", "stop", sid, "0")
		o.eventAt(min(at+time.Minute, o.end), "set", sid, string(ha.RequestStarted))
	}
}
