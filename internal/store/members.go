package store

import "errors"

// Members is the membership of the cluster.
type Members struct {
	Node    string // the local node
	Version int64  // changes with every change
	Cluster *Cluster
	Nodes   map[string]Member // by name; empty without a cluster
	// ReadOnly means that there is no Cluster, and that the store cannot be written. pmxcfs is in this state
	// until it has reached corosync.
	ReadOnly bool
}

// Cluster describes the cluster. A node that is not in a cluster has none.
type Cluster struct {
	Name    string
	Version int64 // of corosync.conf
	Nodes   int   // how many are configured
	Quorate bool
}

// Member is a node of the cluster.
type Member struct {
	ID     int
	Online bool   // its store is connected
	IP     string // "" until the node has published it
}

// Quorate reports whether the local node has quorum. A node that stands alone always has.
func (m Members) Quorate() bool { return !m.ReadOnly && (m.Cluster == nil || m.Cluster.Quorate) }

// ErrIncompleteMembers is the error of a caller that cannot use a list for which [Members.IsIncomplete] holds.
var ErrIncompleteMembers = errors.New("every node is listed as offline, even this one")

// IsIncomplete reports whether the local node has quorum but is itself listed as offline. Such a list says nothing
// about the other nodes. pmxcfs has it for a moment when it starts. It keeps it until the next change of the membership
// if it has learned of its members before it could read the list of nodes (dfsm_confchg in status.c).
func (m Members) IsIncomplete() bool {
	local, isListed := m.Nodes[m.Node]
	return m.Quorate() && isListed && !local.Online
}

// Versions are the change counters of this node's store. A restart of the store resets them and changes StartTime.
type Versions struct {
	StartTime int64            // when the store was started, seconds since 1970
	Members   int64            // counter of the membership
	Guests    int64            // counter of the guest list
	Files     map[string]int64 // by name: counters of the files that the store counts
	// KV counts changes of published values, by node and name ("kv/static-info").
	KV map[string]map[string]int64
}
