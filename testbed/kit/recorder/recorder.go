// Package recorder is a test kit that records log lines.
package recorder

import (
	"slices"
	"strings"
	"sync"

	"pveha/internal/ha"
)

// Lines are the entries so far.
type Lines struct {
	mu  sync.Mutex
	all []ha.Entry
}

// Log adds an entry.
func (l *Lines) Log(e ha.Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, e)
}

// Entries returns the entries so far.
func (l *Lines) Entries() []ha.Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.all)
}

// Texts returns the texts of the entries so far.
func (l *Lines) Texts() []string {
	var texts []string
	for _, e := range l.Entries() {
		texts = append(texts, e.Text)
	}
	return texts
}

// Has reports whether a text so far contains part.
func (l *Lines) Has(part string) bool {
	return slices.ContainsFunc(l.Texts(), func(text string) bool { return strings.Contains(text, part) })
}
