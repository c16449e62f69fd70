// Package resetlog reports after a reboot why the node went down. A reset leaves no time for logging, so each
// daemon keeps its current problems in a file while its watchdog is open, and reads that file at its next start.
// The multiplexer's own record shows whether the watchdog had expired.
//
// The package also keeps the [Incidents] of each daemon: the unplanned boots, and the gaps that came close to a reset.
package resetlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/ownfile"
	"pveha/internal/supervise"
	"pveha/watchdogmux/expiry"
)

// record is the content of the file. The file exists while a watchdog is active. A file
// from an earlier boot means that the node was reset or lost power.
type record struct {
	Boot  string    `json:"boot"`  // boot ID
	Armed time.Time `json:"armed"` // since when a watchdog was active
	// What was wrong, and since when. Zero and empty: no problem.
	QuorumLost time.Time            `json:"quorum_lost,omitzero"`
	FilesLost  time.Time            `json:"files_lost,omitzero"`
	LockLost   time.Time            `json:"lock_lost,omitzero"`
	Lock       string               `json:"lock,omitempty"`
	LinksDown  map[string]time.Time `json:"links_down,omitempty"` // zero time: start unknown
	Watchdog   string               `json:"watchdog,omitempty"`   // error of the last update
	Fed        time.Time            `json:"fed,omitzero"`         // last update that succeeded before the file was written
	// Fence is when the daemon saw that the master wants this node fenced.
	Fence time.Time `json:"fence,omitzero"`
	// Call is a call of the cluster file system that hung, and Hung when it began.
	Call string    `json:"call,omitempty"`
	Hung time.Time `json:"hung,omitzero"`
	// Overdue means that the watchdog was not updated after Fed for most of its timeout.
	Overdue bool `json:"overdue,omitempty"`
	// Exited means that the daemon ended on purpose, and left its watchdog open.
	Exited bool `json:"exited,omitempty"`
	// Traces means that a panic of the daemon leaves a stack trace, which it does not before release 0.21.
	Traces bool `json:"traces,omitempty"`
	// Drill is when a drill began. Its record has nothing else.
	Drill time.Time `json:"drill,omitzero"`
}

// Config identifies the record. RunDir, Record and RecordThen are optional.
type Config struct {
	Dir       string // on the local disk
	RunDir    string // in memory, and empty after a boot
	Node      string
	Daemon    string // "crm" or "lrm"
	Now       func() time.Time
	Monotonic func() time.Duration
	Log       func(ha.Entry)
	Record    history.Sink
	// RecordThen is like Record, and calls stored when the event is on the disk.
	RecordThen func(e history.Event, stored func())
	// LinksDown returns the cluster's network links that are down, and since when.
	LinksDown func() map[string]time.Time
}

// Log maintains the record of one daemon. It writes in the background, so that no round waits for the disk. The
// watchdog takes at least 15 seconds to expire, which is enough for a write.
//
// A resolved problem stays in the record until the watchdog has been updated in time, because it may still cause a
// reset.
type Log struct {
	config   Config
	path     string
	lastBoot atomic.Pointer[Boot] // the last unplanned one

	// Only the writer uses these.
	ledger  ledger
	failure string // error of the last write, so that the same error is logged only once

	mu      sync.Mutex
	record  record
	still   lasting
	silence silence
	active  bool     // a watchdog is active
	started bool     // between Start and Stop
	dirty   bool     // a write of the record is among the jobs
	jobs    []func() // for the writer
	writing bool
	idle    *sync.Cond
	timeout bool // of Wait

	measurement measurement
}

// lasting records which problems persist.
type lasting struct {
	quorum, files, lock, fence bool
	links                      map[string]time.Time
}

// New returns the log of a daemon. It changes nothing on the disk.
func New(config Config) *Log {
	l := &Log{config: config, path: recordFile(config.Dir, config.Daemon)}
	l.idle = sync.NewCond(&l.mu)
	l.record.Boot = expiry.BootID()
	l.silence.timeout = defaultTimeout
	return l
}

func recordFile(dir, daemon string) string { return filepath.Join(dir, daemon+"-fence.json") }

// drillFile has the record of a drill, during which no daemon has a watchdog.
const drillFile = "drill-fence.json"

// Drill records that a watchdog drill is about to reset the node. The caller calls forget if the reset does not
// happen.
func Drill(dir string, now time.Time) (forget func() error, err error) {
	l := &Log{path: filepath.Join(dir, drillFile)}
	return func() error { return l.put(record{}, false) }, l.put(record{Boot: expiry.BootID(), Armed: now, Drill: now}, true)
}

// SetArmed is called when the watchdog was opened, and when it was closed.
func (l *Log) SetArmed(on bool) {
	defer l.measureArmed(on) // afterwards, so that the record is written first
	l.mu.Lock()
	defer l.mu.Unlock()
	l.active = on
	if on {
		l.record.Armed = l.config.Now()
		l.still.links = nil // they are asked for at the next write
		l.silence.last, l.silence.lateAt = l.record.Armed, time.Time{}
		l.noteUpdate() // connecting counts as an update
	} else {
		l.silence.stop()
	}
	l.store()
}

// RecordLock records an attempt to take or refresh the lock that the watchdog protects. held is whether the daemon had
// the lock before, and got whether it has it now.
func (l *Log) RecordLock(name string, held, got bool) {
	l.update(func(r *record) {
		if got || held {
			l.note(&r.LockLost, &l.still.lock, !got)
		}
		if held && !got {
			r.Lock = name
		}
	})
}

// RecordQuorum is called whenever the quorum was checked.
func (l *Log) RecordQuorum(has bool) {
	l.update(func(r *record) { l.note(&r.QuorumLost, &l.still.quorum, !has) })
}

// RecordFiles is called whenever the cluster file system was checked.
func (l *Log) RecordFiles(there bool) {
	l.update(func(r *record) { l.note(&r.FilesLost, &l.still.files, !there) })
}

// RecordFence is called whenever the status of the master was read.
func (l *Log) RecordFence(requested bool) {
	l.update(func(r *record) { l.note(&r.Fence, &l.still.fence, requested) })
}

// RecordUpdate is called with the error of every update of the watchdog, or nil.
func (l *Log) RecordUpdate(err error) {
	l.update(func(r *record) {
		if err != nil {
			// The multiplexer gives up on a broken connection, even if a new one succeeds.
			r.Watchdog, l.silence.lateAt = err.Error(), l.config.Now()
		} else {
			l.noteUpdate()
		}
	})
	if err == nil {
		l.measureUpdate()
	}
}

// note records whether something is wrong now, and when it first was. If it was over and the watchdog has been updated
// since, this is another outage.
func (l *Log) note(since *time.Time, still *bool, wrong bool) {
	beginsAgain := !*still && since.Before(l.silence.last)
	if wrong && (since.IsZero() || beginsAgain) {
		*since = l.config.Now()
	}
	*still = wrong
}

// forget drops the problems that are over, and had begun by the time of an update that the node has outlived.
func (l *Log) forget(fed time.Time) {
	r := &l.record
	r.Fed = fed
	drop := func(since *time.Time, still bool) {
		if !still && !since.After(fed) {
			*since = time.Time{}
		}
	}
	drop(&r.QuorumLost, l.still.quorum)
	drop(&r.FilesLost, l.still.files)
	drop(&r.Fence, l.still.fence)
	drop(&r.LockLost, l.still.lock)
	drop(&r.Hung, false)
	if r.LockLost.IsZero() {
		r.Lock = ""
	}
	if r.Hung.IsZero() {
		r.Call = ""
	}
	links := map[string]time.Time{} // a new map, because earlier copies of the record share theirs
	maps.Copy(links, l.still.links)
	for link, since := range r.LinksDown {
		if since.After(fed) {
			links[link] = since
		}
	}
	r.LinksDown, r.Watchdog, r.Overdue = links, "", false
}

// update changes the record. It writes the file unless only the time of the last
// watchdog update has changed.
func (l *Log) update(change func(*record)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.record
	change(&l.record)
	if !sameRecord(before, l.record) {
		l.store()
	}
}

func sameRecord(a, b record) bool {
	return a.QuorumLost.Equal(b.QuorumLost) && a.FilesLost.Equal(b.FilesLost) && a.LockLost.Equal(b.LockLost) &&
		a.Lock == b.Lock && a.Watchdog == b.Watchdog && a.Fence.Equal(b.Fence) && a.Call == b.Call && a.Overdue == b.Overdue &&
		len(a.LinksDown) == len(b.LinksDown)
}

// LinksChanged is called when a network link went down or came back.
func (l *Log) LinksChanged() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.store()
}

// store starts writing the file if a watchdog is active, and removing it otherwise. The
// caller holds mu.
func (l *Log) store() {
	if !l.active && l.record.Armed.IsZero() {
		return // there is no file
	}
	if !l.dirty {
		l.dirty = true
		l.enqueue(l.writeRecord)
	}
}

// enqueue gives the writer a job. The caller holds mu.
func (l *Log) enqueue(job func()) {
	l.jobs = append(l.jobs, job)
	if !l.writing {
		l.writing = true
		supervise.Go(supervise.ResetRecord, l.work)
	}
}

// work is the writer. It runs one job after the other, without mu.
func (l *Log) work() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.jobs) > 0 {
		jobs := l.jobs
		l.jobs, l.dirty = nil, false
		l.mu.Unlock()
		for _, job := range jobs {
			supervise.Step(supervise.ResetRecord, job)
		}
		l.mu.Lock()
	}
	l.writing = false
	l.idle.Broadcast()
}

func (l *Log) writeRecord() {
	record, active := l.currentRecord(maps.Clone(l.config.LinksDown()))
	l.warnOnce(l.put(record, active))
}

// currentRecord adds the links that are down, and returns the arguments for put.
func (l *Log) currentRecord(down map[string]time.Time) (current record, active bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[string]time.Time{} // a new map, because earlier copies of the record share theirs
	maps.Copy(all, down)
	maps.Copy(all, l.record.LinksDown)
	l.still.links, l.record.LinksDown = down, all
	if !l.active {
		l.record.Armed = time.Time{}
	}
	return l.record, l.active
}

// put writes the file, or removes it.
func (l *Log) put(record record, active bool) error {
	if !active {
		if err := os.Remove(l.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	text, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return ownfile.WriteSynced(l.path, append(text, '\n'))
}

// warnOnce logs an error of the disk, unless it is the same as the last time.
func (l *Log) warnOnce(err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if text != l.failure && text != "" {
		l.warn("the reason for a reset cannot be recorded: %s", text)
	}
	l.failure = text
}

func (l *Log) warn(format string, args ...any) {
	l.config.Log(ha.Entry{Level: ha.LevelWarning, Text: fmt.Sprintf(format, args...)})
}

// Wait waits until everything is written, but no longer than the limit.
func (l *Log) Wait(limit time.Duration) {
	timer := supervise.AfterFunc(supervise.ResetRecord, limit, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.timeout = true
		l.idle.Broadcast()
	})
	defer timer.Stop()
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.writing && !l.timeout {
		l.idle.Wait()
	}
}
