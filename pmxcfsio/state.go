package pmxcfsio

import (
	"context"
	"errors"
	"sync"
	"time"
)

// The virtual files.
const (
	versionFile = ".version"
	membersFile = ".members"
	guestsFile  = ".vmlist"
	usageFile   = ".rrd"
)

// Versions returns the change counters. Callers must not change them.
func (f *FS) Versions(ctx context.Context) (Versions, error) {
	return generated(ctx, f, versionFile, IPC.Versions, f.versions.parse)
}

// answerTime limits Answers. An LRM calls it 10 seconds after the last refresh of its lock,
// and may update its watchdog until 20 seconds after it.
const answerTime = 8 * time.Second

// Answers returns nil if pmxcfs answers. It costs less than the methods below.
func (f *FS) Answers(ctx context.Context) error {
	limited, cancel := f.mount.scheduler.WithTimeout(ctx, answerTime, nil)
	defer cancel()
	_, err := f.text(limited, versionFile, IPC.Versions)
	return failure("read", versionFile, err)
}

// Members returns the membership. Callers must not change it.
func (f *FS) Members(ctx context.Context) (Members, error) {
	m, err := generated(ctx, f, membersFile, IPC.ClusterInfo, f.members.parse)
	if err != nil || m.Cluster != nil {
		return m, err
	}
	// Until pmxcfs has reached corosync, the text is that of a node that stands alone.
	info, err := f.local(ctx)
	m.readOnly = err != nil || info.Mode&writeBit == 0
	return m, nil //nolint:nilerr // the members are known, and a quorum that is not counts as none
}

// Guests returns the guest list. Callers must not change it. A guest is missing from it while its
// configuration is replaced, so one that has just gone is looked for as [FS.Exists] does.
func (f *FS) Guests(ctx context.Context) (Guests, error) {
	last := f.guests.last()
	guests, err := generated(ctx, f, guestsFile, IPC.GuestList, f.guests.parse)
	if err != nil || guests.Version == last.Version {
		return guests, err
	}
	f.lookupCache.forgetRemoved(guests)
	for id, g := range last.ByID {
		if _, listed := guests.ByID[id]; listed {
			continue
		}
		if back, _ := f.Exists(ctx, GuestFile(g.Node, g.Type, id)); back { // the list decides, also after an error
			return generated(ctx, f, guestsFile, IPC.GuestList, f.guests.parse)
		}
	}
	return guests, nil
}

// parseCache parses a text only if it differs from the last one, as most do not.
type parseCache[T any] struct {
	read func([]byte) (T, error)

	mu    sync.Mutex
	known bool
	text  string
	value T
}

func (u *parseCache[T]) last() T {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.value
}

func (u *parseCache[T]) parse(text []byte) (T, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.known && u.text == string(text) {
		return u.value, nil
	}
	value, err := u.read(text)
	if err == nil {
		u.known, u.text, u.value = true, string(text), value
	}
	return value, err
}

// Usage returns the newest usage data by key, such as "pve-vm-9.0/100".
func (f *FS) Usage(ctx context.Context) (map[string]UsageRow, error) {
	return generated(ctx, f, usageFile, IPC.Usage, parseUsage)
}

// Quorate reports whether the local node is in the quorate partition.
func (f *FS) Quorate(ctx context.Context) (bool, error) {
	if f.cfg.IPC != nil {
		if m, err := f.Members(ctx); err == nil {
			return m.Quorate(), nil
		}
	}
	info, err := f.local(ctx)
	return err == nil && info.Mode&writeBit != 0, err
}

// garbledTries is how often a text that cannot be parsed is read again. pmxcfs generates it
// in one buffer for all processes of a node, so a reader may get parts of two texts.
const garbledTries = 5

// generated reads a text that pmxcfs generates, and parses it.
func generated[T any](
	ctx context.Context, f *FS, name string, request func(IPC, context.Context) ([]byte, error), parse func([]byte) (T, error),
) (T, error) {
	var none T
	var wrong error
	for range garbledTries {
		text, err := f.text(ctx, name, request)
		if err != nil {
			return none, failure("read", name, err)
		}
		value, err := parse(text)
		if err == nil {
			return value, nil
		}
		wrong = err
		if err := f.clock.Sleep(ctx, replacePause); err != nil {
			return none, failure("read", name, timeout(err))
		}
	}
	return none, &Error{Op: "read", Name: name, Kind: ErrGarbled, Err: wrong}
}

// text returns a text that pmxcfs generates, by IPC or else from the virtual file.
func (f *FS) text(ctx context.Context, name string, request func(IPC, context.Context) ([]byte, error)) ([]byte, error) {
	text, err := f.ask(ctx, func(ctx context.Context) ([]byte, error) { return request(f.cfg.IPC, ctx) })
	if !errors.Is(err, errUnanswered) {
		return text, err
	}
	return f.readWhole(ctx, name)
}
