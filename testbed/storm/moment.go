package storm

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// Moment is the state of all machines at one time, in the order of their IDs.
type Moment []Machine

// Machine is the state of a simulated machine, whatever the daemons say about it.
type Machine struct {
	Name string
	// Boot counts its boots, and is 0 while it is off.
	Boot int
	// Member means that its pmxcfs has quorum.
	Member bool
	// Alone means that it is a member, and sees no other.
	Alone bool
	// Protected means that the watchdog of its LRM is open.
	Protected bool
	Master    bool
	Guests    []ha.SID // that run on it
	Migrating []ha.SID // the guests that are being migrated from or to it
}

func momentOf(c *Cluster) Moment {
	moment := make(Moment, len(c.nodes))
	for i, n := range c.nodes {
		moment[i] = machineOf(n)
	}
	return moment
}

func machineOf(n *node) Machine {
	if !n.power {
		return Machine{Name: n.name}
	}
	return Machine{
		Name:      n.name,
		Boot:      n.boots,
		Master:    n.crm != nil && n.crm.state != nil && n.crm.state() == string(ha.CRMMaster),
		Migrating: slices.Concat(slices.Sorted(maps.Keys(n.tasks)), slices.Sorted(maps.Keys(n.husks))),
		Member:    n.emu.Member(),
		Alone:     n.emu.Member() && len(n.emu.Online()) == 1,
		Protected: n.mux != nil && n.mux.armed(nameLRM),
		Guests:    slices.Sorted(maps.Keys(n.guests)),
	}
}

// Machine returns the state of a node.
func (m Moment) Machine(name string) Machine {
	for _, machine := range m {
		if machine.Name == name {
			return machine
		}
	}
	return Machine{}
}

// Host returns the machine on which a guest runs, or the zero value.
func (m Moment) Host(sid ha.SID) Machine {
	for _, machine := range m {
		if slices.Contains(machine.Guests, sid) {
			return machine
		}
	}
	return Machine{}
}

// Members returns the names of the nodes that have quorum.
func (m Moment) Members() (names []string) {
	for _, machine := range m {
		if machine.Member {
			names = append(names, machine.Name)
		}
	}
	return names
}

// At returns the moment with an index of the timeline. The first and the last also stand for the times beyond them.
func (m *Measurement) At(second int) Moment {
	if len(m.Timeline) == 0 {
		return nil
	}
	return m.Timeline[min(max(second, 0), len(m.Timeline)-1)]
}
