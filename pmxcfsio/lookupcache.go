package pmxcfsio

import (
	"maps"
	"path"
	"strconv"
	"strings"
	"sync"
)

// lookupCache holds the results of earlier file lookups. Daemons read files that do not exist in every
// round, and that must not cost a listing each time.
type lookupCache struct {
	mu     sync.Mutex
	absent map[string]bool // at the last lookup
	guest  string          // the configuration that was found last

	trustsIPC func() bool // see [FS.AvoidMount]; may be nil
}

// note records the result of a lookup. A failed lookup changes nothing.
func (l *lookupCache) note(name string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err == nil:
		delete(l.absent, name)
		if isGuestFile(name) {
			l.guest = name
		}
	case isKind(err, ErrAbsent):
		l.absent[name] = true
	}
}

// forget is for a file that this process may have made.
func (l *lookupCache) forget(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.absent, name)
}

// forgetRemoved drops the configurations of guests that no longer exist.
func (l *lookupCache) forgetRemoved(guests Guests) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.absent, func(name string, _ bool) bool {
		id, err := strconv.ParseUint(strings.TrimSuffix(path.Base(name), ".conf"), 10, 32)
		_, exists := guests.ByID[uint32(id)]
		return err == nil && !exists
	})
}

func (l *lookupCache) wasAbsent(name string) bool {
	if l.trustsIPC != nil && l.trustsIPC() {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.absent[name]
}

func (l *lookupCache) lastGuest() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.guest
}
