package recorder

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/supervise"
	"pveha/internal/version"
	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/wdconfig"
)

// Config describes a recorder.
type Config struct {
	Dir    string
	Source history.Source
	// Settings is the file that may set the size of the record: [wdconfig.File] on a node. "": none.
	Settings string
	// Log takes warnings, and must not block. Nil: none.
	Log func(ha.Entry)
	// Now is the machine's clock if nil.
	Now func() time.Time
	// Patience is how long Close waits for the disk. Zero: a second.
	Patience time.Duration

	write func(*os.File, []byte) error // replaced in tests
}

// The queue holds at most maxQueue bytes. Each event counts as the size of its texts plus eventCost, which also
// limits the number of events.
const (
	maxQueue  = 32 << 20
	eventCost = 512
)

// Recorder appends to the stream of one source.
type Recorder struct {
	cfg    Config
	wake   chan struct{}
	done   chan struct{}
	warned atomic.Bool // the current loss of events has been logged

	mu     sync.Mutex
	queue  batch
	closed bool
}

// batch holds the events that wait for the writer, and a summary of later ones that did not fit.
type batch struct {
	events  []history.Event
	stored  []func() // see RecordThen
	bytes   int
	dropped hole
	files   history.Files // the last texts among the dropped events
}

func (b *batch) confirm() {
	for _, stored := range b.stored {
		stored()
	}
}

// hole is a run of events that were not written.
type hole struct {
	since, until history.Time
	events       uint64
	cause        string
}

func (h *hole) add(other hole) {
	if h.events == 0 {
		*h = other
	} else if other.events > 0 {
		h.until, h.events = other.until, h.events+other.events
	}
}

// Open starts a recorder. It does not touch the disk. The record of a daemon begins with
// [history.KindStart].
func Open(cfg Config) *Recorder {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.write == nil {
		cfg.write = writeSynced
	}
	r := &Recorder{cfg: cfg, wake: make(chan struct{}, 1), done: make(chan struct{})}
	if isDaemon(cfg.Source.Program()) {
		r.Record(history.Event{Kind: history.KindStart, Start: &history.Start{Release: version.Number, Boot: expiry.BootID()}})
	}
	supervise.Go(supervise.History, r.run)
	return r
}

func isDaemon(p history.Program) bool { return p != history.Manager }

// Record is a [history.Sink]. If the queue is full, the event is dropped and the history records the loss.
func (r *Recorder) Record(e history.Event) { r.RecordThen(e, nil) }

// RecordThen is like Record. It calls stored, which must not block, once the event is on the disk or if recording is
// turned off. It never calls it for an event that is lost.
func (r *Recorder) RecordThen(e history.Event, stored func()) {
	if !r.enqueue(e, false, stored) {
		r.warn(tooSlow)
	}
}

const tooSlow = "the disk hangs or is too slow"

func (r *Recorder) enqueue(e history.Event, last bool, stored func()) bool {
	cost := eventCost + len(e.Round) + 64*len(e.Places)
	if e.File != nil {
		cost += len(e.File.Text)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return true
	}
	defer r.wakeWriter()
	r.closed = last
	e.Time, e.By = history.At(r.cfg.Now()), r.cfg.Source
	q := &r.queue
	if q.dropped.events == 0 && q.bytes+cost <= maxQueue {
		q.events, q.bytes = append(q.events, e), q.bytes+cost
		if stored != nil {
			q.stored = append(q.stored, stored)
		}
		return true
	}
	q.dropped.add(hole{e.Time, e.Time, 1, tooSlow})
	if e.File != nil {
		if q.files == nil {
			q.files = history.Files{}
		}
		q.files[e.File.Name] = e.File.Text
	}
	return false
}

func (r *Recorder) wakeWriter() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Close flushes the queue, after adding [history.KindStop] for a daemon. It gives up if the disk hangs.
func (r *Recorder) Close() {
	if isDaemon(r.cfg.Source.Program()) {
		r.enqueue(history.Event{Kind: history.KindStop}, true, nil)
	}
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.wakeWriter()
	select {
	case <-r.done:
	case <-time.After(cmp.Or(r.cfg.Patience, time.Second)):
		r.warn(tooSlow)
	}
}

func (r *Recorder) run() {
	defer close(r.done)
	w := writer{cfg: &r.cfg, limit: r.limit(), files: history.Files{}}
	defer w.close()
	for closed := false; !closed; {
		<-r.wake
		var b batch
		r.mu.Lock()
		b, r.queue, closed = r.queue, batch{}, r.closed
		r.mu.Unlock()
		if w.limit == 0 || len(b.events) == 0 && b.dropped.events == 0 {
			b.confirm()
			continue
		}
		err := errors.New("a defect of the daemon")
		supervise.Step(supervise.History, func() { err = w.store(b) })
		if err != nil {
			r.warn(err.Error())
			continue
		}
		b.confirm()
		if b.dropped.events == 0 {
			r.warned.Store(false)
		}
	}
}

// limit returns the configured maximum size of the history in bytes.
func (r *Recorder) limit() int64 {
	settings, err := wdconfig.Read(func(string) string { return "" }, r.cfg.Settings)
	if err != nil {
		r.logf("the history has its default size - %v", err)
	}
	for _, problem := range wdconfig.Problems(r.cfg.Settings) {
		if strings.Contains(problem.Text, wdconfig.HistorySize) && !strings.Contains(problem.Text, "WATCHDOG_") {
			r.logf("%s:%d: %s", r.cfg.Settings, problem.Line, problem.Text)
		}
	}
	size, _ := settings.HistoryBytes() // the error was logged above
	return size
}

func (r *Recorder) warn(cause string) {
	if !r.warned.Swap(true) {
		r.logf("the history loses events - %s", cause)
	}
}

func (r *Recorder) logf(format string, args ...any) {
	if r.cfg.Log != nil {
		r.cfg.Log(ha.Entry{Level: ha.LevelWarning, Text: fmt.Sprintf(format, args...)})
	}
}
