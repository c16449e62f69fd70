package ceph

import (
	"context"
	"slices"
)

// WithoutNoout returns those of the OSDs that do not have a noout flag of their own. A flag on
// their host or on the cluster does not count: it is separate, and ClearNoout leaves it alone.
func (c Client) WithoutNoout(ctx context.Context, osds []int) ([]int, error) {
	if len(osds) == 0 {
		return nil, nil
	}
	var current osdMap
	if err := askAll(ctx, c.query(&current, "osd", "dump")); err != nil {
		return nil, err
	}
	return filter(osds, func(id int) bool { return !slices.Contains(current.entry(id).State, "noout") }), nil
}

// SetNoout sets the flag noout on each of the OSDs. It can be repeated.
func (c Client) SetNoout(ctx context.Context, osds []int) error {
	return c.changeNoout(ctx, "set-group", osds)
}

// ClearNoout removes the flag noout from each of the OSDs. It can be repeated.
func (c Client) ClearNoout(ctx context.Context, osds []int) error {
	return c.changeNoout(ctx, "unset-group", osds)
}

func (c Client) changeNoout(ctx context.Context, command string, osds []int) error {
	if len(osds) == 0 {
		return nil
	}
	args := append([]string{"osd", command, "noout"}, named("osd", osdIDs(osds))...)
	_, err := c.output(ctx, args...)
	return err
}
