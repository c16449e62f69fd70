package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/scenario"
)

// cloned is a guest outside HA that never runs.
const cloned ha.SID = "vm:203"

// addReboots adds guests outside HA to a finished scenario, and an administrator who keeps trying to reboot the cluster
// during each period of faults. It uses its own random number generator, so that a seed keeps its faults.
func (p *planner) addReboots() {
	p.Rand = rand.New(rand.NewPCG(p.h.Seed, 83))
	outside := []ha.SID{"vm:201", "ct:202"}
	for _, sid := range append(outside, cloned) {
		p.h.Guests = append(p.h.Guests, scenario.Guest{SID: sid, Node: p.node(), State: ha.RequestIgnored})
	}
	for _, faulty := range p.periods {
		for _, sid := range outside {
			p.eventAt(faulty.begin, "hand-start", string(sid))
		}
		p.eventAt(faulty.begin, "update", p.updateEffect()...)
		for p.at = faulty.begin + time.Second; p.at < faulty.end; p.at += p.between(time.Second, time.Minute) {
			p.addRebootEvent(string(outside[p.IntN(len(outside))]))
			p.addPatchDayFault(faulty.end)
		}
	}
	p.at = p.h.End
}

func (p *planner) addRebootEvent(outside string) {
	options := []string{"--timeout", pick(p, "60", "300")}
	if p.one(4) {
		options = append(options, pick(p, "--stop", "--restart"), pick(p, outside, p.anyGuest()))
	}
	drainOptions := slices.Clone(options)
	options = append(options, "--settle", pick(p, "0", "60", "300"))
	if !p.one(3) {
		options = append(options, "--upgrade")
	}
	switch draw := p.IntN(30); {
	case draw < 1:
		p.event("ha-manager", p.node(), "cluster", "reboot", "--halt", "--detach")
	case draw < 3:
		p.event("rolling-reboot", append([]string{p.node(), "--step"}, options...)...)
	case draw < 20:
		p.event("rolling-reboot", append([]string{p.node()}, options...)...)
	case draw < 24:
		p.event("rolling-reboot", append([]string{p.node(), "--nodes", p.node()}, options...)...)
	case draw < 25:
		p.event("ha-manager", append([]string{p.node(), "node", "drain", p.node(), "--detach"}, drainOptions...)...)
	case draw < 26:
		p.event("ha-manager", p.node(), "cluster", "reboot", "--cancel", "--detach")
	case draw < 28:
		p.event("kill-driver")
	default:
		p.event("hand-start", outside)
	}
}

// updateEffect draws the arguments of the event "update".
func (p *planner) updateEffect() []string {
	effects := []string{"good", "restarts", "refuses", "fails"}
	if !p.Benign {
		effects = append(effects, "crashes")
	}
	return []string{pick(p, effects...), fmt.Sprint(1 + p.IntN(400))}
}

// anyGuest draws a guest, in HA or not.
func (p *planner) anyGuest() string { return string(p.h.Guests[p.IntN(len(p.h.Guests))].SID) }

// addPatchDayFault sometimes adds a fault that shows only when a node boots, or a guest moves or starts.
func (p *planner) addPatchDayFault(periodEnd time.Duration) {
	lasts := fmt.Sprint(1 + int(min(p.between(time.Minute, 4*time.Minute), periodEnd-p.at).Seconds()))
	switch p.IntN(24) {
	case 0:
		p.event("returns-broken", p.node(), lasts)
	case 1:
		p.event("next-starts-fail", p.anyGuest(), lasts)
	case 2:
		p.event("replication", p.anyGuest(), lasts)
	case 3, 4:
		p.event("migration-crashes", p.anyGuest(), pick(p, "on-source", "at-resume", "after-resume"))
	case 5:
		p.event("update", p.updateEffect()...)
	case 6:
		p.event("powers-off", p.anyGuest())
	case 7:
		p.event("clone", string(cloned), lasts)
	}
}
