package faults

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/scenario"
)

// Mode says which stacks the nodes of a cluster run.
type Mode string

// The modes.
const (
	AllNative   Mode = "native"
	Mixed       Mode = "mixed"   // some nodes run the Perl stack
	PerlMasters Mode = "masters" // all CRMs run the Perl stack, and most LRMs run pve-ha-go
)

// Modes are all modes.
var Modes = []Mode{AllNative, Mixed, PerlMasters}

// Profile describes a kind of random scenarios.
type Profile struct {
	Mode   Mode
	Benign bool // no event may cause the reset of a node
	// QDevice makes every cluster one of two nodes with a QDevice.
	QDevice bool
	// Policies adds random policies, guests that need them, and shutdowns of the whole cluster.
	Policies bool
	// Isolation adds `on-isolation: stop`, and the faults that test it.
	Isolation bool
	// Partial adds nodes that lose the link or storage of their guests, and the option move-after.
	Partial bool
	// Obstacles adds unfit nodes, starts that fail on some nodes, and wrong reports of that. Scenarios with an even
	// seed then have no ordinary faults.
	Obstacles bool
	// Reboots adds reboots of the whole cluster, drains of single nodes, and guests outside HA.
	Reboots bool
	// PatchDay is Reboots without the ordinary faults, so that many runs come to their end.
	PatchDay bool
	// Miswired has two nodes whose BMCs are swapped, in place of the ordinary faults.
	Miswired bool
	// Lifecycle adds cold starts, blackouts, stale replicas that win, full disks and changes of the node list.
	Lifecycle bool
	// Ignored are the invariants to ignore, see [Scenario].
	Ignored []string
}

// String returns "native, severe" and the like.
func (w Profile) String() string {
	text := string(w.Mode) + ", severe"
	if w.Benign {
		text = string(w.Mode) + ", benign"
	}
	if w.QDevice {
		text += ", qdevice"
	}
	return text
}

// Times in a random scenario.
const (
	bound    = 15 * time.Minute // from the end of all faults until every wanted guest must run
	longest  = time.Hour
	shortGap = 12 * time.Second // between faults that quickly follow each other
)

// planner creates a random scenario.
type planner struct {
	randomArgs
	at time.Duration
	// latestFault is the start time of the latest fault that has been scheduled ahead.
	latestFault time.Duration
	periods     []period      // the finished ones
	periodBegin time.Duration // of the current one
}

// period is a period of faults.
type period struct{ begin, end time.Duration }

// Random returns the scenario of a seed. It alternates between a period of faults, and a
// period without faults at whose end everything must have recovered, for about an hour.
func (w Profile) Random(seed uint64) *scenario.Scenario {
	p := &planner{randomArgs: randomArgs{Rand: rand.New(rand.NewPCG(seed, 16)), Profile: w, h: &scenario.Scenario{Seed: seed, Benign: w.Benign, Ignored: w.Ignored, Drivers: map[string]string{}}}}
	p.build(p.size())
	p.at = scenario.QuietStart
	p.periodBegin = p.at
	switch {
	case w.PatchDay:
		p.at += longest - bound
		p.settle()
	case w.Miswired:
		p.addMiswiredPeriods()
	case w.Lifecycle:
		p.addLifecyclePeriods()
	case p.hasOnlyObstacles():
		p.addEmptyPeriods()
	default:
		p.addPeriods()
	}
	p.h.End = p.at
	if !w.Miswired {
		p.addFencing()
	}
	p.addStartAlone()
	if w.Policies {
		p.addPolicies()
		p.addSpread()
	}
	if w.Isolation {
		p.addIsolation()
	}
	p.addTasks()
	if w.Partial {
		p.addPartialFailures()
	}
	if w.Obstacles {
		p.addObstacles()
	}
	if w.Reboots || w.PatchDay {
		p.addReboots()
	}
	slices.SortStableFunc(p.h.Events, func(a, b scenario.Event) int { return cmp.Compare(a.At, b.At) })
	return p.h
}

func (p *planner) addPeriods() {
	for p.at < longest-bound {
		p.firstFault()
		p.addFaults(p.at + p.between(time.Minute, 25*time.Minute))
		p.settle()
	}
}

func (p *planner) event(verb string, args ...string) { p.eventAt(p.at, verb, args...) }

func (p *planner) eventAt(at time.Duration, verb string, args ...string) {
	p.h.Events = append(p.h.Events, scenario.Event{At: at, Verb: verb, Args: args})
}

// build chooses the nodes, guests and configuration.
func (p *planner) build(nodes int) {
	p.h.Corosync = p.corosync(nodes)
	for i := range nodes {
		c, l := scenario.Native, scenario.Native
		switch {
		case p.Mode == PerlMasters:
			c = scenario.Perl
			if p.one(4) {
				l = scenario.Perl
			}
		case p.Mode == Mixed && (i == 0 && nodes > 2 && p.one(2) || i > 1 && p.one(2)):
			c, l = scenario.Perl, scenario.Perl
		}
		p.h.CRM, p.h.LRM = append(p.h.CRM, c), append(p.h.LRM, l)
	}
	if p.Mode == Mixed {
		last := nodes - 1
		p.h.CRM[last], p.h.LRM[last] = scenario.Perl, scenario.Perl
	}
	for i := range 2 + p.IntN(4) {
		kind := "vm"
		if p.one(4) {
			kind = "ct"
		}
		sid := ha.SID(kind + ":" + strconv.Itoa(101+i))
		p.h.Guests = append(p.h.Guests, scenario.Guest{SID: sid, Node: p.node(), State: ha.RequestStarted})
	}
	p.h.Files = []scenario.File{{Name: store.RulesFile, Text: p.rules()}, {Name: store.DatacenterFile, Text: p.datacenter()}}
}

// rules creates rules that give guests preferred nodes or tie them to two, keep them together or keep
// them apart.
func (p *planner) rules() string {
	var b strings.Builder
	if p.one(2) {
		fmt.Fprintf(&b, "node-affinity: home\n\tnodes %s:2,%s:1\n\tresources %s\n%s\n", scenario.NodeName(0), scenario.NodeName(1), p.h.Guests[0].SID, pick(p, "", "\tstrict 1\n"))
	}
	if len(p.h.Guests) > 2 && p.one(3) {
		affinity := "negative"
		if p.one(2) || len(p.h.CRM) == 2 { // the last node has to run both
			affinity = "positive"
		}
		fmt.Fprintf(&b, "resource-affinity: two\n\taffinity %s\n\tresources %s,%s\n\n", affinity, p.h.Guests[1].SID, p.h.Guests[2].SID)
	}
	return b.String()
}

func (p *planner) datacenter() string {
	policies := []string{"conditional", "freeze", "failover", "migrate"}
	text := "ha: shutdown_policy=" + policies[p.IntN(len(policies))] + "\n"
	if p.one(3) {
		text += "crs: ha-rebalance-on-start=1\n"
	}
	return text
}

// addFaults adds faults until the given time.
func (p *planner) addFaults(until time.Duration) {
	mean := p.between(10*time.Second, 90*time.Second)
	kinds := p.kinds()
	for p.at < until {
		p.addOneOf(kinds)
		if p.one(3) {
			p.at += p.between(0, shortGap) // faults close together reveal race conditions
		} else {
			p.at += p.between(time.Second, 2*mean)
		}
	}
	p.at = max(p.at, until, p.latestFault)
}

// kind is a kind of fault.
type kind struct {
	weight int
	do     func()
}

// addOneOf draws a kind by its weight, and adds its events.
func (p *planner) addOneOf(kinds []kind) {
	total := 0
	for _, k := range kinds {
		total += k.weight
	}
	draw := p.IntN(total)
	for _, k := range kinds {
		draw -= k.weight
		if draw < 0 {
			k.do()
			return
		}
	}
}

func (p *planner) kinds() []kind {
	kinds := []kind{
		{6, func() { p.event("command", "migrate", p.sid(), p.node()) }},
		{3, func() { p.event("command", "relocate", p.sid(), p.node()) }},
		{2, p.stopAndStart},
		{2, p.maintain},
		{2, p.disarm},
		{3, func() { p.event("reboot", p.node()) }},
		{2, func() { p.event("shutdown", p.node()) }},
		{3, func() { p.event("restart", p.daemon()) }},
		{8, p.partition},
		{4, func() { p.event("stall", p.node(), p.length(30*time.Second, 200*time.Second)) }},
		{2, func() { p.event("fs-stop", p.node(), p.length(30*time.Second, 200*time.Second)) }},
		{2, func() { p.event("fs-kill", p.node(), p.length(30*time.Second, 200*time.Second)) }},
		{5, func() { p.event("freeze", p.daemon(), p.length(30*time.Second, 200*time.Second)) }},
		{4, func() { p.event("halt-at", p.daemon(), p.call(), p.length(30*time.Second, 200*time.Second)) }},
		{4, func() { p.event("off", p.node(), p.off()) }},
	}
	kinds = slices.Concat(kinds, p.adminEvents(), p.membership())
	if p.Benign {
		return kinds
	}
	kinds = append(kinds,
		kind{4, func() { p.event("kill", p.daemon()) }},
		kind{5, func() { p.event("crash-at", p.daemon(), p.call()) }},
		kind{4, func() { p.event("off-at", p.daemon(), p.call(), p.off()) }},
		kind{2, func() { p.event("kill-workers", p.node()) }},
		kind{3, p.lag},
	)
	if p.Mode == AllNative {
		kinds = append(kinds, kind{5, func() { p.event("step", p.node(), p.stepBy()) }})
	}
	return kinds
}

// partition breaks links, and restores them later.
func (p *planner) partition() {
	var links []string
	n := len(p.h.CRM)
	switch p.IntN(4) {
	case 0, 1: // one node
		links = []string{strconv.Itoa(1 + p.IntN(n))}
	case 2: // two sides
		for a := range n {
			for b := range a {
				if a%2 != b%2 {
					links = append(links, fmt.Sprintf("%d-%d", b+1, a+1))
				}
			}
		}
	case 3: // single links
		for a := range n {
			for b := range a {
				if p.one(3) {
					links = append(links, fmt.Sprintf("%d-%d", b+1, a+1))
				}
			}
		}
	}
	p.event("cut", links...)
	lasts := p.between(time.Second, 300*time.Second)
	if p.Benign {
		lasts = p.between(time.Second, 30*time.Second)
	}
	p.eventAt(p.at+lasts, "cut")
}

func (p *planner) lag() {
	node := p.node()
	p.event("lag", node, scenario.FormatSeconds(p.between(time.Second, scenario.MaxLag)))
	p.eventAt(p.at+p.between(time.Second, 200*time.Second), "lag", node, "0")
}

func (p *planner) stopAndStart() {
	sid := p.sid()
	p.event("command", "stop", sid, strconv.Itoa(30*p.IntN(2)))
	p.eventAt(p.at+p.between(time.Second, 200*time.Second), "set", sid, string(ha.RequestStarted))
}

func (p *planner) maintain() {
	node := p.node()
	p.event("command", "enable-node-maintenance", node)
	p.eventAt(p.at+p.between(time.Second, 300*time.Second), "command", "disable-node-maintenance", node)
}

func (p *planner) disarm() {
	mode := ha.DisarmFreeze
	if p.one(2) {
		mode = ha.DisarmIgnore
	}
	p.event("command", "disarm-ha", string(mode))
	lasts := p.between(time.Second, 300*time.Second)
	if mode == ha.DisarmIgnore {
		p.handle(p.sid(), lasts)
	}
	p.eventAt(p.at+lasts, "command", "arm-ha")
	p.cutOffAround(p.at + lasts)
}
