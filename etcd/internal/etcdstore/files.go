package etcdstore

import (
	"bytes"
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"pveha/internal/store"
)

// Answers implements [store.Files].
func (s *Store) Answers(ctx context.Context) error {
	return s.read(ctx, func(*replica, bool) error { return nil })
}

// Read implements [store.Files].
func (s *Store) Read(ctx context.Context, name string) (data []byte, err error) {
	err = s.read(ctx, func(r *replica, _ bool) error {
		switch e := r.keys[fileKeys+name]; {
		case name == store.CorosyncFile:
			data = r.describe()
		case !e.exists():
			return errAbsent
		default:
			data = bytes.Clone(e.value)
		}
		return nil
	})
	return data, about("read", name, err)
}

// Exists implements [store.Files].
func (s *Store) Exists(ctx context.Context, name string) (found bool, err error) {
	err = s.read(ctx, func(r *replica, _ bool) error {
		found = r.keys[fileKeys+name].exists() || name == store.CorosyncFile || r.isDir(name)
		return nil
	})
	return found, about("look for", name, err)
}

// List implements [store.Files]. It leaves out directories without files.
func (s *Store) List(ctx context.Context, name string) (names []string, err error) {
	err = s.read(ctx, func(r *replica, _ bool) error {
		found := map[string]bool{}
		for below := range r.below(path.Join(fileKeys, name) + "/") {
			first, _, _ := strings.Cut(below, "/")
			found[first] = true
		}
		if len(found) == 0 && !r.isDir(name) {
			return errAbsent
		}
		names = slices.Sorted(maps.Keys(found))
		return nil
	})
	return names, about("list", name, err)
}

// isDir reports whether name is a directory. The directory layout is fixed, and depends only on the
// enrolled nodes.
func (r *replica) isDir(name string) bool {
	parts := strings.Split(name, "/")
	if parts[0] != "nodes" || len(parts) == 1 {
		return name == "." || name == "ha" || name == "nodes"
	}
	return r.keys[nodeKeys+parts[1]].exists() && (len(parts) == 2 || len(parts) == 3 && serviceDirs[parts[2]] != "")
}

// Mkdir implements [store.Files]. It always fails, because the directory layout is fixed.
func (s *Store) Mkdir(ctx context.Context, name string) error {
	return about("mkdir", name, s.read(ctx, func(r *replica, _ bool) error {
		if r.isDir(name) {
			return fail(store.ErrExists, "File exists")
		}
		return fail(store.ErrDenied, "the directories are fixed")
	}))
}

// Write implements [store.Files].
func (s *Store) Write(ctx context.Context, name string, data []byte) error {
	if len(data) > store.MaxFileSize {
		return about("write", name, fail(store.ErrTooLarge, "a file may have %d bytes", store.MaxFileSize))
	}
	return about("write", name, s.change(ctx, func(t *txn) error {
		if e := t.get(fileKeys + name); t.unsure && e.exists() && bytes.Equal(e.value, data) {
			return nil
		}
		t.touchOwners(name)
		return t.create(name, "", data)
	}))
}

// create stores a file. from is the old name if the file is being renamed, and otherwise "".
func (t *txn) create(name, from string, data []byte) error {
	switch {
	case !fs.ValidPath(name) || t.isDir(name):
		return fail(store.ErrBadName, "not the name of a file")
	case name == store.CorosyncFile:
		return fail(store.ErrDenied, "it is made from the list of nodes")
	case !t.isDir(path.Dir(name)):
		return errAbsent
	}
	if other := t.otherFile(name); other != "" && other != from {
		return fail(store.ErrExists, "the service has the file '%s'", other)
	}
	t.put(fileKeys+name, string(data))
	return nil
}

// Remove implements [store.Files].
func (s *Store) Remove(ctx context.Context, name string) error {
	return about("remove", name, s.change(ctx, func(t *txn) error {
		switch {
		case t.get(fileKeys + name).exists():
			t.touchOwners(name)
			t.remove(fileKeys + name)
		case !t.unsure:
			return errAbsent
		}
		return nil
	}))
}

// Rename implements [store.Files]. Renaming a file to itself confirms that the file exists and that
// the locks are held. It also gives the file a new revision, so that an earlier rename that timed
// out can no longer be committed.
func (s *Store) Rename(ctx context.Context, from, to string) error {
	return about("rename", from, s.change(ctx, func(t *txn) error {
		source := t.get(fileKeys + from)
		switch {
		case from == to && source.exists():
			t.put(fileKeys+from, string(source.value))
			return nil
		case t.unsure && !source.exists() && t.get(fileKeys+to).exists():
			return nil
		case !source.exists():
			return errAbsent
		}
		t.touchOwners(from, to)
		t.remove(fileKeys + from)
		return t.create(to, from, source.value)
	}))
}
