package pmxcfsio

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"pveha/internal/guestconf"
	"pveha/internal/platform"
)

// kvPrefix begins the names of values that nodes publish.
const kvPrefix = "kv/"

// KV returns the value that a node published under a key, such as "static-info", or
// [ErrAbsent]. No file has these values, so it is [ErrNoIPC] if the IPC does not answer.
func (f *FS) KV(ctx context.Context, node, key string) ([]byte, error) {
	name := kvPrefix + key
	value, err := f.ask(ctx, func(ctx context.Context) ([]byte, error) { return f.cfg.IPC.Status(ctx, node, name) })
	switch {
	case errors.Is(err, errUnanswered):
		return nil, &Error{Op: "ask " + node + " for", Name: name, Kind: ErrNoIPC, Err: err}
	case err != nil:
		return nil, failure("ask "+node+" for", name, err)
	}
	value, _, _ = bytes.Cut(value, []byte{0})
	return value, nil
}

// GuestProperties returns properties from the configurations of all guests, by ID and name.
// Guests without any of them are left out.
func (f *FS) GuestProperties(ctx context.Context, properties []string) (map[uint32]map[string]string, error) {
	text, err := f.ask(ctx, func(ctx context.Context) ([]byte, error) { return f.cfg.IPC.GuestProperties(ctx, 0, properties) })
	if errors.Is(err, errUnanswered) {
		return f.readProperties(ctx, properties)
	}
	var all map[uint32]map[string]string
	if err == nil {
		err = decode(text, &all)
	}
	if err != nil {
		return nil, failure("ask for properties of", platform.Text("all {guests}"), err)
	}
	return all, nil
}

// readProperties reads every configuration through the mount.
func (f *FS) readProperties(ctx context.Context, properties []string) (map[uint32]map[string]string, error) {
	guests, err := f.Guests(ctx)
	if err != nil {
		return nil, err
	}
	all := map[uint32]map[string]string{}
	for _, id := range slices.Sorted(maps.Keys(guests.ByID)) {
		g := guests.ByID[id]
		name := GuestFile(g.Node, g.Type, id)
		text, err := f.readMount(ctx, name)
		if isKind(err, ErrAbsent) {
			continue // moved or removed meanwhile
		}
		if err != nil {
			return nil, failure("read", name, err)
		}
		if found := parseProperties(string(text), properties); len(found) > 0 {
			all[id] = found
		}
	}
	return all, nil
}

// parseProperties reads properties before the first section as pmxcfs does: a last line
// without a newline does not count, and the last of several equal names wins.
func parseProperties(text string, properties []string) map[string]string {
	found := map[string]string{}
	wholeLines := text[:strings.LastIndexByte(text, '\n')+1]
	for key, value := range guestconf.Current(wholeLines) {
		if slices.Contains(properties, key) {
			found[key] = value
		}
	}
	return found
}

// MoveGuest moves the configuration of a guest between two nodes, which any node may do. It
// returns [ErrAbsent] if the guest is not on the first node.
func (f *FS) MoveGuest(ctx context.Context, t GuestType, id uint32, from, to string) error {
	return f.Rename(ctx, GuestFile(from, t, id), GuestFile(to, t, id))
}
