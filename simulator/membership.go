package simulator

import (
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/release"
)

// membership is what a node knows of the others.
type membership struct {
	hw   *hardware
	node *node
}

// Quorate reports whether the node is connected to enough others.
func (m membership) Quorate() bool {
	online, quorate := m.hw.online()
	return quorate && online[m.node.name]
}

// Refresh fails if the scenario says so.
func (m membership) Refresh() bool { return m.node.cfsUpdate }

// Members returns the nodes, and whether they are online.
func (m membership) Members() (map[string]nodestate.Member, error) {
	online, _ := m.hw.online()
	members := make(map[string]nodestate.Member, len(m.hw.names))
	for _, name := range m.hw.names {
		members[name] = nodestate.Member{Online: online[name] || m.hw.nodes[name].memberUntil != 0}
	}
	return members, nil
}

// NodeRelease returns the version of a node's pve-manager from the scenario. All nodes
// run pve-ha-go daemons.
func (m membership) NodeRelease(name string) (release.Node, error) {
	packages := release.Node{Manager: defaultVersion, Daemons: release.Equal}
	if n := m.hw.nodes[name]; n != nil && n.version != "" {
		packages.Manager = n.version
	}
	return packages, nil
}

// MembersVersion counts how often a node has joined or left.
func (m membership) MembersVersion() (fence.MembersVersion, error) {
	return fence.MembersVersion{Changes: m.hw.changes}, nil
}

// Online returns the nodes, and whether they are online.
func (m membership) Online() (map[string]bool, error) {
	members, err := m.Members()
	online := map[string]bool{}
	for node, member := range members {
		online[node] = member.Online
	}
	return online, err
}
