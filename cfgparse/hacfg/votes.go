package hacfg

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The votes in corosync.conf, as votequorum(5) counts them.

// Votes returns the votes of a node.
func (c Corosync) Votes(node string) int {
	if i := slices.IndexFunc(c.nodes, func(n corosyncNode) bool { return n.name == node }); i >= 0 {
		return c.nodes[i].votes
	}
	return 1
}

// QDeviceVotes returns the votes that the QDevice gives to one part of the cluster.
func (c Corosync) QDeviceVotes() int {
	switch {
	case !c.QDevice:
		return 0
	case c.setting(lastManStanding, 0) != 0:
		return c.setting("quorum.device.votes", max(len(c.nodes)-1, 1))
	}
	return c.setting("quorum.device.votes", 1)
}

// Quorum returns the votes that the online nodes have together, and how many they need. It takes for
// granted that a QDevice answers, and that the other nodes are off. nodes are all nodes of the cluster.
func (c Corosync) Quorum(online func(node string) bool, nodes []string) (votes, needed int) {
	all, votes := c.Witnesses()
	all, count := all+c.QDeviceVotes(), 0
	for _, node := range nodes {
		all += c.Votes(node)
		if online(node) {
			votes += c.Votes(node)
			count++
		}
	}
	if count > 0 && (2*count >= len(nodes) || c.setting(lastManStanding, 0) != 0) { // ffsplit wants half of the nodes
		votes += c.QDeviceVotes()
	}
	// Corosync raises expected votes that are too low once it has seen more.
	expected := max(all, c.setting("quorum.expected_votes", 0))
	switch {
	case c.Outside():
		return votes, 1
	case c.setting("quorum.two_node", 0) != 0 && len(nodes) <= 2 && !c.QDevice:
		return votes, 1
	case c.BreaksTies() && !c.QDevice && expected%2 == 0 && online(c.tieWinner()):
		return votes, expected / 2
	}
	return votes, expected/2 + 1
}

// tieWinner returns the node whose half keeps its quorum. Of a list only the first counts here.
func (c Corosync) tieWinner() string {
	if len(c.nodes) == 0 {
		return ""
	}
	if c.tieBreaker == "" || c.tieBreaker == "lowest" {
		return c.FirstNode()
	}
	first, _, _ := strings.Cut(c.tieBreaker, " ")
	winner := slices.MaxFunc(c.nodes, func(a, b corosyncNode) int { return cmp.Compare(a.id, b.id) })
	if i := slices.IndexFunc(c.nodes, func(n corosyncNode) bool { return strconv.Itoa(n.id) == first }); i >= 0 {
		winner = c.nodes[i]
	}
	return winner.name
}

// Split returns the setting that lets two parts of the cluster have quorum at the same time,
// and its line. It is "" for a sound cluster.
func (c Corosync) Split() (setting string, line int) {
	if s := c.settings["quorum.two_node"]; s.value != 0 {
		return fmt.Sprintf("two_node: %d", s.value), s.line
	}
	all := c.QDeviceVotes()
	for _, n := range c.nodes {
		all += n.votes
	}
	if s := c.settings["quorum.expected_votes"]; s.value != 0 && 2*(s.value/2+1) <= all {
		return fmt.Sprintf("expected_votes: %d", s.value), s.line
	}
	return "", 0
}

// WaitForAll reports whether a node that boots has no quorum until it has seen all others.
func (c Corosync) WaitForAll() bool {
	return c.setting("quorum.wait_for_all", c.setting("quorum.two_node", 0)) != 0
}

// BreaksTies reports whether exactly one of two equal halves keeps its quorum.
func (c Corosync) BreaksTies() bool { return c.setting("quorum.auto_tie_breaker", 0) != 0 }

// FirstNode returns the node with the lowest ID, or "".
func (c Corosync) FirstNode() string {
	if len(c.nodes) == 0 {
		return ""
	}
	return slices.MinFunc(c.nodes, func(a, b corosyncNode) int { return cmp.Compare(a.id, b.id) }).name
}

// A store that is not built on corosync describes itself in the same syntax, with a block "store".

// Agreed reports whether the store itself records who is online. Then an offline node has no quorum,
// however many are offline, and a node with quorum has all files.
func (c Corosync) Agreed() bool { return c.setting("store.agreed", 0) != 0 }

// Outside reports whether the store runs on other machines, so that one node is enough for quorum.
func (c Corosync) Outside() bool { return c.setting("store.outside", 0) != 0 }

// Witnesses returns how many machines have a vote without being nodes, and how many of them are online.
func (c Corosync) Witnesses() (all, online int) {
	return c.setting("store.witnesses", 0), c.setting("store.witnesses_online", 0)
}
