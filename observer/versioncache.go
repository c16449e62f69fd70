package observer

import (
	"context"
	"errors"
	"maps"

	"pveha/internal/store"
)

// versionCache caches the files for which pmxcfs has a version counter, and reads one again only if the last
// call of Versions showed a change. Each request through the mount costs as much as a round of the master.
// It is not safe for concurrent use.
type versionCache struct {
	store.Store
	versions store.Versions
	files    map[string]content
	guests   *store.Guests
}

type content struct {
	data []byte
	err  error
}

func (c *versionCache) Under(string) store.Store { return c }

func (c *versionCache) Versions(ctx context.Context) (store.Versions, error) {
	v, err := c.Store.Versions(ctx)
	if err != nil || v.StartTime != c.versions.StartTime {
		c.files, c.guests = map[string]content{}, nil
	}
	maps.DeleteFunc(c.files, func(name string, _ content) bool { return v.Files[name] != c.versions.Files[name] })
	if v.Guests != c.versions.Guests {
		c.guests = nil
	}
	c.versions = v
	return v, err
}

func (c *versionCache) Read(ctx context.Context, name string) ([]byte, error) {
	if kept, ok := c.files[name]; ok {
		return kept.data, kept.err
	}
	data, err := c.Store.Read(ctx, name)
	if _, counts := c.versions.Files[name]; counts && (err == nil || errors.Is(err, store.ErrAbsent)) {
		c.files[name] = content{data, err}
	}
	return data, err
}

func (c *versionCache) Guests(ctx context.Context) (store.Guests, error) {
	if c.guests != nil {
		return *c.guests, nil
	}
	guests, err := c.Store.Guests(ctx)
	if err == nil {
		c.guests = &guests
	}
	return guests, err
}
