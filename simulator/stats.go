package simulator

import (
	"fmt"
	"maps"
	"slices"

	"pveha/crm/usage"
	"pveha/internal/ha"
)

// meter measures the load of guests and nodes.
type meter struct {
	cfs *cfs
	hw  *hardware
}

// BasicServices returns the guests without load figures.
func (m meter) BasicServices() (map[ha.SID]usage.Service, error) {
	return m.cfs.guestStats(nil), nil
}

// StaticServices returns the guests with their configured CPUs and memory.
func (m meter) StaticServices() (map[ha.SID]usage.Service, error) {
	return m.cfs.guestStats(func(sid ha.SID, s *usage.Service) {
		f := m.cfs.staticStats[sid]
		switch {
		case f.cpu == nil:
			s.Missing = "maxcpu"
		case f.mem == nil:
			s.Missing = "maxmem"
		default:
			s.Stats = &usage.ServiceStats{MaxCPU: *f.cpu, MaxMem: uint64(*f.mem)}
		}
	}), nil
}

// DynamicServices returns the guests with their current load.
func (m meter) DynamicServices() (map[ha.SID]usage.Service, error) {
	services := m.cfs.guestStats(func(sid ha.SID, s *usage.Service) {
		limit, used := m.cfs.staticStats[sid], m.cfs.dynamicStats[sid]
		if limit.cpu == nil || limit.mem == nil || used.cpu == nil || used.mem == nil {
			return
		}
		s.Stats = &usage.ServiceStats{
			CPU: *used.cpu, MaxCPU: *limit.cpu,
			Mem: uint64(*used.mem), MaxMem: uint64(*limit.mem),
		}
	})
	for _, sid := range slices.Sorted(maps.Keys(services)) {
		s := services[sid].Stats
		if s == nil {
			return nil, fmt.Errorf("no usage figures for '%s'", sid)
		}
		if s.CPU > s.MaxCPU {
			m.hw.logf(ha.LevelWarning, logHardware, "overcommitted cpu on '%s'", sid)
		}
		if s.Mem > s.MaxMem {
			m.hw.logf(ha.LevelWarning, logHardware, "overcommitted mem on '%s'", sid)
		}
	}
	return services, nil
}

// guestStats returns the guests. fill sets the figures.
func (f *cfs) guestStats(fill func(ha.SID, *usage.Service)) map[ha.SID]usage.Service {
	all := make(map[ha.SID]usage.Service, len(f.guests))
	for sid, g := range f.guests {
		s := usage.Service{Node: g.Node, State: g.State, Running: g.State == ha.RequestStarted}
		if fill != nil {
			fill(sid, &s)
		}
		all[sid] = s
	}
	return all
}

// StaticNodes returns the size of the nodes, with zeros for unknown values.
func (m meter) StaticNodes() (map[string]usage.NodeStats, error) {
	all := map[string]usage.NodeStats{}
	for name, n := range m.hw.nodes {
		var s usage.NodeStats
		if n.maxCPU != nil {
			s.MaxCPU = *n.maxCPU
		}
		if n.maxMem != nil {
			s.MaxMem = uint64(*n.maxMem)
		}
		all[name] = s
	}
	return all, nil
}

// DynamicNodes returns the size of the nodes and the load of their running guests.
func (m meter) DynamicNodes() (map[string]usage.NodeStats, error) {
	services, err := m.DynamicServices()
	if err != nil {
		return nil, err
	}
	all := map[string]usage.NodeStats{}
	for name, n := range m.hw.nodes {
		s := usage.NodeStats{MaxCPU: defaultNodeCPU, MaxMem: defaultNodeMem}
		if n.maxCPU != nil {
			s.MaxCPU = *n.maxCPU
		}
		if n.maxMem != nil {
			s.MaxMem = uint64(*n.maxMem)
		}
		all[name] = s
	}
	for _, sid := range slices.Sorted(maps.Keys(services)) {
		at := services[sid].Node
		if n := m.hw.nodes[at]; n == nil || !n.running[sid] {
			continue
		}
		s := all[at]
		s.CPU += services[sid].Stats.CPU
		s.Mem += services[sid].Stats.Mem
		all[at] = s
		if s.CPU > s.MaxCPU {
			m.hw.logf(ha.LevelWarning, logHardware, "overcommitted cpu on '%s'", at)
		}
		if s.Mem > s.MaxMem {
			m.hw.logf(ha.LevelWarning, logHardware, "overcommitted mem on '%s'", at)
		}
	}
	return all, nil
}
