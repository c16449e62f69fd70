package fence

import (
	"fmt"
	"iter"

	"pveha/crm/nodestate"
	"pveha/internal/platform"
)

// Self-fencing works because a node without quorum stops updating its watchdog. If the lost nodes
// may have a quorum of their own, neither an expired lock nor a self-fencing timeout shows that
// they were reset.

// Members are the nodes of a cluster as a node with quorum sees them.
type Members map[string]nodestate.Member

// Without returns the members after the loss of one node.
func Without(nodes iter.Seq[string], lost string) Members {
	members := Members{}
	for node := range nodes {
		members[node] = nodestate.Member{Online: node != lost}
	}
	return members
}

// headStart decides a fence race between two halves that both have quorum: the half without the
// first node waits this many seconds longer.
const headStart = 30

// votes returns those of the online and the offline nodes. The QDevice is on the side that has
// quorum.
func (c Config) votes(members Members) (online, offline int) {
	witnesses, online := c.Corosync.Witnesses()
	online, offline = online+c.Corosync.QDeviceVotes(), witnesses-online
	for node, m := range members {
		if m.Online {
			online += c.Corosync.Votes(node)
		} else {
			offline += c.Corosync.Votes(node)
		}
	}
	return online, offline
}

// Majority reports whether the online nodes have more than half of the votes.
func (c Config) Majority(members Members) bool {
	online, offline := c.votes(members)
	return online > offline
}

// SplitBrainRisk returns why offline nodes may have quorum too, or "". It is so if corosync.conf allows
// it, and if the administrator has lowered the expected votes to give a minority its quorum.
func (c Config) SplitBrainRisk(members Members) string {
	if c.Corosync.Agreed() {
		return ""
	}
	if setting, _ := c.Corosync.Split(); setting != "" {
		return platform.Sprintf("with '%s' in {corosync.conf}, two parts of the cluster can have quorum", setting)
	}
	online, offline := c.votes(members)
	unbrokenTie := offline == online && offline > 0 && !c.Corosync.BreaksTies()
	if offline > online || unbrokenTie {
		return fmt.Sprintf("the offline nodes have %d of %d votes, which is not a minority", offline, online+offline)
	}
	return ""
}

// QuorumInhibit returns why the votes forbid to switch off the offline nodes, or "". Where both sides
// have quorum, one must win the race, and the loser must not have quorum when it has booted.
func (c Config) QuorumInhibit(members Members) string {
	online, offline := c.votes(members)
	switch setting, _ := c.Corosync.Split(); {
	case setting == "":
		return c.SplitBrainRisk(members)
	case !c.Corosync.WaitForAll():
		return platform.Sprintf("with '%s' and without wait_for_all in {corosync.conf}, a node has quorum on its own when it has booted", setting)
	case offline > online:
		return fmt.Sprintf("the offline nodes have %d of %d votes, which is a majority", offline, online+offline)
	}
	return ""
}

// runsSecond reports whether the offline nodes have the head start.
func (c Config) runsSecond(members Members) bool {
	online, offline := c.votes(members)
	setting, _ := c.Corosync.Split()
	return setting != "" && online == offline && !members[c.Corosync.FirstNode()].Online
}
