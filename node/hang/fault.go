package hang

import (
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// Condition is what is wrong with the pmxcfs of a node.
type Condition string

// The conditions.
const (
	Hung       Condition = "hung"       // it does not answer on its own node
	Suspected  Condition = "suspected"  // the node cannot report a hang, but has fallen silent as it would in one
	Detached   Condition = "detached"   // it answers, but no longer receives changes
	Blocked    Condition = "blocked"    // it answers, but its writes wait for other nodes
	Memberless Condition = "memberless" // it answers, but lists every node as offline
)

// Endangers reports whether the next change of the membership would block the other nodes.
func (c Condition) Endangers() bool { return c == Hung || c == Suspected }

// Fault is a node whose pmxcfs does not work. Scripts read its JSON form.
type Fault struct {
	Node      string    `json:"node" doc:"The node."`
	Condition Condition `json:"condition" doc:"hung, suspected (of hanging), detached (it receives no changes), blocked (its writes wait) or memberless (it lists every node as offline)."`
	Text      string    `json:"text" doc:"What is wrong and what follows from it, in words."`
	Remedy    string    `json:"remedy" doc:"What the administrator can do."`
}

// MemberlessFault returns the fault of a node whose list of members is incomplete; see [store.Members.IsIncomplete].
func MemberlessFault(node string) Fault {
	return Describe(map[string]Condition{node: Memberless}, store.Members{}, hacfg.Corosync{})[0]
}

// Headline names the node and its condition.
func (f Fault) Headline() string {
	predicates := map[Condition]string{
		Hung: "hangs", Suspected: "seems to hang", Detached: "no longer receives changes", Blocked: "does not complete writes",
		Memberless: "lists every node as offline, even its own",
	}
	return platform.Sprintf("{pmxcfs} on node '%s' %s", f.Node, predicates[f.Condition])
}

const danger = "While it is a member, any node that joins or leaves blocks all writes to {/etc/pve|etcd}, and the watchdogs then reset the healthy nodes"

// Describe returns the faults of nodes, sorted. members is empty if the local pmxcfs hangs.
func Describe(conditions map[string]Condition, members store.Members, corosync hacfg.Corosync) (faults []Fault) {
	for _, node := range slices.Sorted(maps.Keys(conditions)) {
		f := Fault{Node: node, Condition: conditions[node]}
		switch f.Condition {
		case Hung:
			f.Text = f.Headline() + ". " + platform.Text(danger)
			f.Remedy = removal(node, conditions, members, corosync)
		case Suspected:
			f.Text = f.Headline() + ": its LRM and its pvestatd fell silent together, without a regular stop. " + platform.Text(danger)
			f.Remedy = platform.Text("If {'ls /etc/pve'|etcd} answers on that node, only restart those two services. Otherwise proceed as follows. ") +
				removal(node, conditions, members, corosync)
		case Detached:
			f.Text = f.Headline() + ", so that node cannot write, and its old files say nothing about the other nodes"
			f.Remedy = platform.Text("Unless its {corosync} has just started, see 'journalctl -u pve-cluster' there. If its system disk is full or" +
				" read-only, repair that, and then run 'systemctl restart pve-cluster'")
		case Blocked:
			f.Text = f.Headline() + ", so the statuses may be old"
			f.Remedy = unblocking(conditions)
		case Memberless:
			f.Text = f.Headline() + platform.Text(". That node starts no {guest}, and does not know which nodes are running")
			f.Remedy = "Unless it has just started, run 'systemctl restart pve-cluster' on that node"
		}
		faults = append(faults, f)
	}
	return faults
}

func unblocking(conditions map[string]Condition) string {
	if slices.ContainsFunc(slices.Collect(maps.Values(conditions)), Condition.Endangers) {
		return "Deal with the member that hangs at once, before the watchdogs expire"
	}
	return platform.Text("This is normal for some seconds after a node has joined or left. If it lasts, look for a member on which {'ls /etc/pve'|etcd} hangs")
}

// removal says how to take a node out of the membership. Writes resume only when all nodes that hang have left, so the
// quorum is counted without any of them.
func removal(node string, conditions map[string]Condition, members store.Members, corosync hacfg.Corosync) string {
	member, isListed := members.Nodes[node]
	if !isListed {
		return "Check the system disk of this node. 'ha-manager doctor' on another node says how to take it out of the membership"
	}
	stays := func(other string) bool { return members.Nodes[other].Online && !conditions[other].Endangers() }
	all := slices.Collect(maps.Keys(members.Nodes))
	votes, needed := corosync.Quorum(stays, all)
	if writesHang := conditions[members.Node] == Blocked; votes < needed && writesHang {
		return platform.Sprintf("The other nodes have no quorum without '%s', and their writes already hang, so it is too late to close the watchdogs."+
			" Unless its system disk answers, each node with HA {guests} is reset about a minute after its last write", node)
	}
	if votes < needed {
		return fmt.Sprintf("The other nodes have no quorum without '%s', so do not stop, start or reboot any node yet. Get its system disk"+
			" to answer. If it has to be reset, first close the watchdogs: run 'systemctl stop pve-ha-lrm' on all healthy nodes, and then"+
			" 'systemctl stop pve-ha-crm'. Start both again when the cluster has quorum", node)
	}
	run := "Run"
	if needsQDevice := votes-corosync.QDeviceVotes() < needed; needsQDevice {
		run = "Make sure that 'corosync-quorumtool' shows the vote of the QDevice, and only then run"
	}
	return platform.Sprintf("%s 'corosync-cfgtool -k %d' on a healthy node, which ends {corosync} on '%s'. Then check its system disk, and reboot it",
		run, member.ID, node)
}
