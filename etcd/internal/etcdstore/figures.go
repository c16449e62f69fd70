package etcdstore

import (
	"context"

	"pveha/internal/store"
)

// KV implements [store.Figures] with what the node's attendant has published.
func (s *Store) KV(ctx context.Context, node, key string) (value []byte, err error) {
	err = s.read(ctx, func(r *replica, _ bool) error {
		text, found := decodePublished(r.keys[publishedKeys+node].value)[key]
		if !found {
			return errAbsent
		}
		value = []byte(text)
		return nil
	})
	return value, about("ask "+node+" for", key, err)
}

// Usage implements [store.Figures]. No node publishes its load.
func (*Store) Usage(context.Context) (map[string]store.UsageRow, error) { return nil, nil }

// GuestProperties implements [store.Figures]. A unit has none.
func (*Store) GuestProperties(context.Context, []string) (map[uint32]map[string]string, error) {
	return nil, nil
}

// LogError implements [store.Figures]. It does nothing, because there is no cluster log on etcd and
// the message is already in the journal.
func (*Store) LogError(context.Context, string, string) error { return nil }
