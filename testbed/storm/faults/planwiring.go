package faults

import (
	"fmt"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/testbed/storm/scenario"
)

// wiringPeriods is how often a miswired node is lost before the administrator corrects the wiring.
const wiringPeriods = 2

// addMiswiredPeriods swaps the BMCs of two nodes, and then takes one of the two away, several times.
//
// The other one is never off at that moment. Its BMC would then confirm a fencing without being used, like a device
// that always reports "off", and only a drill can prevent that. The same holds for an address that leads outside the
// cluster, so that is drawn only where the connections are unproven and are not needed as a last resort.
func (p *planner) addMiswiredPeriods() {
	first := pick(p, p.h.Guests...).Node
	swapped := []string{first, p.otherNodes(first)[0]}
	mode := p.addBMCs()
	p.drawWiring(scenario.Trusted, scenario.Trusted, scenario.Unproven)
	isWithheld := p.h.Wiring == scenario.Unproven && mode == hacfg.FencingHardware && !p.h.CorosyncSettings().TwoNode
	if isWithheld && len(p.h.CRM) > 2 && p.one(2) {
		p.event("misaddress", first)
	} else {
		p.event("miswire", swapped...)
	}
	lost := first
	for range wiringPeriods {
		p.wait(time.Minute, 4*time.Minute)
		p.lasting(pick(p, "disconnect", "disconnect", "lose-power"), lost, p.between(30*time.Second, 8*time.Minute))
		p.disturbFencing()
		p.at += 8 * time.Minute
		p.settleAll()
		lost = pick(p, swapped...)
	}
	p.event("rewire")
	p.at += 2 * time.Minute
	p.settle()
}

// disturbFencing adds faults of the CRMs while the device is used, and sometimes a blackout afterwards.
func (p *planner) disturbFencing() {
	for _, node := range p.h.NodeNames() {
		at := p.at + p.between(10*time.Second, 50*time.Second)
		switch p.IntN(8) {
		case 0:
			p.eventAt(at, "restart", node+"/crm")
		case 1:
			p.eventAt(at, "freeze", node+"/crm", p.length(15*time.Second, 30*time.Second))
		case 2:
			if !p.Benign {
				p.eventAt(at, "kill", node+"/crm")
			}
		}
	}
	if p.one(4) {
		at := p.at + p.between(20*time.Second, 2*time.Minute)
		for _, node := range p.h.NodeNames() {
			p.eventAt(at, "off", node, "20")
		}
	}
}

// settleAll ends a period of faults with all nodes present.
func (p *planner) settleAll() {
	p.event("calm")
	p.periods = append(p.periods, period{p.periodBegin, p.at})
	p.at += bound
	p.event("settled")
	p.at += time.Second
	p.periodBegin = p.at
}

// addBMCs gives each node a BMC, as one device or as a device for each. It returns the fencing mode.
func (p *planner) addBMCs() hacfg.FencingMode {
	var b strings.Builder
	separate := p.one(3)
	if !separate {
		b.WriteString("device bmc fence_storm kind=bmc\n")
	}
	p.h.Watchdogs = map[string]ha.Timeouts{}
	for _, node := range p.h.NodeNames() {
		p.h.Watchdogs[node] = ha.DefaultTimeouts
		if separate {
			fmt.Fprintf(&b, "device bmc_%[1]s fence_storm kind=bmc\nconnect bmc_%[1]s node=%[1]s plug=1\n", node)
		} else {
			fmt.Fprintf(&b, "connect bmc node=%s plug=1\n", node)
		}
	}
	mode := pick(p, hacfg.FencingHardware, hacfg.FencingHardware, hacfg.FencingBoth)
	p.useDevices(mode, b.String())
	return mode
}
