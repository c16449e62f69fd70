package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pveha/internal/history"
)

// gap is a period for which the record of a source may lack events.
type gap struct {
	from, until history.Time // until is 0 if the gap has not ended
	why         string
	vague       bool // the gap began at an unknown time after from
	loss        bool // events were lost, so even a short gap is reported
}

// coverage tracks the periods in which a source was recording. The LRM is the change recorder of
// its node, so a period in which the node cannot see the cluster is a gap in the LRM's record.
type coverage struct {
	by    history.Source
	first *history.Event
	last  history.Time
	gaps  []gap

	running bool // the daemon has recorded a start, but no exit yet
	boot    string
	starts  []history.Time
}

// name returns the name of the source's program for use in a message.
func (c *coverage) name() string {
	if p := c.by.Program(); p == history.Manager || p == history.Observer {
		return string(p)
	}
	return strings.ToUpper(string(c.by.Program()))
}

func (c *coverage) lastGap() *gap {
	if len(c.gaps) == 0 {
		return nil
	}
	return &c.gaps[len(c.gaps)-1]
}

func (c *coverage) sees() bool { return len(c.gaps) == 0 || c.lastGap().until != 0 }

func (c *coverage) open(g gap) {
	if c.sees() {
		c.gaps = append(c.gaps, g)
	}
}

func (c *coverage) end(at history.Time) {
	if !c.sees() {
		c.lastGap().until = max(at, 1)
	}
}

func (c *coverage) follow(e *history.Event) {
	witness := c.by.Program().IsWitness()
	switch k := e.Kind; {
	case k == history.KindStart && e.Start != nil:
		if c.running && witness {
			c.open(gap{from: c.last, why: "it had ended without recording that", vague: true})
		}
		c.running, c.boot, c.starts = true, e.Start.Boot, append(c.starts, e.Time)
	case k == history.KindStop:
		c.running = false
		if witness {
			c.open(gap{from: e.Time, why: "its " + c.name() + " had stopped"})
		}
	case k == history.KindView && e.View != nil && witness:
		if e.View.Quorate {
			c.end(e.Time)
		} else {
			c.open(gap{from: e.Time, why: either(e.View.Files, "it had no quorum", "its cluster file system did not answer")})
		}
	case k == history.KindLoss && e.Loss != nil:
		c.lose(e)
	}
	c.last = e.Time
}

func (c *coverage) lose(e *history.Event) {
	l := e.Loss
	g := gap{from: cmp.Or(l.Since, c.last, e.Time), until: max(e.Time, 1), loss: true}
	what := "events"
	if l.Events > 0 {
		what = fmt.Sprint(l.Events, either(l.Events == 1, " event", " events"))
	}
	program := c.name()
	what += " of its " + program
	switch l.Kind {
	case history.LossEnded:
		if c.by.Program().IsWitness() {
			c.open(gap{from: g.from, why: "its " + program + " does not run, and has not recorded its end", vague: true})
		}
		return
	case history.LossExpired:
		g.why = "older " + what + " were deleted"
	case history.LossPaused:
		g.why = "its " + program + " stood still"
	case history.LossUnwritten:
		g.why = what + " could not be written"
	case history.LossNewer:
		g.why = what + " are in the format of a newer release"
	case history.LossDamaged:
		fallthrough
	default:
		g.why = what + " cannot be read"
	}
	if l.Detail != "" {
		g.why += " (" + l.Detail + ")"
	}
	at := len(c.gaps)
	if !c.sees() {
		at-- // keep the open gap last
	}
	c.gaps = slices.Insert(c.gaps, at, g)
}

// covers reports whether this source recorded the cluster throughout a gap of another source.
func (c *coverage) covers(g gap) bool {
	overlaps := func(own gap) bool {
		return (g.until == 0 || own.from < g.until) && (own.until == 0 || own.until > g.from) && own.counts()
	}
	return c.by.Program().IsWitness() && c.first.Time <= g.from && !slices.ContainsFunc(c.gaps, overlaps)
}

// shortGap is the longest gap that is not reported, such as the restart of a daemon. comparePlaces
// still detects a move during such a gap.
const shortGap = 10 * second

func (g gap) counts() bool { return g.loss || g.until == 0 || g.until-g.from > shortGap }

// gaps returns an account for each gap of each source.
func gaps(sources []*reader, accounts []*account) (reported []*account) {
	lost := map[string][]history.Time{}
	for _, a := range accounts {
		if a.What == Lost {
			lost[a.Node] = append(lost[a.Node], a.at)
		}
	}
	for _, s := range sources {
		for i := range s.gaps {
			// An idle node records nothing, so its last event may be long before its failure. Use
			// the time at which the other nodes lost it.
			g, times := &s.gaps[i], lost[s.by.Node()]
			if n, _ := slices.BinarySearch(times, g.from); g.vague && n < len(times) && (g.until == 0 || times[n] < g.until) {
				g.from, g.vague = times[n], false
			}
		}
	}
	handOver(sources)
	for _, s := range sources {
		if f := s.first; f.Kind == history.KindStart && f.Seq <= 1 && s.by.Program().IsWitness() && !takesOver(s, sources) {
			reported = append(reported, &account{Line: Line{What: Begin, Node: s.by.Node(), By: s.by, Text: "the record of " + s.by.Node() + " begins"}, at: f.Time})
		}
		for _, g := range s.gaps {
			if g.counts() {
				reported = append(reported, gapAccount(s, g, sources))
			}
		}
	}
	return reported
}

// observerOf returns the source of the observer on the same node as an LRM, or nil.
func observerOf(lrm *reader, sources []*reader) *reader {
	for _, s := range sources {
		if lrm.by.Program() == history.LRM && s.by == history.SourceOf(lrm.by.Node(), history.Observer) {
			return s
		}
	}
	return nil
}

// takesOver reports whether an LRM continues with a record that an observer has begun.
func takesOver(s *reader, sources []*reader) bool {
	o := observerOf(s, sources)
	return o != nil && o.first.Time < s.first.Time
}

// handOver ends the last gap of each observer where the LRM of its node begins to record.
func handOver(sources []*reader) {
	for _, s := range sources {
		if o := observerOf(s, sources); o != nil && !o.sees() {
			if n, _ := slices.BinarySearch(s.starts, slices.Max(append(o.starts, 0))); n < len(s.starts) {
				o.end(max(s.starts[n], o.lastGap().from))
			}
		}
	}
}

func gapAccount(s *reader, g gap, sources []*reader) *account {
	a := &account{Line: Line{What: Gap, Node: s.by.Node(), By: s.by}, at: g.from}
	length := ", from here on"
	if g.until != 0 {
		a.Until, length = g.until.Time(), either(g.vague, ", of up to ", ", of ")+span(g.until-g.from)
	}
	if g.until != 0 && g.until-g.from < second {
		length = ""
	}
	for _, other := range sources {
		if other.by.Node() != a.Node && s.by.Program().IsWitness() && other.covers(g) {
			a.FilledBy = append(a.FilledBy, other.by.Node())
		}
	}
	slices.Sort(a.FilledBy)
	a.Text = fmt.Sprintf("gap in the record of %s%s: %s", a.Node, length, g.why)
	if a.FilledBy != nil {
		a.Text += "; filled from " + strings.Join(a.FilledBy, ", ")
	}
	return a
}
