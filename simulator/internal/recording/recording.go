// Package recording loads an exported history of a real cluster. It reconstructs the state of the cluster
// at any moment as one of the nodes saw it, and identifies the gaps that no node has recorded. It
// simulates nothing.
package recording

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"

	"pveha/hactl/timeline"
	"pveha/internal/history"
	"pveha/node/recorder"
)

// Recording is the content of an export.
type Recording struct {
	From, Until history.Time
	Lines       []timeline.Line
	// Damage describes the unreadable parts of the export or the records, without duplicates.
	Damage []string

	nodes  []string // every node that appears in a view or has a record
	shifts []shift
	rounds []history.Event // the round and file events of the masters
}

// lastTime is the latest accepted event time, around the year 9000. Times after the year 9999
// cannot be encoded as JSON.
const lastTime = 222e12

// ErrEmpty means that an export has no event that can be read.
var ErrEmpty = errors.New("the export has no events that can be read")

// Read reads an export. Corrupt parts cause an error only if no readable event remains.
func Read(r io.Reader) (*Recording, error) {
	events, err := recorder.Decode(r, recorder.Filter{})
	if err != nil {
		return nil, err
	}
	return New(events)
}

// New builds a recording from events. The events of each source must be in order.
func New(events []history.Event) (*Recording, error) {
	n := &Recording{}
	possible := slices.DeleteFunc(slices.Clone(events), func(e history.Event) bool { return e.Time < 0 || e.Time > lastTime })
	if len(possible) < len(events) {
		n.Damage = []string{"events with a time that no clock has"}
	}
	events, n.Lines = possible, timeline.Build(possible)
	nodes, records := map[string]bool{}, map[history.Source][]history.Event{}
	for _, e := range events {
		if l := e.Loss; e.Kind == history.KindLoss {
			if l != nil && (l.Kind == history.LossDamaged || l.Kind == history.LossNewer) && l.Detail != "" && !slices.Contains(n.Damage, l.Detail) {
				n.Damage = append(n.Damage, l.Detail)
			}
		} else {
			if len(nodes) == 0 || e.Time < n.From {
				n.From = e.Time
			}
			n.Until, nodes[e.By.Node()] = max(n.Until, e.Time), true
		}
		if e.View != nil {
			for node := range e.View.Nodes {
				nodes[node] = true
			}
		}
		if e.By.Program() == history.CRM && (e.Kind == history.KindRound || e.Kind == history.KindFile) {
			n.rounds = append(n.rounds, e)
		}
		if own := records[e.By]; e.By.Program() == history.LRM {
			if len(own) > 0 { // its clock may have been set back
				e.Time = max(e.Time, own[len(own)-1].Time)
			}
			records[e.By] = append(own, e)
		}
	}
	switch {
	case len(nodes) == 0 && len(n.Damage) > 0:
		return nil, fmt.Errorf("%w: %s", ErrEmpty, n.Damage[0])
	case len(nodes) == 0:
		return nil, ErrEmpty
	}
	n.nodes = slices.Sorted(maps.Keys(nodes))
	var watches []watch
	for _, by := range slices.Sorted(maps.Keys(records)) {
		watches = append(watches, watchesOf(records[by])...)
	}
	n.shifts = shiftsOf(watches, n.From, n.Until)
	return n, nil
}

// Moments returns the first moment of the recording, and each one at which something may have changed.
func (n *Recording) Moments() iter.Seq[Moment] {
	return func(yield func(Moment) bool) {
		witnesses := map[history.Source]*nodeRecord{}
		for _, s := range n.shifts {
			if s.record == nil {
				if !yield(Moment{Time: s.from, nodes: n.nodes}) {
					return
				}
				continue
			}
			by := s.record[0].By
			if witnesses[by] == nil {
				witnesses[by] = newNodeRecord(s.record)
			}
			w := witnesses[by]
			for t, first := s.from, true; t < s.until; t, first = w.nextTime(s.until), false {
				if changed := w.advance(t); (changed || first) && !yield(w.moment(t)) {
					return
				}
			}
		}
	}
}

// At returns the moment at a time. Outside the recording it is a gap.
func (n *Recording) At(t history.Time) Moment {
	for _, s := range n.shifts {
		if s.from <= t && t < s.until && s.record != nil {
			w := newNodeRecord(s.record)
			w.advance(t)
			return w.moment(t)
		}
	}
	return Moment{Time: t, nodes: n.nodes}
}
