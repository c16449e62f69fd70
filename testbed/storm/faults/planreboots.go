package faults

import (
	"math/rand/v2"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/scenario"
)

// addReboots adds guests outside HA to a finished scenario, and an administrator who keeps trying to reboot the cluster
// during each period of faults. It uses its own random number generator, so that a seed keeps its faults.
func (p *planner) addReboots() {
	p.Rand = rand.New(rand.NewPCG(p.h.Seed, 83))
	outside := []ha.SID{"vm:201", "ct:202"}
	for _, sid := range outside {
		p.h.Guests = append(p.h.Guests, scenario.Guest{SID: sid, Node: p.node(), State: ha.RequestIgnored})
	}
	for _, faulty := range p.periods {
		for _, sid := range outside {
			p.eventAt(faulty.begin, "hand-start", string(sid))
		}
		for p.at = faulty.begin + time.Second; p.at < faulty.end; p.at += p.between(time.Second, time.Minute) {
			p.addRebootEvent(string(outside[p.IntN(len(outside))]))
		}
	}
	p.at = p.h.End
}

func (p *planner) addRebootEvent(outside string) {
	options := []string{"--timeout", pick(p, "60", "300")}
	if p.one(4) {
		options = append(options, "--stop", outside)
	}
	switch draw := p.IntN(30); {
	case draw < 20:
		p.event("rolling-reboot", append([]string{p.node()}, options...)...)
	case draw < 24:
		p.event("rolling-reboot", append([]string{p.node(), "--nodes", p.node()}, options...)...)
	case draw < 25:
		p.event("ha-manager", append([]string{p.node(), "node", "drain", p.node(), "--detach"}, options...)...)
	case draw < 26:
		p.event("ha-manager", p.node(), "cluster", "reboot", "--cancel", "--detach")
	case draw < 28:
		p.event("kill-driver")
	default:
		p.event("hand-start", outside)
	}
}
