package storm

import (
	"slices"

	"pveha/internal/guest"
	"pveha/internal/ha"
)

// byHand lets the administrator act on a guest that HA leaves alone, on the node that has it. qm and pct
// pass any other guest on to ha-manager (vm_is_ha_managed), and need quorum.
func (c *injector) byHand(sid ha.SID, do func(p *process)) {
	if c.quorate() == nil || c.inHand[sid] {
		return
	}
	for _, name := range c.filesOn(sid) {
		n := c.byName[name]
		status := n.view()
		if !n.power || n.mux == nil || n.units.shutdown != "" || !n.emu.Quorate() || status == nil {
			return
		}
		ignored := status.Disarm != nil && status.Disarm.Mode == ha.DisarmIgnore
		busy := slices.ContainsFunc(n.processes, func(p *process) bool { return p.guest == sid })
		if status.ServiceStatus[sid] != nil && !ignored || busy {
			return
		}
		c.inHand[sid] = true
		p := n.start(namePerson, do)
		p.guest = sid
		p.closers = append(p.closers, func() { delete(c.inHand, sid) })
	}
}

// startByHand starts a guest without the HA stack.
func (c *injector) startByHand(sid ha.SID) {
	c.byHand(sid, func(p *process) {
		name, _ := guest.ConfigName(sid, p.node.name)
		if text, err := p.node.emu.IPC().Config(name); err == nil && lockIn(text) == "" {
			p.node.run(sid)
		}
	})
}

// moveByHand migrates a guest without the HA stack.
func (c *injector) moveByHand(sid ha.SID, to *node) {
	c.byHand(sid, func(p *process) {
		if p.node == to {
			return
		}
		c.mayFail[sid] = false                          // an LRM of the Perl stack gives up on a guest that leaves while it is added
		_, _ = agent{p}.Migrate(sid, to.name, true, "") // it has logged an error
	})
}
