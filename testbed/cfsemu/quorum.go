package cfsemu

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Quorum has the settings of votequorum(5). corosync.conf shows them.
type Quorum struct {
	// Votes are those of the nodes that have more than one.
	Votes map[string]int
	// QDevice adds a vote that goes to one of two halves, as "pvecm qdevice setup" does for an
	// even number of nodes (the algorithm ffsplit).
	QDevice bool
	// TwoNode gives each of two nodes quorum by itself.
	TwoNode bool
	// WaitForAll keeps quorum from a corosync that has not yet been in a ring of all nodes.
	WaitForAll bool
}

func (q Quorum) check(nodes []string) error {
	for name, votes := range q.Votes {
		if !slices.Contains(nodes, name) || votes < 1 {
			return fmt.Errorf("cfsemu: %q cannot have %d votes: name a node, and give it at least one", name, votes)
		}
	}
	if q.TwoNode && (len(nodes) != 2 || q.QDevice) {
		return errors.New("cfsemu: two_node needs two nodes and no QDevice")
	}
	return nil
}

func (n *corosync) votes() int { return cmp.Or(n.net.cfg.Quorum.Votes[n.name], 1) }

func votesOf(nodes []*corosync) (votes int) {
	for _, n := range nodes {
		votes += n.votes()
	}
	return votes
}

func (net *network) allVotes() int { return votesOf(net.listed) + digit(net.cfg.Quorum.QDevice) }

// CutQDevice sets whether a node is cut off from the server of the QDevice. It counts from the
// next change of the network on. Partition, Mute and Heal set it too.
func (c *Cluster) CutQDevice(name string, cut bool) error {
	return c.relink([]string{name}, func(nodes []*Node) { nodes[0].corosync.noQDevice = cut })
}

// SetExpectedVotes is "pvecm expected" on a node. It applies to the ring of that node, and corosync.conf
// does not show it.
func (c *Cluster) SetExpectedVotes(name string, votes int) error {
	return c.relink([]string{name}, func(nodes []*Node) {
		for _, n := range nodes[0].corosync.ring {
			n.expected = votes
		}
		c.net.topologyChanged(0)
	})
}

// expectedVotes returns the highest number that a node of the ring expects, and at least the votes that
// are present (calculate_quorum in exec/votequorum.c).
func (net *network) expectedVotes(ring []*corosync) int {
	highest := votesOf(ring)
	for _, n := range ring {
		highest = max(highest, cmp.Or(n.expected, net.allVotes()))
	}
	return highest
}

// qdeviceRing returns the ring that gets the vote of the QDevice: the largest with at least half
// of the nodes. Of two halves it is one that has quorum, then that with the lowest ID.
func (net *network) qdeviceRing() []*corosync {
	var best []*corosync
	rank := func(ring []*corosync) int {
		return 2*len(ring) + digit(slices.ContainsFunc(ring, func(m *corosync) bool { return m.voted }))
	}
	for _, n := range net.nodes {
		if net.cfg.Quorum.QDevice && !n.noQDevice && 2*len(n.ring) >= len(net.nodes) && rank(n.ring) > rank(best) {
			best = n.ring
		}
	}
	return best
}

// countVotes decides which rings have quorum.
func (net *network) countVotes() {
	qdeviceRing := net.qdeviceRing()
	for _, n := range net.nodes {
		n.waitsForAll = n.waitsForAll && len(n.ring) < len(net.nodes)
		votes := votesOf(n.ring) + digit(slices.Contains(qdeviceRing, n))
		expected := net.expectedVotes(n.ring)
		if n.expected > 0 {
			n.expected = expected // it does not decrease again by itself
		}
		n.voted = len(n.ring) > 0 && !n.waitsForAll && (2*votes > expected || net.cfg.Quorum.TwoNode)
		n.pmxcfs.quorate = n.voted && !n.pmxcfs.detached
		if !n.pmxcfs.quorate {
			n.pmxcfs.refuseWaiting()
		}
	}
}
