package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"pveha/internal/guest"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// addPartialFailures adds failing links and storages to a finished scenario, and a policy that reacts to them. It uses
// its own random number generator, so a seed keeps its other faults.
func (p *planner) addPartialFailures() {
	p.Rand = rand.New(rand.NewPCG(p.h.Seed, 68))
	p.addGuestConfigs()
	p.appendToFile(store.PoliciesFile, movePolicy(pick(p, "all", "all", "services "+p.sid()), 1+p.IntN(40)))
	for _, faulty := range p.periods {
		for p.at = faulty.begin + p.between(0, time.Minute); p.at < faulty.end; p.at += p.between(time.Second, 5*time.Minute) {
			p.failPartly(faulty.end)
		}
	}
	p.at = p.h.End
	if p.Mode == AllNative && p.Benign && !p.h.Corosync.TwoNode && !p.Policies && !p.Obstacles {
		p.partialFailuresAlone()
	}
}

// addGuestConfigs gives every guest a network device, and a disk on the shared storage.
func (p *planner) addGuestConfigs() {
	for _, g := range p.h.Guests {
		name, _ := guest.ConfigName(g.SID, g.Node)
		disk := map[string]string{"vm": "scsi0", "ct": "rootfs"}[g.SID.Type()]
		card := map[string]string{"vm": "virtio", "ct": "name=eth0"}[g.SID.Type()]
		p.appendToFile(name, fmt.Sprintf("net0: %s,bridge=%s\n%s: %s:disk\n", card, cluster.ServiceBridge, disk, cluster.ServiceStorage))
	}
	p.appendToFile("storage.cfg", "nfs: "+cluster.ServiceStorage+"\n")
}

func movePolicy(scope string, delay int) string {
	return fmt.Sprintf("health: follow\n\t%s\n\tmove-after %d\n", scope, delay)
}

func (p *planner) appendToFile(name, text string) {
	if i := slices.IndexFunc(p.h.Files, func(f scenario.File) bool { return f.Name == name }); i >= 0 {
		p.h.Files[i].Text += text
		return
	}
	p.h.Files = append(p.h.Files, scenario.File{Name: name, Text: text})
}

// failPartly adds a fault of one node or of all, or a flapping link. It is over by faultsEnd.
func (p *planner) failPartly(faultsEnd time.Duration) {
	verb, lasts := pick(p, scenario.PartialVerbs...), min(p.between(time.Second, 6*time.Minute), faultsEnd-p.at)
	switch p.IntN(6) {
	case 0:
		p.failEverywhere(verb, lasts)
	case 1:
		p.flap(p.node(), p.at+lasts)
	default:
		p.event(verb, p.node(), scenario.FormatSeconds(lasts))
	}
}

// failEverywhere adds a fault that begins and ends on all nodes within three seconds.
func (p *planner) failEverywhere(verb string, lasts time.Duration) {
	const spread = 3 * time.Second
	for _, node := range p.h.NodeNames() {
		if lasts > spread {
			p.eventAt(p.at+p.between(0, spread), verb, node, scenario.FormatSeconds(lasts-spread))
		}
	}
}

// flap adds a link that never stays up or down for more than 40 seconds.
func (p *planner) flap(node string, until time.Duration) {
	phase := func() time.Duration { return p.between(time.Second, 40*time.Second) }
	verb := pick(p, "link-down", "guest-link-down")
	for at := p.at; at < until; at += phase() {
		down := min(phase(), until-at)
		p.eventAt(at, verb, node, scenario.FormatSeconds(down))
		at += down
	}
}

// partialFailuresAlone ends a scenario with partial failures in a settled cluster, where the exact reaction is known. A
// fault of all nodes moves nothing, and neither does a wrong probe or a hung mount. Flapping links move a guest only a
// few times, and any other fault of one node empties it.
func (p *planner) partialFailuresAlone() {
	p.event("calm")
	p.at += bound
	p.event("settled")
	p.event("write", store.PoliciesFile, strconv.Quote(movePolicy("all", 5)))
	p.at += time.Minute
	p.event("evacuations-allowed", "0")
	p.failEverywhere(pick(p, "link-down", "storage-lost"), 3*time.Minute)
	p.at += 4 * time.Minute
	p.event(pick(p, "probe-wrong", "mount-lost"), p.node(), scenario.FormatSeconds(3*time.Minute))
	p.at += 4 * time.Minute
	nodes := p.h.NodeNames()
	if p.one(2) {
		// The third hold-down time of a node is longer than any link stays up.
		p.event("evacuations-allowed", strconv.Itoa(3*len(nodes)))
		for _, node := range nodes {
			p.flap(node, p.at+30*time.Minute)
		}
		p.at += 30 * time.Minute
	} else {
		node := p.node()
		p.event("evacuations-allowed", "1")
		p.event(pick(p, "link-down", "guest-link-down", "storage-lost"), node, scenario.FormatSeconds(bound))
		p.at += bound
		p.eventAt(p.at-time.Second, "evacuated", node)
	}
	p.h.End = p.at
}
