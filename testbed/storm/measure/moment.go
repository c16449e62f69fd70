package measure

import "pveha/testbed/storm/cluster"

// Moment is the state of all machines at one time, in the order of their IDs.
type Moment []Machine

// Machine is the state of a simulated machine, whatever the daemons say about it.
type Machine struct {
	Name string
	// Crashes counts how often it has gone off without completing a shutdown.
	Crashes int
	// Disconnected means that it is on, and has no network.
	Disconnected bool
	// Member means that its pmxcfs has quorum.
	Member bool
}

func momentOf(c *cluster.Cluster) Moment {
	moment := make(Moment, len(c.Nodes))
	for i, n := range c.Nodes {
		moment[i] = Machine{Name: n.Name, Crashes: n.Crashes, Disconnected: n.Power && n.StaysCutOff, Member: n.Power && n.Emu.Member()}
	}
	return moment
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
