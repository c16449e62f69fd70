package etcdstore

import (
	"context"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"pveha/internal/store"
)

// Contents is the data of a cluster at one revision, excluding the locks and the set of online
// nodes.
type Contents struct {
	Cluster  string            `json:"cluster"`
	Machines []string          `json:"machines"` // nodes and witnesses, sorted
	Files    map[string][]byte `json:"-"`
}

func (r *replica) contents() Contents {
	c := Contents{Cluster: r.cluster().Name, Files: map[string][]byte{}}
	c.Machines = slices.AppendSeq(slices.Collect(maps.Keys(r.nodes())), maps.Keys(r.records(witnessKeys)))
	slices.Sort(c.Machines)
	for name, e := range r.below(fileKeys) {
		c.Files[name] = e.value
	}
	return c
}

// Contents returns the contents as confirmed by a majority.
func (s *Store) Contents(ctx context.Context) (c Contents, err error) {
	err = s.read(ctx, func(r *replica, current bool) error {
		if !current {
			return fail(store.ErrNoQuorum, "no quorum")
		}
		c = r.contents()
		return nil
	})
	return c, err
}

// ContentsOf extracts the contents from the keys of an embedded member.
func ContentsOf(keys []*mvccpb.KeyValue) Contents {
	r := replica{keys: map[string]entry{}}
	for _, kv := range keys {
		if name, native := strings.CutPrefix(string(kv.Key), DefaultPrefix); native {
			r.keys[name] = entry{value: kv.Value, revision: kv.ModRevision}
		}
	}
	return r.contents()
}

// WriteInitial stores a file in a cluster that has no nodes yet. Unlike Write, it accepts a file in the
// directory of a node that is not enrolled.
func (s *Store) WriteInitial(ctx context.Context, name string, data []byte) error {
	return about("write", name, s.transact(ctx, func(t *txn) error {
		if t.get(onlineKey).exists() {
			return fail(store.ErrExists, "the cluster has nodes")
		}
		t.touchOwners(name)
		t.put(fileKeys+name, string(data))
		return nil
	}))
}

// Owner returns the node and the name of the service that a file stands for.
func Owner(file string) (node, name string, ok bool) {
	s, place, ok := serviceOf(file)
	return place.Node, s.unit, ok
}
