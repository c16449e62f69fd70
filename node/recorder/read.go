package recorder

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"pveha/internal/history"
)

// Read returns the history in a directory, grouped by source. A missing directory counts as empty. Corruption is
// not an error: a [history.KindLoss] event takes the place of what is missing.
func Read(dir string, filter Filter) ([]history.Event, error) {
	found, err := list(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var sourceFilters []*sourceFilter
	for _, program := range found.programs {
		s := stream{sourceFilter: &sourceFilter{Filter: filter}, dir: dir, program: program}
		if err := s.read(); err != nil {
			return nil, err
		}
		sourceFilters = append(sourceFilters, s.sourceFilter)
	}
	return collect(sourceFilters), nil
}

// stream reads the segments of one program.
type stream struct {
	*sourceFilter
	dir     string
	program history.Program
	last    entry         // the last event so far
	loss    *history.Loss // found after it
	place   string        // the segment in which events would be missing
}

func (s *stream) read() error {
	lock := readLock(s.dir, s.program) // first, so that the segments contain every event that it mentions
	found, err := list(s.dir)
	if err != nil {
		return err
	}
	s.by = lock.By
	segments := found.of(s.program)
	torn := false
	for _, segment := range segments {
		torn = s.readSegment(segment)
	}
	running := lock.held || readLock(s.dir, s.program).held
	if torn && running {
		s.loss = nil // it is being written
	}
	if s.by == "" {
		s.by = history.SourceOf("", s.program)
	}
	if len(segments) == 0 && lock.Seq > 0 {
		s.lose(history.LossExpired, "")
	}
	s.reach(max(lock.Seq, s.last.seq)+1, max(lock.Time, s.last.time))
	if isDaemon(s.program) && !running && s.last.seq > 0 && s.last.kind != history.KindStop {
		at := max(lock.Time, s.last.time)
		s.take(entryOf(history.Event{Time: at, Kind: history.KindLoss, Loss: &history.Loss{Kind: history.LossEnded, Since: at}}))
	}
	return nil
}

// readSegment reports whether the only loss after the last event is an unfinished frame.
func (s *stream) readSegment(seg segment) (torn bool) {
	path := filepath.Join(s.dir, seg.name)
	if s.place == "" {
		s.place = path
		if seg.first > 1 {
			s.lose(history.LossExpired, "")
		}
	}
	file, err := openFile(path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		s.lose(history.LossExpired, "") // just now
		return false
	}
	if err == nil {
		defer file.Close()
		begun := false
		err = scan(file, func(f *frame) bool {
			torn = f.json == nil && f.open && s.loss == nil
			switch {
			case f.json == nil:
				s.lose(history.LossDamaged, fmt.Sprintf("%s, byte %d", path, f.offset))
			case f.label == nil:
				if !begun && s.loss == nil {
					s.files = nil // the segment has them whole
				}
				begun = true
				s.event(f, seg)
				s.place = path
			case f.label.Format > history.Format:
				s.by = cmp.Or(s.by, f.label.By)
				s.lose(history.LossNewer, fmt.Sprintf("%s has format %d", path, f.label.Format))
				return false
			default:
				s.by = cmp.Or(f.label.By, s.by)
			}
			return true
		})
	}
	if err != nil {
		s.lose(history.LossDamaged, err.Error())
	}
	return torn && err == nil
}

func (s *stream) event(f *frame, seg segment) {
	if s.by == "" {
		s.by = f.source()
	}
	e := f.entry(s.by)
	if s.loss != nil && s.loss.Kind == history.LossExpired {
		s.reach(min(seg.first, f.seq), f.time)
	}
	s.reach(f.seq, f.time)
	s.take(e)
	s.last = entry{seq: e.seq, time: e.time, kind: e.kind}
}

// lose notes a loss. Consecutive losses are merged into the first, except that a newer format takes precedence over
// expiry.
func (s *stream) lose(kind history.LossKind, detail string) {
	if s.loss == nil || s.loss.Kind == history.LossExpired && kind == history.LossNewer {
		s.loss = &history.Loss{Kind: kind, Since: s.last.time, Detail: detail}
	}
}

// reach emits a loss event for anything that is missing before the event seq.
func (s *stream) reach(seq uint64, at history.Time) {
	if seq > s.last.seq+1 {
		s.lose(history.LossDamaged, s.place+" has lost events")
		s.loss.Events = seq - s.last.seq - 1
		s.last.seq = seq - 1
	}
	if s.loss != nil {
		s.take(entryOf(history.Event{Time: at, Kind: history.KindLoss, Loss: s.loss}))
		s.loss = nil
	}
}
