package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// WatchdogProfiles are the multiplexers that a node may have.
var WatchdogProfiles = map[string]ha.Timeouts{
	"perl":    {},
	"default": ha.DefaultTimeouts,
	"slow":    {Grace: 20, Client: 60, Device: 12}, // a device that rounds its timeout up
	"medium":  {Grace: 10, Client: 30, Device: 5},
	"fast":    ha.FastTimeouts,
}

func pick[T any](p *planner, from ...T) T { return from[p.IntN(len(from))] }

// addFencing adds watchdog timeouts, fence devices and device faults to a finished scenario. Benign
// scenarios get no short timeouts, which would reset a node after a brief outage.
func (p *planner) addFencing() {
	profiles := []string{"perl", "default", "default", "slow"}
	if !p.Benign && p.one(2) {
		profiles = append(profiles, "medium", "fast", "fast", "fast")
	}
	if !p.Benign && p.one(7) {
		profiles = []string{"fast"}
	}
	p.h.Watchdogs = map[string]ha.Timeouts{}
	for _, node := range p.h.NodeNames() {
		if name := pick(p, profiles...); name != "perl" {
			p.h.Watchdogs[node] = WatchdogProfiles[name]
		}
		if p.one(3) {
			p.h.Drivers[node] = pick(p, "iTCO_wdt", "unknown")
		}
	}
	mode := pick(p, hacfg.FencingWatchdog, hacfg.FencingWatchdog, hacfg.FencingHardware, hacfg.FencingHardware, hacfg.FencingBoth)
	faults := []string{cluster.DeviceWorks, cluster.DeviceWorks, cluster.DeviceFails, cluster.DeviceHangs, cluster.DeviceIgnores, cluster.DeviceLate}
	if mode == hacfg.FencingBoth {
		faults = append(faults, cluster.DeviceLies, cluster.DeviceLies)
	}
	if mode.UsesDevices() {
		p.addDevices(mode)
	}
	for _, e := range slices.Clone(p.h.Events) {
		switch {
		case e.Verb != "off" && e.Verb != "stall" && (e.Verb != "cut" || len(e.Args) == 0):
		case p.one(5):
			p.eventAt(e.At, "watchdog", p.node(), pick(p, profiles...))
		case mode.UsesDevices():
			for _, node := range p.h.NodeNames() {
				p.eventAt(e.At, "device", node, cluster.BMC, pick(p, faults...))
				p.eventAt(e.At, "device", node, pick(p, "left", "right"), pick(p, faults...))
			}
		}
	}
}

// addDevices connects most nodes to a BMC, and some to two outlets as the next priority.
func (p *planner) addDevices(mode hacfg.FencingMode) {
	var b strings.Builder
	b.WriteString("device bmc fence_storm kind=bmc\ndevice pdu:1 fence_storm kind=left\ndevice pdu:2 fence_storm kind=right\n")
	for _, node := range p.h.NodeNames() {
		if !p.one(4) {
			fmt.Fprintf(&b, "connect bmc node=%s plug=1\n", node)
		}
		if p.one(2) {
			fmt.Fprintf(&b, "connect pdu:1 node=%[1]s plug=1\nconnect pdu:2 node=%[1]s plug=1\n", node)
		}
	}
	p.useDevices(mode, b.String())
	p.drawWiring(scenario.Trusted, scenario.Drilled, scenario.Drilled, scenario.Unproven)
}

// drawWiring chooses the evidence for the devices. It has a generator of its own, so that the events of a seed do not depend on it.
func (p *planner) drawWiring(from ...scenario.Wiring) {
	const stream = 0x77697265
	p.h.Wiring = from[rand.New(rand.NewPCG(p.h.Seed, stream)).IntN(len(from))]
}

// useDevices writes fence.cfg, the fencing mode and random options.
func (p *planner) useDevices(mode hacfg.FencingMode, devices string) {
	delay := pick(p, "", "", "delay: 0\n", "delay: 5\n", "delay: 20\n")
	if p.Benign {
		delay = pick(p, "", "", "delay: 5\n", "delay: 60\n")
	}
	options := fmt.Sprintf("%spower-on: %d\nboot-delay: %d\n", delay, pick(p, 0, 1, 1), pick(p, 0, 300))
	datacenter := slices.IndexFunc(p.h.Files, func(f scenario.File) bool { return f.Name == store.DatacenterFile })
	p.h.Files[datacenter].Text += "fencing: " + string(mode) + "\n"
	p.h.Files = append(p.h.Files, scenario.File{Name: store.FenceFile, Text: devices}, scenario.File{Name: store.FenceOptionsFile, Text: options})
}

// addFenceOptions adds lines to fence-options.cfg.
func (p *planner) addFenceOptions(lines string) {
	i := slices.IndexFunc(p.h.Files, func(f scenario.File) bool { return f.Name == store.FenceOptionsFile })
	if i < 0 {
		i = len(p.h.Files)
		p.h.Files = append(p.h.Files, scenario.File{Name: store.FenceOptionsFile})
	}
	p.h.Files[i].Text += lines
}

// addStartAlone sets that option in a third of the clusters with a QDevice and without Perl nodes. It has a generator of
// its own, like drawWiring.
func (p *planner) addStartAlone() {
	const stream = 0x616c6f6e
	isDrawn := rand.New(rand.NewPCG(p.h.Seed, stream)).IntN(3) == 0
	if isDrawn && p.Mode == AllNative && p.h.CorosyncSettings().QDevice {
		p.addFenceOptions("start-alone: 1\n")
	}
}
