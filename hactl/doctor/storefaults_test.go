package doctor

import (
	"context"
	"maps"

	"pveha/internal/store"
	"pveha/node/hang"
)

func (w *world) StoreConditions(ctx context.Context) (map[string]hang.Condition, store.Members, error) {
	members, _ := w.Members(ctx)
	return maps.Clone(w.stores), members, nil
}

// storeFault gives the pmxcfs of a node a condition, and makes the LRM of that node silent.
func storeFault(node string, c hang.Condition) func(*world) {
	return func(w *world) {
		w.stores = map[string]hang.Condition{node: c}
		w.lrms[node].Timestamp = now - 60
	}
}

func noStoreFault(w *world) { w.stores = nil }
