package recorder

import (
	"bytes"
	"cmp"
	"maps"
	"runtime"
	"slices"
	"sync"

	"pveha/internal/history"
)

// Filter selects events. The zero value selects all.
type Filter struct {
	// Since and Until bound the stretch; zero is no bound. The stretch of a source has no holes, even if
	// its clock was set back. It begins with what it needs from before Since: the last start, stop and
	// view, the places if they still hold, and all files whole.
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
	made *history.Event // instead of json
}

func entryOf(e history.Event) entry { return entry{seq: e.Seq, time: e.Time, kind: e.Kind, made: &e} }

// decodeInto decodes the event of a source.
func (e *entry) decodeInto(event *history.Event, by history.Source) {
	if e.made != nil {
		*event = *e.made
	} else if !decode(e.json, event) {
		loss := &history.Loss{Kind: history.LossDamaged, Since: e.time, Events: 1, Detail: "it is not JSON"}
		*event = history.Event{Seq: e.seq, Time: e.time, Kind: history.KindLoss, Loss: loss}
	}
	event.By = cmp.Or(event.By, by)
}

// sieve applies a filter to the events of one source. It decodes only those that it keeps.
type sieve struct {
	Filter
	by      history.Source
	kept    []entry
	within  bool // the stretch has begun
	base    map[history.Kind]entry
	files   []entry // before the stretch
	skipped uint64  // Seq of the last event before the stretch
}

// take is given each event. It copies the JSON that it keeps.
func (s *sieve) take(e entry) {
	if s.NoReplay && (e.kind == history.KindFile || e.kind == history.KindRound) || s.Only != "" && e.kind != s.Only {
		return
	}
	if s.within || s.Since == 0 || e.time >= s.Since {
		s.begin()
		e.json = bytes.Clone(e.json)
		s.kept = append(s.kept, e)
		return
	}
	s.skipped = max(s.skipped, e.seq)
	if s.base == nil {
		s.base = map[history.Kind]entry{}
	}
	switch e.kind {
	case history.KindStart:
		clear(s.base)
		fallthrough
	case history.KindStop, history.KindView, history.KindPlaces:
		e.json = bytes.Clone(e.json)
		s.base[e.kind] = e
	case history.KindFile:
		e.json = bytes.Clone(e.json)
		s.files = append(s.files, e)
	case history.KindService, history.KindGuest:
		delete(s.base, history.KindPlaces)
	case history.KindLoss:
		delete(s.base, history.KindPlaces)
		var event history.Event
		if e.decodeInto(&event, s.by); event.Loss != nil && event.Loss.Kind == history.LossEnded {
			s.begin() // it lasts
			s.kept = append(s.kept, entryOf(event))
		}
	default:
	}
}

// begin starts the stretch with its base.
func (s *sieve) begin() {
	if s.within {
		return
	}
	s.within = true
	s.kept = slices.SortedFunc(maps.Values(s.base), func(a, b entry) int { return cmp.Or(cmp.Compare(a.seq, b.seq), cmp.Compare(a.kind, b.kind)) })
	files := history.Files{}
	for _, e := range s.files {
		var event history.Event
		if e.decodeInto(&event, s.by); event.File != nil {
			_ = files.Apply(*event.File) // without its base the file is left out
		}
	}
	for _, file := range files.Whole() {
		s.kept = append(s.kept, entryOf(history.Event{Seq: s.skipped, Time: s.Since, Kind: history.KindFile, File: &file}))
	}
	s.base, s.files = nil, nil
}

// end ends the stretch after its last event, or after a hole that begins in it.
func (s *sieve) end() {
	s.begin()
	for s.Until != 0 && len(s.kept) > 0 {
		last := s.kept[len(s.kept)-1]
		if last.time <= s.Until {
			return
		}
		if last.kind == history.KindLoss {
			var event history.Event
			if last.decodeInto(&event, s.by); event.Loss != nil && event.Loss.Since <= s.Until {
				return
			}
		}
		s.kept = s.kept[:len(s.kept)-1]
	}
}

// collect returns the events that the sieves have kept, one source after the other.
func collect(sieves []*sieve) []history.Event {
	total := 0
	for _, s := range sieves {
		s.end()
		total += len(s.kept)
	}
	events := make([]history.Event, total)
	rest := events
	var decoders sync.WaitGroup
	for _, s := range sieves {
		for part := range slices.Chunk(s.kept, max(1000, len(s.kept)/runtime.GOMAXPROCS(0)+1)) {
			into := rest[:len(part)]
			rest = rest[len(part):]
			decoders.Go(func() {
				for i := range part {
					part[i].decodeInto(&into[i], s.by)
				}
			})
		}
	}
	decoders.Wait()
	return events
}
