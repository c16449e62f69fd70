package etcdstore

import (
	"context"
	"encoding/json"
	"net/netip"
	"regexp"

	"pveha/internal/store"
)

// Cluster holds the settings that are fixed when a cluster is created.
type Cluster struct {
	Name string `json:"name"`
	// Outside means that the cluster uses an external etcd instead of members embedded in the
	// nodes.
	Outside bool `json:"outside"`
}

var hostLabel = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$`)

// CheckName returns an error if a node or a cluster cannot have this name.
func CheckName(name string) error {
	if !hostLabel.MatchString(name) {
		return fail(store.ErrBadName, "%q is not a name: it takes up to 63 letters, digits and inner hyphens", name)
	}
	return nil
}

// Found creates a cluster without nodes. It returns ErrExists if a cluster exists under this
// prefix.
func (s *Store) Found(ctx context.Context, c Cluster) error {
	if err := CheckName(c.Name); err != nil {
		return err
	}
	value, _ := json.Marshal(c) // cannot fail for a string and a bool
	return s.transact(ctx, func(t *txn) error {
		if t.get(clusterKey).exists() && !t.unsure {
			return fail(store.ErrExists, "etcd has the cluster '%s' already", t.cluster().Name)
		}
		t.put(clusterKey, string(value))
		return nil
	})
}

// Enroll adds a node, which is offline until its first heartbeat. It returns ErrExists if the name
// is taken, because two machines with the same name would share their locks.
func (s *Store) Enroll(ctx context.Context, node string, address netip.Addr) error {
	return s.enroll(ctx, nodeKeys, node, address)
}

// EnrollWitness is [Store.Enroll] for a machine that only votes. No master of any release sees it as a node.
func (s *Store) EnrollWitness(ctx context.Context, name string, address netip.Addr) error {
	return s.enroll(ctx, witnessKeys, name, address)
}

func (t *txn) enrolled(name string) bool {
	return t.get(nodeKeys+name).exists() || t.get(witnessKeys+name).exists()
}

func (s *Store) enroll(ctx context.Context, keys, node string, address netip.Addr) error {
	if err := CheckName(node); err != nil {
		return err
	}
	return s.transact(ctx, func(t *txn) error {
		nodes, record := t.records(keys), nodeRecord{ID: 1, Address: address.String()}
		switch taken := t.enrolled(node); {
		case !t.get(clusterKey).exists():
			return fail(store.ErrAbsent, "etcd has no cluster under '%s'", t.prefix)
		case taken && t.unsure && nodes[node].Address == record.Address:
			return nil
		case taken:
			return fail(store.ErrExists, "the cluster has a node '%s' already", node)
		}
		for _, n := range nodes {
			record.ID = max(record.ID, n.ID+1)
		}
		value, _ := json.Marshal(record) // cannot fail for a number and a string
		t.put(keys+node, string(value))
		t.putOnline(onlineNodes(t.get(onlineKey))) // increments the membership version
		return nil
	})
}

// Unenroll removes a node or a witness, which thereby loses quorum. Its files and locks are kept.
// It returns ErrExists while the node owns a service, and ErrAbsent if there is no such node.
func (s *Store) Unenroll(ctx context.Context, node string) error {
	return s.transact(ctx, func(t *txn) error {
		if !t.enrolled(node) && !t.unsure {
			return fail(store.ErrAbsent, "the cluster has no node '%s'", node)
		}
		t.get(guestsKey)
		for name := range t.below(fileKeys) {
			if _, place, ok := serviceOf(name); ok && place.Node == node {
				return fail(store.ErrExists, "node '%s' still owns a service: %s", node, name)
			}
		}
		online := onlineNodes(t.get(onlineKey))
		delete(online, node)
		t.putOnline(online)
		for _, keys := range []string{nodeKeys, witnessKeys, beatKeys, publishedKeys, answerKeys} {
			t.remove(keys + node)
		}
		return nil
	})
}
