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
	index int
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
		fixes, next := c.fixes(indexes), 0
		for _, i := range indexes {
			for next < len(fixes) && fixes[next].index < i {
				next++
			}
			by := c.correction(i, fixes[max(next-1, 0):min(next+1, len(fixes))])
			if by == 0 {
				continue
			}
			if corrected == nil {
				corrected = slices.Clone(events)
			}
			shift(&corrected[i], by)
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

// fixes returns those of a source. A difference counts only if it has lasted from one status to another:
// a single one may reach a node late, with the files that win a join.
func (c *clocks) fixes(indexes []int) (fixes []fix) {
	for _, i := range indexes {
		e := &c.events[i]
		if s, seen := sightOf(e); seen && len(c.readings[s]) > 1 {
			fixes = append(fixes, fix{i, e.Stamp, c.agreed(c.readings[s]) - e.Time})
		}
	}
	for rest := fixes; len(rest) > 0; {
		first, end := rest[0], 1
		for end < len(rest) && alike(rest[end].by, first.by) {
			end++
		}
		if lasted := rest[end-1].stamp != first.stamp; !lasted || alike(first.by, 0) {
			for i := range rest[:end] {
				rest[i].by = 0
			}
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

// correction returns that of the nearer of the fixes around an event. From too far away it does not hold:
// the clock may have been set in between.
func (c *clocks) correction(index int, around []fix) history.Time {
	if len(around) == 0 {
		return 0
	}
	away := func(f fix) history.Time { return distance(c.events[f.index].Time, c.events[index].Time) }
	near := slices.MinFunc(around, func(a, b fix) int { return cmp.Compare(away(a), away(b)) })
	if enclosed := len(around) == 2 && alike(around[0].by, around[1].by); enclosed || away(near) < distance(near.by, 0)/2 {
		return near.by
	}
	return 0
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
