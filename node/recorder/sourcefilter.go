package recorder

import (
	"bytes"
	"cmp"
	"maps"
	"runtime"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/supervise"
)

// Filter selects events. The zero value selects all.
type Filter struct {
	// Since and Until limit the time range. Zero means no limit. The result for each source is contiguous, even if
	// its clock was set back. It begins with the context from before Since: the last start, stop and view, the full
	// text of all files, and the locations of the services if they are known.
	Since, Until history.Time
	// NoReplay leaves out [history.KindFile] and [history.KindRound].
	NoReplay bool
	// Only leaves out all other kinds, unless it is "".
	Only history.Kind
}

// entry is an event that may not have been decoded yet.
type entry struct {
	seq  uint64
	time history.Time
	kind history.Kind
	json []byte
	rest bool           // json has only what follows the source
	made *history.Event // instead of json
}

func entryOf(e history.Event) entry { return entry{seq: e.Seq, time: e.Time, kind: e.Kind, made: &e} }

// entry returns the event in a frame. If it is of the expected source, what is known is not decoded again.
func (f *frame) entry(by history.Source) entry {
	e := entry{seq: f.seq, time: f.time, kind: f.kind, json: f.json}
	if by != "" && string(f.by) == string(by) && bytes.HasPrefix(f.rest, []byte(",")) {
		e.json, e.rest = f.rest, true
	}
	return e
}

// copied returns an entry that can be decoded after the next frame has been read.
func (e *entry) copied() entry {
	c := *e
	c.json = bytes.Clone(e.json)
	if e.rest {
		c.json[0] = '{'
	}
	return c
}

// decodeInto decodes the event of a source.
func (e *entry) decodeInto(event *history.Event, by history.Source) {
	*event = (history.Event{Seq: e.seq, Time: e.time, Kind: e.kind})
	if e.made != nil {
		*event = *e.made
	} else if !decode(e.json, event) {
		loss := &history.Loss{Kind: history.LossDamaged, Since: e.time, Events: 1, Detail: "it is not JSON"}
		*event = history.Event{Seq: e.seq, Time: e.time, Kind: history.KindLoss, Loss: loss}
	}
	event.By = cmp.Or(event.By, by)
}

// sourceFilter applies a filter to the events of one source. It decodes only those that it keeps.
type sourceFilter struct {
	Filter
	by   history.Source
	kept []entry

	// The context from before the time range.
	base    map[history.Kind]entry
	moves   []entry // changes of services since the places in base
	files   []entry
	skipped uint64 // Seq of the last event
}

// take is given each event. It copies the JSON that it keeps.
func (s *sourceFilter) take(e entry) {
	if s.NoReplay && (e.kind == history.KindFile || e.kind == history.KindRound) || s.Only != "" && e.kind != s.Only {
		return
	}
	if s.kept != nil || s.Since == 0 || e.time >= s.Since {
		s.kept = append(s.kept, e.copied())
		return
	}
	s.skipped = max(s.skipped, e.seq)
	if s.base == nil {
		s.base = map[history.Kind]entry{}
	}
	switch e.kind { //nolint:exhaustive // other kinds are not needed as context
	case history.KindStart, history.KindStop:
		s.base[e.kind] = e.copied()
	case history.KindView:
		s.base[e.kind] = e.copied()
		delete(s.base, history.KindStop)
	case history.KindPlaces:
		s.base[e.kind], s.moves = e.copied(), nil
	case history.KindService:
		s.moves = append(s.moves, e.copied())
	case history.KindFile:
		s.files = append(s.files, e.copied())
	case history.KindLoss:
		if event := s.decoded(e.copied()); event.Loss != nil && event.Loss.Kind == history.LossEnded {
			s.kept = append(s.kept, entryOf(event)) // this loss extends into the range
		} else {
			delete(s.base, history.KindPlaces)
			s.moves = nil
		}
	}
}

func (s *sourceFilter) decoded(e entry) (event history.Event) {
	e.decodeInto(&event, s.by)
	return event
}

// updatePlaces applies the skipped moves to the locations of the services, if the range has later locations to
// compare them with.
func (s *sourceFilter) updatePlaces() {
	old, known := s.base[history.KindPlaces]
	delete(s.base, history.KindPlaces)
	if !slices.ContainsFunc(s.kept, func(e entry) bool { return e.kind == history.KindPlaces }) {
		return
	}
	places := history.Event{Kind: history.KindPlaces, Places: map[ha.SID]string{}}
	if known {
		maps.Copy(places.Places, s.decoded(old).Places)
	}
	for _, move := range s.moves {
		if e := s.decoded(move); e.ServiceChange != nil {
			places.Seq, places.Time, places.Node = e.Seq, e.Time, e.ServiceChange.Master
			places.Places[e.SID] = e.ServiceChange.To.Node
			if e.ServiceChange.To.Node == "" {
				delete(places.Places, e.SID)
			}
		}
	}
	s.base[history.KindPlaces] = entryOf(places)
}

// begin inserts the context before the first event of the range.
func (s *sourceFilter) begin() {
	if s.moves != nil {
		s.updatePlaces()
	}
	base := slices.SortedFunc(maps.Values(s.base), func(a, b entry) int { return cmp.Or(cmp.Compare(a.seq, b.seq), cmp.Compare(a.kind, b.kind)) })
	files := history.Files{}
	for _, e := range s.files {
		if event := s.decoded(e); event.File != nil {
			_ = files.Apply(*event.File) // without its base the file is left out
		}
	}
	for _, file := range files.Whole() {
		base = append(base, entryOf(history.Event{Seq: s.skipped, Time: s.Since, Kind: history.KindFile, File: &file}))
	}
	s.kept = slices.Insert(s.kept, 0, base...)
}

// end drops the events after Until, but keeps a loss that began within the range.
func (s *sourceFilter) end() {
	for s.Until != 0 && len(s.kept) > 0 {
		last := s.kept[len(s.kept)-1]
		if last.time <= s.Until {
			return
		}
		if last.kind == history.KindLoss {
			if event := s.decoded(last); event.Loss != nil && event.Loss.Since <= s.Until {
				return
			}
		}
		s.kept = s.kept[:len(s.kept)-1]
	}
}

// collect returns the events that the filters have kept, one source after the other.
func collect(sourceFilters []*sourceFilter) []history.Event {
	total := 0
	for _, s := range sourceFilters {
		s.begin()
		s.end()
		total += len(s.kept)
	}
	events := make([]history.Event, total)
	rest := events
	var decoders supervise.Group
	for _, s := range sourceFilters {
		for part := range slices.Chunk(s.kept, max(1000, len(s.kept)/runtime.GOMAXPROCS(0)+1)) {
			into := rest[:len(part)]
			rest = rest[len(part):]
			decoders.Go(supervise.History, func() {
				for i := range part {
					part[i].decodeInto(&into[i], s.by)
				}
			})
		}
	}
	decoders.Wait()
	return events
}
