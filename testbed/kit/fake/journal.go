// Package fake has in-memory replacements for unit tests: a journal and a cluster file system.
package fake

import (
	"slices"
	"strings"
	"sync"

	"pveha/internal/ha"
)

// Journal are the entries so far.
type Journal struct {
	mu  sync.Mutex
	all []ha.Entry
}

// Log adds an entry.
func (l *Journal) Log(e ha.Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, e)
}

// Entries returns the entries so far.
func (l *Journal) Entries() []ha.Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.all)
}

// Texts returns the texts of the entries so far.
func (l *Journal) Texts() []string {
	var texts []string
	for _, e := range l.Entries() {
		texts = append(texts, e.Text)
	}
	return texts
}

// Has reports whether a text so far contains part.
func (l *Journal) Has(part string) bool {
	return slices.ContainsFunc(l.Texts(), func(text string) bool { return strings.Contains(text, part) })
}
