package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// UsageLogger is a store that logs when its usage data cannot be read, and when they can be read again. Most readers
// continue without these data, so nothing else would show that.
type UsageLogger struct {
	store.Store
	Log func(ha.Entry)

	failing atomic.Bool
}

// Usage implements [store.Figures].
func (u *UsageLogger) Usage(ctx context.Context) (map[string]store.UsageRow, error) {
	rows, err := u.Store.Usage(ctx)
	if ctx.Err() != nil || errors.Is(err, store.ErrNotMounted) { // the daemon stops, or reports that pmxcfs is down
		return rows, err
	}
	wasFailing := u.failing.Swap(err != nil)
	switch {
	case err != nil && !wasFailing:
		text := fmt.Sprintf("unable to read the usage data, so the load of nodes and the state of storages are unknown - %v", err)
		u.Log(ha.Entry{Level: ha.LevelWarning, Text: text})
	case err == nil && wasFailing:
		u.Log(ha.Entry{Level: ha.LevelNotice, Text: "the usage data can be read again"})
	}
	return rows, err
}
