package recorder

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"pveha/internal/history"
	"pveha/internal/supervise"
)

// A segment holds a sixteenth of the history's size limit, and at most maxSegment bytes. The file texts at its
// start do not count.
const (
	segments   = 16
	maxSegment = 4 << 20
)

// writer is the state of the goroutine that uses the disk.
type writer struct {
	cfg   *Config
	limit int64
	files history.Files
	lost  hole           // not yet in the record
	start *history.Event // not yet in the record

	lock    *os.File
	segment *os.File // nil: the stream has to be opened
	stored  int64    // bytes of the segment that are on the disk
	full    int64    // the size at which the next segment begins
	seq     uint64
	time    history.Time
	out     bytes.Buffer
	taken   int // events of the batch that are in out or on the disk
	safe    int // and those that are on the disk
}

func writeSynced(file *os.File, data []byte) error {
	if _, err := file.Write(data); err != nil {
		return err
	}
	return file.Sync()
}

// store writes a batch. Events that cannot be written are recorded as a loss with the next batch.
func (w *writer) store(b batch) error {
	w.taken, w.safe = 0, 0
	err := w.write(b.events)
	if err != nil {
		w.closeSegment()
		for _, e := range b.events[w.safe:] {
			w.lose(e, err)
		}
	}
	w.lost.add(b.dropped)
	if b.dropped.events > 0 {
		for name, text := range b.files {
			w.files[name] = history.ValidText(text)
		}
	}
	if err == nil && w.lost.events > 0 {
		if err = w.write(nil); err != nil {
			w.closeSegment()
		}
	}
	w.out = bytes.Buffer{} // an idle daemon keeps no buffer
	return errors.Join(err, prune(w.cfg.Dir, w.limit))
}

func (w *writer) lose(e history.Event, cause error) {
	switch {
	case e.Kind == history.KindStart:
		w.start = &e
	case e.File != nil:
		w.files[e.File.Name] = history.ValidText(e.File.Text)
	}
	w.lost.add(hole{e.Time, e.Time, 1, cause.Error()})
}

func (w *writer) write(events []history.Event) (err error) {
	defer func() {
		if defect := recover(); defect != nil { // the caller records the loss
			supervise.Recovered(supervise.History, fmt.Sprint(defect))
			err = fmt.Errorf("a defect: %v", defect)
		}
	}()
	if err := w.open(); err != nil {
		return err
	}
	if err := w.writeLoss(); err != nil {
		return err
	}
	for _, e := range events {
		if err := w.rotate(e.Time); err != nil {
			return err
		}
		w.taken++
		if e.File != nil {
			change, changed := w.files.Update(e.File.Name, e.File.Text)
			if !changed {
				continue
			}
			e.File = &change
		}
		w.add(e)
	}
	return w.flush()
}

// writeLoss records the lost events. It then writes all files in full, because edits may have been lost.
func (w *writer) writeLoss() error {
	if w.lost.events == 0 {
		return nil
	}
	if err := w.rotate(w.lost.since); err != nil {
		return err
	}
	if w.start != nil {
		w.add(*w.start)
	}
	loss := &history.Loss{Kind: history.LossUnwritten, Since: w.lost.since, Events: w.lost.events, Detail: w.lost.cause}
	w.add(history.Event{Time: w.lost.until, Kind: history.KindLoss, Loss: loss})
	w.addFiles(w.lost.until)
	if err := w.flush(); err != nil {
		return err
	}
	w.lost, w.start = hole{}, nil
	return nil
}

func (w *writer) add(e history.Event) {
	w.seq++
	e.Seq, e.By, w.time = w.seq, w.cfg.Source, e.Time
	if err := appendFrame(&w.out, &e); err != nil {
		loss := &history.Loss{Kind: history.LossUnwritten, Since: e.Time, Events: 1, Detail: err.Error()}
		_ = appendFrame(&w.out, &history.Event{Seq: e.Seq, Time: e.Time, By: e.By, Kind: history.KindLoss, Loss: loss}) // it is plain and small
	}
}

func (w *writer) addFiles(at history.Time) {
	for _, file := range w.files.Whole() {
		w.add(history.Event{Time: at, Kind: history.KindFile, File: &file})
	}
}

func (w *writer) flush() error {
	if w.out.Len() > 0 {
		if err := w.cfg.write(w.segment, w.out.Bytes()); err != nil {
			_ = w.segment.Truncate(w.stored) // otherwise the reader finds corruption there
			return err
		}
		w.stored += int64(w.out.Len())
		w.out.Reset()
		// The note is never ahead of the disk, and may be behind it. So it needs no sync, and may fail.
		var note bytes.Buffer
		_ = appendFrame(&note, &label{Format: history.Format, By: w.cfg.Source, Seq: w.seq, Time: w.time})
		_, _ = w.lock.WriteAt(note.Bytes(), 0)
	}
	w.safe = w.taken
	return nil
}

func (w *writer) segmentSize() int64 { return min(w.limit/segments, maxSegment) }

// rotate begins a segment if there is none or it is full.
func (w *writer) rotate(at history.Time) error {
	if w.segment != nil && w.stored+int64(w.out.Len()) < w.full {
		return nil
	}
	if err := w.flush(); err != nil {
		return err
	}
	w.closeSegment()
	if err := prune(w.cfg.Dir, w.limit); err != nil {
		return err
	}
	file, err := openFile(filepath.Join(w.cfg.Dir, segmentName(w.cfg.Source.Program(), w.seq+1)), os.O_WRONLY|os.O_APPEND|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	w.segment, w.stored = file, 0
	_ = appendFrame(&w.out, &label{Format: history.Format, By: w.cfg.Source}) // it is plain and small
	w.addFiles(at)
	w.full = int64(w.out.Len()) + w.segmentSize()
	dir, err := os.Open(w.cfg.Dir)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// open takes the lock of the stream and finds its end. That is needed at the start and after an error.
func (w *writer) open() (err error) {
	if w.lock != nil && deleted(w.lock) {
		w.close()
	}
	if w.segment != nil && !deleted(w.segment) {
		return nil
	}
	w.closeSegment()
	program := w.cfg.Source.Program()
	if w.lock == nil {
		if w.lock, err = takeLock(w.cfg.Dir, program); err != nil {
			return err
		}
	}
	found, err := list(w.cfg.Dir)
	if err != nil {
		return err
	}
	w.seq = readLock(w.cfg.Dir, program).Seq
	if stream := found.of(program); len(stream) > 0 {
		w.resume(stream[len(stream)-1])
	}
	return nil
}

// resume continues the last segment if it is not empty and this release knows its format.
func (w *writer) resume(last segment) {
	w.seq = max(w.seq, last.first-1)
	if last.size == 0 {
		return
	}
	w.seq = max(w.seq, last.first) // so that no new segment overwrites it
	file, err := openFile(filepath.Join(w.cfg.Dir, last.name), os.O_RDWR|os.O_APPEND)
	if err != nil {
		return
	}
	readable := true
	err = scan(file, func(f *frame) bool {
		if f.label != nil {
			readable = f.label.Format <= history.Format
		} else if f.json != nil {
			w.seq = max(w.seq, f.seq)
		}
		return true
	})
	w.segment, w.stored, w.full = file, last.size, w.segmentSize()
	// Edits must have their base in the same segment. After a loss the files are written anyway.
	if err != nil || !readable || len(w.files) > 0 && w.lost.events == 0 {
		w.closeSegment()
	}
}

func (w *writer) closeSegment() {
	if w.segment != nil {
		_ = w.segment.Close() // what counts was synced
	}
	w.segment = nil
	w.out.Reset()
}

func (w *writer) close() {
	w.closeSegment()
	if w.lock != nil {
		_ = w.lock.Close() // it has only a note
	}
	w.lock = nil
}
