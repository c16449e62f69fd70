package measure

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
)

// Moment is the state of all machines at one time, in the order of their IDs.
type Moment []Machine

// Machine is the state of a simulated machine, whatever the daemons say about it.
type Machine struct {
	Name string
	// Boot counts its boots, and is 0 while it is off.
	Boot int
	// Crashes counts how often it has gone off without completing a shutdown.
	Crashes int
	// Disconnected means that it is on, and has no network.
	Disconnected bool
	// GoingDown means that it has begun to shut down or to reboot.
	GoingDown bool
	// Maintenance means that the administrator has enabled its maintenance mode.
	Maintenance bool
	// Disarmed means that the last manager status that its LRM has read disarms HA.
	Disarmed bool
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

func momentOf(c *cluster.Cluster) Moment {
	moment := make(Moment, len(c.Nodes))
	for i, n := range c.Nodes {
		moment[i] = machineOf(n)
	}
	return moment
}

func machineOf(n *cluster.Node) Machine {
	if !n.Power {
		return Machine{Name: n.Name, Crashes: n.Crashes}
	}
	status := lastStatus(n)
	return Machine{
		Name:         n.Name,
		Boot:         n.Boots,
		Crashes:      n.Crashes,
		Disconnected: n.StaysCutOff,
		GoingDown:    n.Units.Shutdown != "",
		Maintenance:  status.NodeRequest[n.Name].Maintenance,
		Disarmed:     status.Disarm != nil,
		Master:       n.CRM != nil && n.CRM.State != nil && n.CRM.State() == string(ha.CRMMaster),
		Migrating:    slices.Concat(slices.Sorted(maps.Keys(n.Tasks)), slices.Sorted(maps.Keys(n.IdleQEMUs))),
		Member:       n.Emu.Member(),
		Alone:        n.Emu.Member() && len(n.Emu.Online()) == 1,
		Protected:    n.Mux != nil && n.Mux.Armed(cluster.NameLRM),
		Guests:       slices.Sorted(maps.Keys(n.Guests)),
	}
}

// lastStatus returns the manager status that the LRM of a node has read last, or an empty one.
func lastStatus(n *cluster.Node) *ha.ManagerStatus {
	if n.LRM == nil || n.LRM.LastStatus == nil {
		return &ha.ManagerStatus{}
	}
	return n.LRM.LastStatus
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
