package historyquery

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/timeline"
	"pveha/internal/inert"
)

// ReportVersion changes when a key of [Report] is removed or changes its meaning.
const ReportVersion = 1

// Report is the output of "history --json".
type Report struct {
	Version int             `json:"version"`
	Node    string          `json:"node"` // where the command ran
	Lines   []timeline.Line `json:"lines"`
	Omitted int             `json:"omitted"` // the number of older lines beyond the limit
	Unasked []Unasked       `json:"unasked"` // sorted by name
}

type printer struct {
	Request
	zone *time.Location
	day  string // of the last heading
}

func newPrinter(r Request, now time.Time) *printer { return &printer{Request: r, zone: now.Location()} }

func (p *printer) inZone(l timeline.Line) timeline.Line {
	l.Time = l.Time.In(p.zone)
	if !l.Until.IsZero() {
		l.Until = l.Until.In(p.zone)
	}
	return l
}

// lines prints the lines as text, or as one JSON object each.
func (p *printer) lines(lines []timeline.Line) error {
	var out bytes.Buffer
	for _, l := range lines {
		l = p.inZone(l)
		if p.JSON {
			data, err := p.Format.InStream().Encode(l)
			if err != nil {
				return err
			}
			out.WriteString(inert.Text(string(data)))
			continue
		}
		// The heading includes the time zone, so a daylight saving change also starts a new
		// heading.
		if day := l.Time.Format("Mon 2006-01-02 MST"); day != p.day {
			if p.day != "" {
				fmt.Fprintln(&out)
			}
			fmt.Fprintln(&out, day)
			p.day = day
		}
		if clock := l.Time.Format(time.TimeOnly) + " "; p.Columns > 0 {
			out.WriteString(cmdline.Fill(clock, strings.Repeat(" ", len(clock)), inert.Line(l.Text), p.Columns))
		} else {
			fmt.Fprintln(&out, clock+inert.Line(l.Text))
		}
	}
	_, err := out.WriteTo(p.Out)
	return err
}

func (p *printer) report(node string, lines []timeline.Line, omitted int, unasked []Unasked) error {
	report := Report{Version: ReportVersion, Node: node, Lines: make([]timeline.Line, len(lines)), Omitted: omitted, Unasked: unasked}
	for i, l := range lines {
		report.Lines[i] = p.inZone(l)
	}
	data, err := p.Format.Encode(report)
	if err != nil {
		return err
	}
	_, err = fmt.Fprint(p.Out, inert.Text(string(data)))
	return err
}

func (p *printer) note(text string) { fmt.Fprintln(p.Err, inert.Line(text)) }

func (p *printer) unasked(nodes []Unasked) {
	for _, u := range nodes {
		p.note("the record of " + u.Node + " is missing: " + u.Reason)
	}
}
