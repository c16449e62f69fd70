package gather

import (
	"pveha/crm/decide"
	"pveha/crm/feasible"
	"pveha/crm/placement"
	"pveha/internal/ha"
)

// Memory is the [placement.Memory] of a round.
type Memory struct {
	Inputs  *decide.Inputs
	Advisor feasible.Advisor
}

// FreeMemory implements [placement.Memory].
func (m Memory) FreeMemory() map[string]int64 {
	free := map[string]int64{}
	for node := range m.Inputs.Status.NodeStatus {
		if bytes, known := m.Advisor.FreeMemory(node); known {
			free[node] = bytes
		}
	}
	if len(free) == 0 {
		return nil
	}
	expect := func(sid ha.SID, node string, arrived bool) {
		_, known := free[node]
		if known && (!arrived || !m.Advisor.InNodeReport(sid, node)) {
			free[node] -= m.MemoryNeed(sid)
		}
	}
	services := m.Inputs.Status.ServiceStatus
	for sid, s := range services {
		if s.State == ha.Started || s.State.Moves() {
			expect(sid, placement.Destination(s), s.State == ha.Started && s.Running)
		}
	}
	for sid, guest := range m.Inputs.Load.Guests {
		if services[sid] == nil && guest.Running {
			expect(sid, guest.Node, true)
		}
	}
	return free
}

// MemoryNeed implements [placement.Memory].
func (m Memory) MemoryNeed(sid ha.SID) int64 {
	home := m.Inputs.Load.Guests[sid].Node
	if config, configured := m.Inputs.Services[sid]; configured {
		home = config.Node
	}
	return m.Advisor.MemoryNeed(sid, home)
}

// FreeMemory implements [decide.Reader].
func (g *Guests) FreeMemory() map[string]int64 {
	return Memory{Inputs: g.in, Advisor: g.advise()}.FreeMemory()
}

// MemoryNeed implements [decide.Reader].
func (g *Guests) MemoryNeed(sid ha.SID) int64 {
	g.progress()
	return Memory{Inputs: g.in, Advisor: g.advise()}.MemoryNeed(sid)
}
