package etcdstore

import (
	"context"
	"encoding/json"
	"net/netip"
	"regexp"

	"pveha/pmxcfsio"
)

// Cluster is what is fixed when a cluster is founded.
type Cluster struct {
	Name string `json:"name"`
	// Outside means that the members of etcd are not the nodes.
	Outside bool `json:"outside"`
}

var hostLabel = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$`)

// CheckName returns an error if a node or a cluster cannot have this name.
func CheckName(name string) error {
	if !hostLabel.MatchString(name) {
		return fail(pmxcfsio.ErrBadName, "%q is not a name: it takes up to 63 letters, digits and inner hyphens", name)
	}
	return nil
}

// Found makes a cluster without nodes. It is ErrExists if there is one under this prefix.
func (s *Store) Found(ctx context.Context, c Cluster) error {
	if err := CheckName(c.Name); err != nil {
		return err
	}
	value, _ := json.Marshal(c) // a string and a bool
	return s.transact(ctx, func(t *txn) error {
		if t.get(clusterKey).exists() && !t.unsure {
			return fail(pmxcfsio.ErrExists, "etcd has the cluster '%s' already", t.cluster().Name)
		}
		t.put(clusterKey, string(value))
		return nil
	})
}

// Enroll adds a node, which is offline until it attends. It is ErrExists if the name is taken: two machines
// of one name would share their locks.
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
			return fail(pmxcfsio.ErrAbsent, "etcd has no cluster under '%s'", t.prefix)
		case taken && t.unsure && nodes[node].Address == record.Address:
			return nil
		case taken:
			return fail(pmxcfsio.ErrExists, "the cluster has a node '%s' already", node)
		}
		for _, n := range nodes {
			record.ID = max(record.ID, n.ID+1)
		}
		value, _ := json.Marshal(record) // a number and a string
		t.put(keys+node, string(value))
		t.putOnline(onlineNodes(t.get(onlineKey))) // counts as a change of the members
		return nil
	})
}

// Dismiss removes a node or a witness, which then has no quorum. Its files and locks stay. It is ErrExists while the
// node owns a service, and ErrAbsent if there is no such node.
func (s *Store) Dismiss(ctx context.Context, node string) error {
	return s.transact(ctx, func(t *txn) error {
		if !t.enrolled(node) && !t.unsure {
			return fail(pmxcfsio.ErrAbsent, "the cluster has no node '%s'", node)
		}
		t.get(guestsKey)
		for name := range t.below(fileKeys) {
			if _, place, ok := serviceOf(name); ok && place.Node == node {
				return fail(pmxcfsio.ErrExists, "node '%s' still owns a service: %s", node, name)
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
