package historyquery

import (
	"context"
	"slices"
	"time"

	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/recorder"
)

const (
	// pollInterval is the interval at which the local record is checked for changes.
	pollInterval = time.Second
	// minLineAge is the age that a line must reach before it is printed, because its cause may be
	// recorded a little later.
	minLineAge = 5 * time.Second
	// askAgain is the interval at which the other nodes are queried while the local record does not
	// change.
	askAgain = time.Minute
	// window is the maximum age of a printed line. It applies to the initial output without
	// --since, and to lines that arrive late.
	window = time.Hour
	// shift is how much the time of a line may change when another node's record of the same event
	// arrives.
	shift = 30 * time.Second
)

// follow prints lines as they come, until ctx ends.
func (m *Machine) follow(ctx context.Context, r Request) error {
	g, p := gatherer{Machine: m, local: r.Local, timeout: r.Timeout}, newPrinter(r, m.Clock.Now())
	if r.Since.IsZero() {
		r.Since = m.Clock.Now().Add(-window)
	}
	reported := printed{}
	var stamp string
	var due time.Time
	var missing []Unasked
	for {
		now := m.Clock.Now()
		if next := recorder.Stamp(m.Dir); next != stamp {
			stamp = next
			if due.After(now.Add(minLineAge)) {
				due = now.Add(minLineAge)
			}
		}
		if !now.Before(due) {
			events, unasked, err := g.gather(ctx, r.around())
			if ctx.Err() != nil {
				return nil //nolint:nilerr // that is how it ends
			} else if err != nil {
				return err
			}
			p.unasked(slices.DeleteFunc(slices.Clone(unasked), func(u Unasked) bool {
				return slices.ContainsFunc(missing, func(known Unasked) bool { return known.Node == u.Node })
			}))
			missing, due = unasked, now.Add(askAgain)
			lines, _ := r.pick(timeline.Build(events))
			if young := slices.IndexFunc(lines, func(l timeline.Line) bool { return now.Sub(l.Time).Abs() < minLineAge }); young >= 0 {
				lines, due = lines[:young], now.Add(minLineAge)
			}
			if err := p.lines(reported.add(lines)); err != nil {
				return err
			}
			if start := now.Add(-window); start.After(r.Since) {
				r.Since = start
				reported.forget(TimeRange{Since: start.Add(-shift)})
			}
		}
		if m.Clock.Sleep(ctx, pollInterval) != nil {
			return nil //nolint:nilerr // that is how it ends
		}
	}
}

// lineKey identifies a line, even if further events change its text.
type lineKey struct {
	what timeline.What
	sid  ha.SID
	node string
	by   history.Source // set only for a gap
}

// printed holds the latest version of each line that has been printed.
type printed map[lineKey][]timeline.Line

// add returns the lines that have not been printed yet. Each printed line matches at most one current
// line, so an event that happens twice is printed twice.
func (p printed) add(lines []timeline.Line) (fresh []timeline.Line) {
	free := printed{}
	for t, old := range p {
		free[t] = old
		delete(p, t)
	}
	known := make([]bool, len(lines))
	for _, same := range []func(old, l *timeline.Line) bool{identical, alike} {
		for i := range lines {
			t := lineKeyOf(&lines[i])
			if at := slices.IndexFunc(free[t], func(old timeline.Line) bool { return !known[i] && same(&old, &lines[i]) }); at >= 0 {
				known[i], free[t] = true, slices.Delete(free[t], at, at+1)
			}
		}
	}
	for t, old := range free {
		p[t] = old
	}
	for i, l := range lines {
		p[lineKeyOf(&l)] = append(p[lineKeyOf(&l)], l)
		if !known[i] {
			fresh = append(fresh, l)
		}
	}
	return fresh
}

func lineKeyOf(l *timeline.Line) lineKey {
	if l.What == timeline.Gap {
		return lineKey{what: l.What, by: l.By}
	}
	return lineKey{what: l.What, sid: l.SID, node: l.Node}
}

func identical(old, l *timeline.Line) bool { return old.Time.Equal(l.Time) && old.Text == l.Text }

func alike(old, l *timeline.Line) bool {
	if l.What == timeline.Gap {
		return (old.Until.IsZero() || !old.Until.Before(l.Time)) && (l.Until.IsZero() || !l.Until.Before(old.Time))
	}
	return old.Time.Sub(l.Time).Abs() <= shift
}

func (p printed) forget(before TimeRange) {
	for t := range p {
		p[t] = slices.DeleteFunc(p[t], before.beginsAfter)
		if len(p[t]) == 0 {
			delete(p, t)
		}
	}
}
