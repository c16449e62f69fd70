package story

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// All nodes see a change of the manager status within seconds. So a node whose time for it differs from that
// of most others has a wrong clock, and its events are moved by the difference.

// sight names a change of the manager status, in the same way on all nodes.
type sight struct {
	stamp ha.Epoch
	kind  history.Kind
	sid   ha.SID
	node  string
}

// reading is what the clock of a node has shown at a sight.
type reading struct {
	node string
	at   history.Time
}

// fix is an event that other nodes have too, and how far it is behind their time.
type fix struct {
	place int // in the record of its source
	stamp ha.Epoch
	by    history.Time
}

// clocks compares the clocks of the nodes.
type clocks struct {
	events   []history.Event
	sources  map[history.Source][]int // the indexes of their events
	readings map[sight][]reading
	setBack  map[string]bool // the record of the node shows that its clock was
}

// onOneClock returns the events, or a copy in which the times of wrong clocks are corrected.
func onOneClock(events []history.Event) []history.Event {
	c := readClocks(events)
	var corrected []history.Event
	for _, indexes := range c.sources {
		for place, by := range c.corrections(indexes) {
			if by == 0 {
				continue
			}
			if corrected == nil {
				corrected = slices.Clone(events)
			}
			shift(&corrected[indexes[place]], by)
		}
	}
	if corrected == nil {
		return events
	}
	return corrected
}

func readClocks(events []history.Event) *clocks {
	c := &clocks{events: events, sources: map[history.Source][]int{}, readings: map[sight][]reading{}, setBack: map[string]bool{}}
	for i := range events {
		e := &events[i]
		node, before := e.By.Node(), c.sources[e.By]
		if len(before) > 0 && e.Time < events[before[len(before)-1]].Time-apart {
			c.setBack[node] = true
		}
		c.sources[e.By] = append(before, i)
		s, seen := sightOf(e)
		if seen && !slices.ContainsFunc(c.readings[s], func(r reading) bool { return r.node == node }) {
			c.readings[s] = append(c.readings[s], reading{node, e.Time})
		}
	}
	return c
}

func sightOf(e *history.Event) (s sight, seen bool) {
	return sight{e.Stamp, e.Kind, e.SID, e.Node}, e.Stamp != 0 && !e.Late
}

// fixes returns those of a source. A difference counts only if the clock was seen to be set back, or if it has
// lasted from one status to another: a single one may reach a node late, with the files that win a join.
func (c *clocks) fixes(indexes []int) (fixes []fix) {
	var rest []fix
	for place, i := range indexes {
		e := &c.events[i]
		if s, seen := sightOf(e); seen && len(c.readings[s]) > 1 {
			by := c.agreed(c.readings[s]) - e.Time
			if alike(by, 0) {
				by = 0
			}
			rest = append(rest, fix{place, e.Stamp, by})
		}
	}
	setBack := c.setBack[c.events[indexes[0]].By.Node()]
	for len(rest) > 0 {
		first, end := rest[0], 1
		for end < len(rest) && alike(rest[end].by, first.by) {
			end++
		}
		if first.by == 0 || first.by > 0 && setBack || rest[end-1].stamp != first.stamp {
			fixes = append(fixes, rest[:end]...)
		}
		rest = rest[end:]
	}
	return fixes
}

// agreed returns the time that most nodes have. Of equally many it takes those whose clocks were never set
// back, and then the earliest.
func (c *clocks) agreed(readings []reading) history.Time {
	weight := func(r reading) (sum int) {
		for _, other := range readings {
			if alike(other.at, r.at) {
				sum += len(readings) + 1
				if !c.setBack[other.node] {
					sum++
				}
			}
		}
		return sum
	}
	if !slices.ContainsFunc(readings, func(r reading) bool { return !alike(r.at, readings[0].at) }) {
		return readings[0].at
	}
	return slices.MaxFunc(readings, func(a, b reading) int { return cmp.Or(weight(a)-weight(b), cmp.Compare(b.at, a.at)) }).at
}

// corrections returns one for each event of a source. That of a fix holds on both sides of it, until the record
// has a leap in which the clock may have been set, or another fix is nearer.
func (c *clocks) corrections(indexes []int) []history.Time {
	at := func(place int) history.Time { return c.events[indexes[place]].Time }
	by, nearest := make([]history.Time, len(indexes)), map[int]history.Time{}
	fixes := c.fixes(indexes)
	if !slices.ContainsFunc(fixes, func(f fix) bool { return f.by != 0 }) {
		return nil
	}
	for _, f := range fixes {
		by[f.place], nearest[f.place] = f.by, -1
	}
	for _, f := range fixes {
		for _, way := range []int{-1, 1} {
			for place := f.place + way; place >= 0 && place < len(indexes); place += way {
				leap, away := (at(place)-at(place-way))*history.Time(way), distance(at(place), at(f.place))
				other, reached := nearest[place]
				if leap < -apart || f.by != 0 && leap > distance(f.by, 0)/2 || reached && other <= away {
					break
				}
				by[place], nearest[place] = f.by, away
			}
		}
	}
	return by
}

func shift(e *history.Event, by history.Time) {
	e.Time += by
	if e.Loss != nil && e.Loss.Since != 0 {
		e.Loss = new(*e.Loss)
		e.Loss.Since += by
	}
}

func distance(a, b history.Time) history.Time { return max(a-b, b-a) }

func alike(a, b history.Time) bool { return distance(a, b) <= apart }
