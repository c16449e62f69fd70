// Package historyquery implements "ha-manager history". It collects the records of the nodes, merges them
// with package timeline, and prints or exports a time range. It also records who issues a command.
package historyquery

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/when"
	"pveha/node/recorder"
)

// Clock is the clock of this node, in the time zone for output.
type Clock interface {
	Now() time.Time
	Sleep(ctx context.Context, d time.Duration) error
}

// Machine is the node on which the command runs.
type Machine struct {
	Node  string
	Dir   string // the directory of the node's record
	Clock Clock
	// Peers returns the nodes of the cluster. It may fail or hang, as pmxcfs does.
	Peers func(ctx context.Context) ([]Peer, error)
	// Fetch is tried before ssh, if it is not nil.
	Fetch Fetch
}

// Fetch returns the output of "ha-manager history --local --export -" with the given options on
// another node. It returns [errors.ErrUnsupported] for a node that can be queried only over ssh.
type Fetch func(ctx context.Context, p Peer, options []string) (io.ReadCloser, error)

// TimeRange is the requested time range.
type TimeRange when.Stretch

// Request is a call of the command.
type Request struct {
	Subject string // a service, the number of a guest, a node, or ""
	Why     bool   // only the last move of the subject
	TimeRange
	JSON, Follow bool
	Format       cmdline.Format // with JSON
	Local        bool           // the other nodes are not asked
	Export       string         // a file, or "-"
	Brief        bool           // omit the recorded files and rounds from the export
	Limit        int            // the number of newest lines to show; 0 shows all
	Timeout      time.Duration  // for the answer of another node; 0 is the default
	Remember     string         // the file in which calls share the nodes that do not answer, or ""

	Out, Err io.Writer
	Columns  int // the terminal width for wrapping; 0 disables wrapping
}

// Run carries out a request.
func (m *Machine) Run(ctx context.Context, r Request) error {
	switch {
	case r.Export != "":
		return m.export(ctx, r)
	case r.Follow:
		return m.follow(ctx, r)
	}
	g := gatherer{Machine: m, local: r.Local, timeout: r.Timeout}
	if r.Remember != "" {
		g.silent = readSilentNodes(r.Remember, m.Clock)
	}
	events, unasked, err := g.gather(ctx, r.around())
	if err != nil {
		return err
	}
	lines, nothing := r.pick(timeline.Build(events))
	omitted := 0
	if r.Limit > 0 {
		omitted = max(len(lines)-r.Limit, 0)
	}
	lines = lines[omitted:]
	p := newPrinter(r, m.Clock.Now())
	if r.JSON {
		return p.report(m.Node, lines, omitted, unasked)
	}
	if err := p.lines(lines); err != nil {
		return err
	}
	if len(events) == 0 && r.Since.IsZero() && r.Until.IsZero() {
		nothing = "nothing is recorded: the daemons of this stack write to " + m.Dir + " unless HISTORY_MAX_SIZE is 0"
	}
	if nothing != "" {
		p.note(nothing)
	}
	if omitted > 0 {
		p.note(fmt.Sprintf("older events left out by --limit: %d", omitted))
	}
	p.unasked(unasked)
	return nil
}

// The margins that are read before and after a time range, so that the causes of its lines can be
// found.
const (
	before = time.Hour
	after  = 5 * time.Minute
)

// around returns the filter for the events that are needed to explain a time range.
func (s TimeRange) around() recorder.Filter {
	f := s.filter(before, after)
	f.NoReplay = true
	return f
}

func (s TimeRange) filter(before, after time.Duration) (f recorder.Filter) {
	if !s.Since.IsZero() {
		f.Since = max(history.At(s.Since.Add(-before)), 0)
	}
	if !s.Until.IsZero() {
		f.Until = max(history.At(s.Until.Add(after)), 1)
	}
	return f
}

func (s TimeRange) endsBefore(l timeline.Line) bool {
	return !s.Until.IsZero() && l.Time.After(s.Until)
}

// beginsAfter reports whether the range begins after a line. It is false for a gap that extends
// into the range.
func (s TimeRange) beginsAfter(l timeline.Line) bool {
	return l.Time.Before(s.Since) && (l.What != timeline.Gap || !l.Until.IsZero() && l.Until.Before(s.Since))
}

// pick returns the requested lines, and a notice if they do not answer the request.
func (r *Request) pick(lines []timeline.Line) (picked []timeline.Line, nothing string) {
	lines = slices.DeleteFunc(lines, r.endsBefore)
	subject := resolve(lines, r.Subject)
	answers := func(l timeline.Line) bool {
		return !r.beginsAfter(l) && (subject == "" || slices.Contains([]string{string(l.SID), l.Node, l.From}, subject))
	}
	nothing = "nothing is recorded"
	picked = lines
	switch {
	case r.Why:
		picked, nothing = timeline.Why(lines, ha.SID(subject)), "no move of "+subject+" is recorded"
	case subject != "":
		picked, nothing = timeline.About(lines, subject), fmt.Sprintf("nothing is recorded about a resource or node '%s'", subject)
	}
	if !slices.ContainsFunc(picked, answers) {
		if !r.Since.IsZero() || !r.Until.IsZero() {
			nothing += " in that time"
		}
		// Show the gaps, because the requested event may have happened in one of them.
		return slices.DeleteFunc(lines, func(l timeline.Line) bool { return l.What != timeline.Gap || l.FilledBy != nil || r.beginsAfter(l) }), nothing
	}
	if r.Why {
		return picked, "" // include the causes from before the time range
	}
	return slices.DeleteFunc(picked, r.beginsAfter), ""
}

// resolve returns the service ID for the number of a guest. It uses the record, because the guest
// may have been deleted or pmxcfs may be down.
func resolve(lines []timeline.Line, subject string) string {
	if subject == "" || strings.Trim(subject, "0123456789") != "" {
		return subject
	}
	for _, l := range slices.Backward(lines) {
		if _, id, _ := strings.Cut(string(l.SID), ":"); id == subject {
			return string(l.SID)
		}
	}
	return subject
}
