package faults

import (
	"slices"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
)

// byHand lets the administrator act on a guest that HA leaves alone, on the node that has it. qm and pct
// pass any other guest on to ha-manager (vm_is_ha_managed), and need quorum.
func (in *Injector) byHand(sid ha.SID, do func(p *cluster.Process)) {
	if in.Quorate() == nil || in.HeldByAdmin[sid] {
		return
	}
	for _, name := range in.FilesOn(sid) {
		n := in.ByName[name]
		status := n.StatusView()
		if !n.Power || n.Mux == nil || n.Units.Shutdown != "" || !n.Emu.Quorate() || status == nil {
			return
		}
		ignored := status.Disarm != nil && status.Disarm.Mode == ha.DisarmIgnore
		busy := slices.ContainsFunc(n.Processes, func(p *cluster.Process) bool { return p.Guest == sid })
		if status.ServiceStatus[sid] != nil && !ignored || busy {
			return
		}
		in.HeldByAdmin[sid] = true
		p := n.Start(cluster.NameAdmin, do)
		p.Guest = sid
		p.Closers = append(p.Closers, func() { delete(in.HeldByAdmin, sid) })
	}
}

// startByHand starts a guest without the HA stack.
func (in *Injector) startByHand(sid ha.SID) {
	in.byHand(sid, func(p *cluster.Process) {
		name, _ := guest.ConfigName(sid, p.Host.Name)
		if text, err := p.Host.Emu.IPC().Config(name); err == nil && cluster.LockIn(text) == "" {
			p.BeginTask(p.Host, cluster.TaskStart, sid).End(!p.Host.HasProcess(sid))
			p.Host.RunGuest(sid)
		}
	})
}

// moveByHand migrates a guest without the HA stack.
func (in *Injector) moveByHand(sid ha.SID, to *cluster.Node) {
	in.byHand(sid, func(p *cluster.Process) {
		if p.Host == to {
			return
		}
		in.MayFail[sid] = false                                          // an LRM of the Perl stack gives up on a guest that leaves while it is added
		_, _ = cluster.Agent{Process: p}.Migrate(sid, to.Name, true, "") // it has logged an error
	})
}
