package cluster

import (
	"errors"

	"pveha/crm/fence"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/scenario"
)

// recordWiring stores the evidence that the scenario has for its fence devices.
func (c *Cluster) recordWiring() error {
	wiring := &c.Fencing.Wiring
	since := c.Nodes[0].Clocks.Wall().Unix()
	for _, n := range c.Nodes {
		for _, level := range c.Fencing.Levels(n.Name) {
			switch c.Scenario.Wiring {
			case scenario.Trusted:
				wiring.Trust(n.Name, level, ha.Epoch(since), "root@"+n.Name)
			case scenario.Drilled:
				wiring.Prove(n.Name, level, ha.Epoch(since), 0)
			case scenario.Unproven:
			}
		}
	}
	if len(wiring.Proofs)+len(wiring.Trusted) == 0 {
		return nil
	}
	text, err := (&fencestate.State{Wiring: *wiring}).Encode()
	return errors.Join(err, c.Nodes[0].Emu.Write(store.FenceStateFile, text))
}

// outsider is a server outside the cluster whose BMC has the same login. TestRealUnprovenAddress has the same with ipmi_sim.
type outsider struct{ off bool }

// LeadOutside makes the address of the node's BMC lead to an [outsider].
func (d *devices) LeadOutside() { d.outsider = &outsider{} }

// Rewire corrects the address of the node's BMC.
func (d *devices) Rewire() {
	d.WrongBMC = nil
	d.outsider = nil
}

// IsMiswired reports whether the address of the node's BMC leads elsewhere.
func (d *devices) IsMiswired() bool { return d.WrongBMC != nil || d.outsider != nil }

func (d *devices) useOutsider(action fence.AgentAction) fence.Answer {
	if action == fence.Status {
		return fence.Answer{Off: d.outsider.off}
	}
	d.n.logf(BMC, "switches a machine outside the cluster %s", action)
	d.outsider.off = action == fence.Off
	return fence.Answer{}
}
