package recording

import (
	"maps"

	"pveha/internal/history"
)

// nodeRecord follows the record of one LRM.
type nodeRecord struct {
	record []history.Event
	next   int

	view  history.View
	files history.Files
	// behind means that the node lost quorum and may still be reading a stale status. unsure means
	// that events are missing and the status has not been recorded since.
	behind, unsure bool
}

func newNodeRecord(record []history.Event) *nodeRecord {
	return &nodeRecord{record: record, files: history.Files{}}
}

// sees reports whether the node's recorded files reflect the current state of the cluster.
func (w *nodeRecord) sees() bool {
	_, known := w.files[fileStatus]
	return w.view.Quorate && known && !w.behind && !w.unsure
}

// nextTime returns the time of its next event, at most limit.
func (w *nodeRecord) nextTime(limit history.Time) history.Time {
	if w.next == len(w.record) {
		return limit
	}
	return min(limit, w.record[w.next].Time)
}

// advance applies the events up to time t, and reports whether any of them changed the view or a
// file.
func (w *nodeRecord) advance(t history.Time) (changed bool) {
	for w.next < len(w.record) && w.record[w.next].Time <= t {
		changed = w.take() || changed
	}
	return changed
}

func (w *nodeRecord) take() (changed bool) {
	e := &w.record[w.next]
	w.next++
	switch k := e.Kind; {
	case k == history.KindView && e.View != nil:
		w.view = *e.View
		w.behind = w.behind || !e.View.Quorate
		return true
	case k == history.KindFile && e.File != nil:
		err := w.files.Apply(*e.File) // after an error, the file counts as unknown
		w.unsure = w.unsure && (err != nil || e.File.Name != fileStatus)
		return true
	case k == history.KindPlaces, k == history.KindService, k == history.KindNode:
		w.behind = w.behind && !w.view.Quorate
	case k == history.KindStart, k == history.KindStop:
		w.view, w.behind = history.View{}, false
	case k == history.KindLoss:
		w.unsure = true
	}
	return false
}

func (w *nodeRecord) moment(t history.Time) Moment {
	return Moment{Time: t, By: w.record[0].By.Node(), View: w.view, Files: maps.Clone(w.files)}
}

// shift is an interval in which the recording uses the record of one node. The record is nil in a gap.
type shift struct {
	record      []history.Event
	from, until history.Time
}

// watch is an interval in which an LRM had a current view of the cluster.
type watch struct {
	shift
	lasts bool // the interval is open-ended: the record simply has no later event
}

// watchesOf returns the intervals in which an LRM had a current view of the cluster. If the LRM
// died or events were lost, the interval ends at the last preceding event.
func watchesOf(record []history.Event) (watches []watch) {
	w, seeing := newNodeRecord(record), false
	for i, e := range record {
		w.take()
		switch sees, last := w.sees(), len(watches)-1; {
		case sees && !seeing:
			watches = append(watches, watch{shift{record, e.Time, e.Time + 1}, true})
		case sees:
			watches[last].until = e.Time + 1
		case seeing && e.Loss != nil && e.Loss.Kind != history.LossEnded: // lost events may have the same time as the last one
			watches[last].until, watches[last].lasts = record[i-1].Time, false
		case seeing && (e.Kind == history.KindStart || e.Kind == history.KindLoss):
			watches[last].until, watches[last].lasts = record[i-1].Time+1, false
		case seeing:
			watches[last].until, watches[last].lasts = e.Time, false
		}
		seeing = w.sees()
	}
	return watches
}

// shiftsOf covers the recording while switching between nodes as rarely as possible, because two nodes
// never see a change at exactly the same time.
func shiftsOf(watches []watch, from, until history.Time) (shifts []shift) {
	for t := from; t <= until; t = shifts[len(shifts)-1].until {
		var best *watch
		next := until + 1
		for i := range watches {
			switch w := &watches[i]; {
			case w.from > t:
				next = min(next, w.from)
			case (w.until > t || w.lasts) && (best == nil || w.until > best.until):
				best = w
			}
		}
		s := shift{from: t, until: next}
		if best != nil {
			s.record = best.record
			if best.until > t {
				s.until = best.until
			}
		}
		if n := len(shifts); n > 0 && s.record == nil && shifts[n-1].record == nil {
			shifts[n-1].until = s.until
		} else {
			shifts = append(shifts, s)
		}
	}
	return shifts
}
