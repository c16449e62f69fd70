package pmxcfsio

// Members is the membership of the cluster.
type Members struct {
	Node    string // the local node
	Version int64  // changes with every change
	Cluster *Cluster
	Nodes   map[string]Member // by name; empty without a cluster
	// readOnly means that there is no Cluster, and that pmxcfs cannot be written, as it has not reached corosync yet.
	readOnly bool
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
	Online bool   // its pmxcfs is connected
	IP     string // "" until the node has published it
}

// Quorate reports whether the local node has quorum. A node that stands alone always has.
func (m Members) Quorate() bool { return !m.readOnly && (m.Cluster == nil || m.Cluster.Quorate) }

// Versions are the change counters of this node's pmxcfs. A restart resets them and changes StartTime.
type Versions struct {
	StartTime int64            // when pmxcfs was started, seconds since 1970
	Members   int64            // counter of the membership
	Guests    int64            // counter of the guest list
	Files     map[string]int64 // by name: counters of the files that pmxcfs counts
	// KV counts changes of published values, by node and name ("kv/static-info").
	KV map[string]map[string]int64
}
