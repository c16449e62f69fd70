// Package journal writes the log of a daemon without blocking the daemon. If the
// journal hangs, the daemon must still update its watchdog and its lock.
package journal

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"pveha/internal/inert"
	"pveha/internal/supervise"
)

const (
	// maxQueue is how many entries are queued while the journal does not read.
	maxQueue = 4096
	// maxText is the limit for an entry in bytes, so that it fits into one datagram.
	// The longest lines of the daemons have a few hundred.
	maxText = 32 << 10
)

// Priority is the severity of an entry, as syslog numbers it.
type Priority int

// The priorities that the daemons use.
const (
	Err     Priority = 3
	Warning Priority = 4
	Notice  Priority = 5
	Info    Priority = 6
	Debug   Priority = 7
)

// Entry is a message with its fields.
type Entry struct {
	Priority Priority
	Text     string
	Fields   []Field // for outputs that support them
}

// Field is an additional value of an entry. A field without a value is left out.
type Field struct{ Name, Value string }

// Config says where entries go.
type Config struct {
	// Outputs are tried in this order until one takes the entry.
	Outputs []Output
	// Copy gets the text of every entry as well, for the administrator who watches the
	// daemon in the foreground. Nil: no copy.
	Copy io.Writer
	// Sync makes the journal write to disk. It may be slow. Nil: [Journal.Sync] does
	// nothing.
	Sync func()
}

// Journal queues entries and writes them in the background. When the queue is full,
// entries are dropped and counted. Any goroutine may use it.
type Journal struct {
	config Config

	mu      sync.Mutex
	queue   chan queued
	dropped int // since the last entry that was queued
	closed  bool

	syncs   chan struct{}
	written chan struct{} // closed when every entry is written
	synced  chan struct{} // closed when every sync is done
}

// queued is an entry, or a request to sync the entries before it.
type queued struct {
	Entry
	dropped int // entries that were dropped right before this one
	sync    bool
}

// Open starts writing.
func Open(config Config) *Journal {
	j := &Journal{
		config: config, queue: make(chan queued, maxQueue), syncs: make(chan struct{}, 1),
		written: make(chan struct{}), synced: make(chan struct{}),
	}
	supervise.Go(supervise.Log, j.writeAll)
	supervise.Go(supervise.Log, j.syncAll)
	return j
}

// Log writes an entry with priority Info and no fields.
func (j *Journal) Log(text string) { j.Write(Entry{Priority: Info, Text: text}) }

// Write queues an entry. After Close it does nothing.
func (j *Journal) Write(e Entry) {
	j.put(queued{Entry: e})
}

// Sync makes the journal write all entries so far to disk, in the background.
func (j *Journal) Sync() { j.put(queued{sync: true}) }

func (j *Journal) put(q queued) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return
	}
	q.dropped = j.dropped
	select {
	case j.queue <- q:
		j.dropped = 0
	default:
		j.dropped++
	}
}

// Close writes the queued entries, and gives up after limit.
func (j *Journal) Close(limit time.Duration) {
	j.mu.Lock()
	if j.closed {
		j.mu.Unlock()
		return
	}
	j.closed = true
	close(j.queue)
	j.mu.Unlock()
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for _, done := range []chan struct{}{j.written, j.synced} {
		select {
		case <-done:
		case <-timer.C:
			return
		}
	}
}

func (j *Journal) writeAll() {
	defer close(j.written)
	defer close(j.syncs)
	for q := range j.queue {
		j.writeDropped(q.dropped)
		if !q.sync {
			supervise.Step(supervise.Log, func() { j.write(q.Entry) })
			continue
		}
		select {
		case j.syncs <- struct{}{}:
		default: // the pending sync covers this one too
		}
	}
	j.writeDropped(j.dropped) // final, once the queue is closed
	for _, output := range j.config.Outputs {
		output.close()
	}
}

func (j *Journal) syncAll() {
	defer close(j.synced)
	for range j.syncs {
		if j.config.Sync != nil {
			j.config.Sync()
		}
	}
}

// writeDropped logs the number of dropped entries in their place.
func (j *Journal) writeDropped(n int) {
	if n > 0 {
		j.write(Entry{Priority: Warning, Text: fmt.Sprintf("%d messages were left out", n)})
	}
}

func (j *Journal) write(e Entry) {
	e.Text = inert.Text(strings.TrimSuffix(e.Text, "\n"))
	if len(e.Text) > maxText {
		e.Text = strings.ToValidUTF8(e.Text[:maxText], "") + "..."
	}
	if j.config.Copy != nil {
		fmt.Fprintf(j.config.Copy, "%s\n", e.Text)
	}
	for _, output := range j.config.Outputs {
		if output.write(e) == nil {
			return
		}
	}
}
