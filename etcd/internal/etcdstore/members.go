package etcdstore

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/store"
)

// The set of online nodes is stored in one key, and every write is conditional on that key. All nodes
// therefore agree on the membership, and an offline node can neither write nor refresh a lock.

func onlineNodes(list entry) map[string]bool {
	online := map[string]bool{}
	for name := range strings.FieldsSeq(string(list.value)) {
		online[name] = true
	}
	return online
}

func isOnline(list entry, node string) bool { return onlineNodes(list)[node] }

func (t *txn) putOnline(online map[string]bool) {
	t.put(onlineKey, strings.Join(slices.Sorted(maps.Keys(online)), "\n"))
}

// Members implements [store.Membership]. A node without quorum sees only itself.
func (s *Store) Members(ctx context.Context) (members store.Members, err error) {
	err = s.read(ctx, func(r *replica, current bool) error {
		members = r.members(s.cfg.Node, current)
		return nil
	})
	return members, err
}

// Machines is like [Store.Members], but includes the witnesses and also returns their names.
func (s *Store) Machines(ctx context.Context) (all store.Members, witnesses map[string]bool, err error) {
	err = s.read(ctx, func(r *replica, current bool) error {
		all, witnesses = r.members(s.cfg.Node, current), map[string]bool{}
		for name, w := range r.records(witnessKeys) {
			online := name == s.cfg.Node || all.Quorate() && isOnline(r.keys[onlineKey], name)
			all.Nodes[name], witnesses[name] = store.Member{IP: w.Address, Online: online}, true
		}
		return nil
	})
	return all, witnesses, err
}

func (r *replica) members(local string, current bool) store.Members {
	list := r.keys[onlineKey]
	online := onlineNodes(list)
	quorate := current && online[local]
	nodes := map[string]store.Member{}
	for name, n := range r.nodes() {
		nodes[name] = store.Member{ID: n.ID, IP: n.Address, Online: name == local || quorate && online[name]}
	}
	return store.Members{
		Node: local, Version: list.version, Nodes: nodes,
		Cluster: &store.Cluster{Name: r.cluster().Name, Version: 1, Nodes: len(nodes), Quorate: quorate},
	}
}

// Quorate implements [store.Membership]. It is true if a majority of etcd has confirmed, during this
// call, that the node is online.
func (s *Store) Quorate(ctx context.Context) (bool, error) {
	members, err := s.Members(ctx)
	return err == nil && members.Quorate(), err
}

// Versions implements [store.Membership]. It fails if the replica may be stale. Time without a membership
// change counts towards the self-fencing timeout of a lost node, so a stale counter could confirm a
// fencing too early.
func (s *Store) Versions(ctx context.Context) (v store.Versions, err error) {
	err = s.read(ctx, func(r *replica, current bool) error {
		if !current {
			return store.ErrNoQuorum
		}
		v = store.Versions{StartTime: r.restores, Members: r.keys[onlineKey].version, Guests: r.keys[guestsKey].revision, Files: r.watchedFiles()}
		return nil
	})
	return v, err
}

// description is the template of the synthetic corosync.conf. Its timeouts express that a lost node
// is offline after 2.5 s, and that writes can block for 11 s, which covers two elections and the
// calls that wait for them.
const description = `# This cluster runs on etcd. The file gives its votes and times in the terms of corosync.
totem {
  cluster_name: %s
  token: 1000
  token_coefficient: 0
  consensus: 1500
}
store {
  agreed: 1
  outside: %d
  witnesses: %d
  witnesses_online: %d
%s}
nodelist {
%s}
`

func (r *replica) describe() []byte {
	var list strings.Builder
	nodes := r.nodes()
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		fmt.Fprintf(&list, "  node {\n    name: %s\n    nodeid: %d\n    ring0_addr: %s\n  }\n", name, nodes[name].ID, nodes[name].Address)
	}
	cluster, outside := r.cluster(), 0
	if cluster.Outside {
		outside = 1
	}
	witnesses, online := r.records(witnessKeys), 0
	for name := range witnesses {
		if isOnline(r.keys[onlineKey], name) {
			online++
		}
	}
	return fmt.Appendf(nil, description, cluster.Name, outside, len(witnesses), online, r.describeMembers(), list.String())
}

func (r *replica) cluster() (c Cluster) {
	_ = json.Unmarshal(r.keys[clusterKey].value, &c) // the key is absent until the cluster is created
	return c
}

// nodeRecord is the value of a node's key.
type nodeRecord struct {
	ID      int    `json:"id"`
	Address string `json:"address"`
}

func (r *replica) nodes() map[string]nodeRecord { return r.records(nodeKeys) }

func (r *replica) records(keys string) map[string]nodeRecord {
	nodes := map[string]nodeRecord{}
	for name, e := range r.below(keys) {
		var n nodeRecord
		_ = json.Unmarshal(e.value, &n) // the key alone makes it a node; the value is informational
		nodes[name] = n
	}
	return nodes
}
