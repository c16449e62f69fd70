package etcdstore

import (
	"bytes"
	"iter"
	"strings"
	"time"
)

// entry is the state of one key. The zero value stands for a key that does not exist.
type entry struct {
	value    []byte
	revision int64 // of its last change
	version  int64 // how often it was put
	// seen is when this process learned of the last change, on the boot clock. The writer sent the
	// change before that time.
	seen time.Duration
}

func (e entry) exists() bool { return e.revision != 0 }

// replica is a copy of all keys at one revision.
type replica struct {
	keys     map[string]entry // without the prefix; nil until the first load
	restores int64            // how often the revisions went back
}

// load replaces all keys. Those that have not changed keep their age, unless etcd was restored from a
// snapshot.
func (r *replica) load(keys map[string]entry) {
	if keys[headKey].revision < r.head() {
		r.keys, r.restores = nil, r.restores+1
	}
	for key, e := range keys {
		if old := r.keys[key]; old.revision == e.revision && bytes.Equal(old.value, e.value) {
			keys[key] = old
		}
	}
	r.keys = keys
}

func (r *replica) head() int64 { return r.keys[headKey].revision }

// below iterates in no particular order over the keys that have a prefix, with the prefix removed.
func (r *replica) below(prefix string) iter.Seq2[string, entry] {
	return func(yield func(string, entry) bool) {
		for key, e := range r.keys {
			if name, found := strings.CutPrefix(key, prefix); found && !yield(name, e) {
				return
			}
		}
	}
}

// routine reports whether a key changes with every heartbeat or lock refresh. Such changes do not
// wake watchers.
func routine(key string) bool {
	return key == headKey || strings.HasPrefix(key, beatKeys) || strings.HasPrefix(key, stampKeys)
}
