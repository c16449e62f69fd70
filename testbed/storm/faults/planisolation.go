package faults

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"pveha/testbed/storm/scenario"
)

// addIsolation adds `on-isolation: stop` to a finished scenario, and varies its network cuts to
// exercise that setting. A cut may take all links down, end at about the time when the guests are
// stopped, or coincide with hanging storage and failing stops.
func (p *planner) addIsolation() {
	p.Rand = rand.New(rand.NewPCG(p.h.Seed, 51))
	p.addFenceOptions("on-isolation: stop\n" + pick(p, "", "", "isolation-reset-minutes: 1\n"))
	if p.Benign {
		return
	}
	events := slices.Clone(p.h.Events)
	slices.SortStableFunc(events, func(a, b scenario.Event) int { return int(a.At - b.At) })
	for i, e := range events {
		faultsEnd := slices.IndexFunc(events[i:], func(e scenario.Event) bool { return e.Verb == "calm" })
		if faultsEnd < 0 || e.Verb != "stall" && (e.Verb != "cut" || len(e.Args) == 0) {
			continue
		}
		p.at = e.At
		p.isolate(events[i+faultsEnd].At)
	}
}

// isolate adds faults that end no later than faultsEnd.
func (p *planner) isolate(faultsEnd time.Duration) {
	within := func(d time.Duration) time.Duration { return min(p.at+p.between(0, d), faultsEnd) }
	lasting := func(at time.Duration) string {
		return scenario.FormatSeconds(min(p.between(time.Second, 4*time.Minute), faultsEnd-at))
	}
	if p.one(3) {
		var all []string
		for i := range p.h.CRM {
			all = append(all, strconv.Itoa(i+1))
		}
		p.event("cut", all...)
	}
	if p.one(3) {
		p.eventAt(min(p.at+p.between(10*time.Second, 100*time.Second), faultsEnd), "cut")
	}
	for _, node := range p.h.NodeNames() {
		if at := within(70 * time.Second); p.one(5) {
			p.eventAt(at, "storage-hangs", node, lasting(at))
		} else if p.one(12) {
			p.eventAt(at, "stops-fail", node, lasting(at))
		}
	}
	if p.one(3) {
		p.eventAt(within(70*time.Second), "guest-crash", p.sid())
	}
}
