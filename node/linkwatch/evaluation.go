package linkwatch

import (
	"slices"
)

// maxBridges limits the number of bridges that are reported, so that the node's status stays small.
const maxBridges = 512

// Need is what a service requires of the node's network.
type Need struct {
	Interfaces []string // all of them must have a link
	Fault      string   // a fault that the caller has found; those of the interfaces take precedence
}

// observation is the state of a bridge or of a [Need]. The zero value means unknown.
type observation struct {
	known bool
	fault string
}

func faulty(fault string) observation { return observation{known: true, fault: fault} }

// evaluation judges the interfaces in one snapshot.
type evaluation struct {
	topology
	// hadUplink has the interfaces that had an uplink in an earlier evaluation. Unless the network configuration names
	// its ports, nothing else distinguishes a bridge whose card was unplugged from an internal one. remembered is the
	// value for the next evaluation.
	hadUplink, remembered map[string]pastUplink
}

// pastUplink is what is remembered of an interface that has had an uplink.
type pastUplink struct {
	Declared bool `json:"declared,omitempty"` // the network configuration has named ports for it
}

func (e evaluation) ofInterface(name string) observation {
	l, exists := e.byName[name]
	found := e.follow(l, nil)
	past, hadUplink := e.hadUplink[name]
	declared := len(e.declared[name]) > 0
	if past.Declared && !declared && found.reach == noUplink { // the administrator has removed its ports
		hadUplink = false
	}
	if hadUplink || found.reach == working || found.reach == broken {
		e.remembered[name] = pastUplink{Declared: declared || past.Declared}
	}
	switch {
	case !exists:
		return faulty(name + " does not exist")
	case l.disabled:
		return faulty(l.carrier().fault)
	case found.reach == noUplink && hadUplink:
		return faulty(name + " has lost its uplink port")
	case found.reach == noUplink, found.reach == unknown:
		return observation{}
	}
	return observation{known: true, fault: found.fault}
}

func (e evaluation) ofNeed(need Need) observation {
	all := observation{known: true}
	for _, name := range need.Interfaces {
		if one := e.ofInterface(name); all.fault == "" && (one.fault != "" || !one.known) {
			all = one
		}
	}
	if all.fault == "" && need.Fault != "" {
		return faulty(need.Fault)
	}
	return all
}

// deletedBridges returns the bridges that are gone and may have left guests behind.
func (e evaluation) deletedBridges() (names []string) {
	for name := range e.hadUplink {
		if _, exists := e.byName[name]; !exists && e.detachedGuests {
			names = append(names, name)
		}
	}
	return names
}

// bridgeNeeds returns an entry for each bridge, including the deleted ones.
func (e evaluation) bridgeNeeds() map[string]Need {
	names := append(e.bridges(), e.deletedBridges()...)
	slices.Sort(names)
	needs := map[string]Need{}
	for _, name := range names[:min(len(names), maxBridges)] {
		needs[name] = Need{Interfaces: []string{name}}
	}
	return needs
}
