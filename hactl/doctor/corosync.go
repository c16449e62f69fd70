package doctor

import (
	"slices"
	"strconv"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// The checks of quorum, votes and links.

func quorum(x *checkRun) {
	switch {
	case x.hangsLocally():
	case x.QuorumErr != nil:
		x.addFinding("cannot ask for quorum: %v", x.QuorumErr).onNodes(x.Node)
	case !x.Quorate:
		fate := platform.Text("is reset if HA {guests} run or have run on it")
		if x.fencing.Isolation.Stop {
			fate = platform.Text("stops its HA {guests}")
		}
		x.addFinding("this node has no quorum: it can change nothing, %s, and its view of the others is out of date", fate).onNodes(x.Node)
	}
}

func twoQuorums(x *checkRun) {
	if setting, line := x.fencing.Corosync.Split(); setting != "" && len(x.Resources.ByID) > 0 {
		x.addFindingAt(store.CorosyncFile, line, "with '%s', two parts of the cluster can have quorum, and no watchdog resets either. {Guests} are recovered"+
			" only after a fence device or {'ha-manager fence confirm'}; a master of the Perl stack runs them twice. Use a QDevice instead", setting)
	}
}

// unlisted returns the members that corosync.conf does not have, if there is such a file.
func (f *Facts) unlisted() []string {
	if f.Contents[store.CorosyncFile] == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(f.Nodes), f.fencing.Corosync.Lists)
}

func damagedCorosync(x *checkRun) {
	if nodes := x.unlisted(); len(nodes) > 0 {
		x.addFindingAt(store.CorosyncFile, 0, "it is damaged, or its nodelist lacks %s: votes, links and timeouts are not known", snapshot.SomeOf(nodes)).onNodes(nodes...)
	}
}

// countable reports whether the votes are known, and only a majority of them has quorum.
func (f *Facts) countable() bool {
	setting, _ := f.fencing.Corosync.Split()
	return setting == "" && f.read(store.CorosyncFile, snapshot.MemberList) && len(f.unlisted()) == 0
}

func minority(x *checkRun) {
	if risk := x.fencing.SplitBrainRisk(x.without("")); x.countable() && risk != "" {
		x.addFinding("this node has quorum although %s, as after 'pvecm expected': they may have quorum too, so their {guests} are"+
			" recovered only after the administrator has confirmed the fencing", risk)
	}
}

// votes returns the votes that are left after the loss of a node, and those needed for quorum.
func (f *Facts) votes(lost string) (votes, needed int) {
	members, c := f.without(lost), f.fencing.Corosync
	votes, needed = c.EffectiveQuorum(func(node string) bool { return members[node].Online }, f.Nodes)
	if f.local.qdeviceSilent {
		own := 0
		for node, m := range members {
			if m.Online {
				own += c.Votes(node)
			}
		}
		votes = min(votes, own)
	}
	return votes, needed
}

// QuorumDependsOn returns the online nodes without whose votes there would be no quorum.
func QuorumDependsOn(s *snapshot.Snapshot, isQDeviceSilent bool) []string {
	f := &Facts{Snapshot: s, Nodes: sorted(s.Online), local: localFacts{qdeviceSilent: isQDeviceSilent}}
	f.fencing.Corosync = s.Corosync
	return f.neededForQuorum()
}

// neededForQuorum returns the nodes whose loss would end the quorum.
func (f *Facts) neededForQuorum() (nodes []string) {
	for _, node := range f.Nodes {
		if votes, needed := f.votes(node); f.online(node) && votes < needed {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func quorumMargin(x *checkRun) {
	if outage := x.Manager.Cluster(); outage != nil && outage.Phase == ha.ClusterOff { // the nodes are meant to be switched off
		return
	}
	hostedQDevice(x)
	nodes := x.neededForQuorum()
	switch votes, needed := x.votes(""); {
	case !x.countable() || nodes == nil || votes < needed:
	case len(x.Nodes) == 1:
		x.addFinding("this is the only node, so no {guest} can be recovered").onNodes(nodes...).withAdvice(platform.Text("HA needs three nodes, or two and a {QDevice}"))
	default:
		which := "one of " + snapshot.SomeOf(nodes)
		if len(nodes) == 1 {
			which = nodes[0]
		}
		x.addFinding("the cluster has %d votes and needs %d: if %s fails, nothing is recovered, and the other nodes with HA {guests} are reset",
			votes, needed, which).onNodes(nodes...)
	}
}

// nodeVotes returns the votes of all nodes and witnesses.
func (f *Facts) nodeVotes() (votes int) {
	votes, _ = f.fencing.Corosync.Witnesses()
	for _, node := range f.Nodes {
		votes += f.fencing.Corosync.Votes(node)
	}
	return votes
}

func qdeviceSilent(x *checkRun) {
	if x.local.qdeviceSilent {
		x.addFinding("the QDevice gives this node or another member no vote").onNodes(x.Node)
	}
}

func qdeviceOdd(x *checkRun) {
	if votes := x.nodeVotes(); x.fencing.Corosync.QDevice && x.countable() && votes%2 == 1 {
		x.addFindingAt(store.CorosyncFile, 0, "the nodes have an odd number of votes, %d, and a QDevice as well: while it is away, fewer nodes may fail than without it", votes)
	}
}

func evenVotes(x *checkRun) {
	c := x.fencing.Corosync
	if votes := x.nodeVotes(); !c.QDevice && !c.BreaksTies() && !c.Outside() && x.countable() && votes%2 == 0 && len(x.Nodes) > 2 {
		x.addFinding("the nodes have %d votes: if the network splits them into equal halves, neither has quorum", votes)
	}
}

func oneLink(x *checkRun) {
	if nodes := x.fencing.Corosync.SingleLinked(); nodes != nil && len(x.Nodes) > 1 && !x.fencing.Corosync.Agreed() {
		x.addFindingAt(store.CorosyncFile, 0, "{corosync} has only one link to %s: if that network fails for %s, those with HA {guests} are reset",
			snapshot.SomeOf(nodes), x.survivedOutage(nodes)).onNodes(nodes...)
	}
}

// linksDown leaves out nodes that are offline.
func linksDown(x *checkRun) {
	nodes := map[string][]string{}
	for _, l := range x.local.downLinks {
		node := x.fencing.Corosync.NodeName(l.node)
		if !slices.Contains(x.Nodes, node) {
			nodes[l.number] = append(nodes[l.number], "node "+strconv.Itoa(l.node))
		} else if x.online(node) {
			nodes[l.number] = append(nodes[l.number], node)
		}
	}
	for _, number := range sorted(nodes) {
		x.addFinding("link %s of {corosync} is down from this node to %s", number, snapshot.SomeOf(nodes[number])).onNodes(x.Node)
	}
}
