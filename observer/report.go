package observer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// Report is the output of "report". Scripts read its JSON form.
type Report struct {
	Node    string    `json:"node"`
	Since   time.Time `json:"since,omitzero"` // the oldest event that is kept
	Seconds int64     `json:"watched_seconds"`
	// Blind is the time since then in which nothing was recorded.
	Blind    int64 `json:"gap_seconds"`
	Watching bool  `json:"watching"`

	Same        int            `json:"same"`
	NotCompared map[string]int `json:"not_compared"` // by the reason
	Listed      []Difference   `json:"listed"`
	Findings    []Difference   `json:"findings"`
	Recoveries  []Recovery     `json:"recoveries"`
	// Interventions are the recoveries for which pve-ha-go would have needed an administrator.
	Interventions []Intervention `json:"interventions"`

	CanSwitch bool     `json:"can_switch"`
	Checks    []string `json:"checks"` // those of pve-ha-switch that are not "ok"
}

// Difference is a differing decision with its time.
type Difference struct {
	Time time.Time `json:"time"`
	history.Difference
}

// Recovery is an observed recovery, with the time at which the Perl stack started the guests.
type Recovery struct {
	Time time.Time `json:"time"`
	history.Recovery
}

// NewReport summarizes the record of an observer. [Report.SetSwitch] adds the result of the switch check.
func NewReport(node string, events []history.Event, now time.Time) *Report {
	r := &Report{Node: node, NotCompared: map[string]int{}, Listed: []Difference{}, Findings: []Difference{}, Recoveries: []Recovery{}, Checks: []string{}}
	r.Interventions = []Intervention{}
	if len(events) == 0 {
		return r
	}
	r.Since, r.Watching = events[0].Time.Time(), true
	var blind time.Duration
	for _, line := range timeline.Build(events) {
		switch {
		case line.What != timeline.Gap || line.Time.Before(r.Since):
		case line.Until.IsZero():
			r.Watching, blind = false, blind+now.Sub(line.Time)
		default:
			blind += line.Until.Sub(line.Time)
		}
	}
	r.Blind, r.Seconds = int64(blind.Seconds()), int64(max(now.Sub(r.Since)-blind, 0).Seconds())
	for i := range events {
		if e := &events[i]; e.Compared != nil {
			r.add(e.Time.Time(), e.Compared)
		}
	}
	return r
}

func (r *Report) add(at time.Time, c *history.Compared) {
	r.Same += c.Same
	for why, count := range c.Unseen {
		r.NotCompared[why] += count
	}
	for _, d := range c.Differences {
		if d.Kind == "" {
			r.Findings = append(r.Findings, Difference{at, d})
		} else {
			r.Listed = append(r.Listed, Difference{at, d})
		}
	}
	for _, recovery := range c.Recoveries {
		started := secondsBefore(at, recovery.Ago)
		recovery.Ago = 0 // the time includes it
		r.Recoveries = append(r.Recoveries, Recovery{started, recovery})
	}
	for _, intervention := range c.Interventions {
		started := secondsBefore(at, intervention.Ago)
		intervention.Ago = 0
		r.Interventions = append(r.Interventions, Intervention{started, intervention})
	}
}

func secondsBefore(at time.Time, seconds ha.Seconds) time.Time {
	return at.Add(-time.Duration(seconds) * time.Second)
}

// Text returns the report for display.
func (r *Report) Text() string {
	var p cmdline.Page
	switch {
	case r.Since.IsZero():
		p.Say("Nothing is recorded on %s: see 'systemctl status pve-ha-observer', and HISTORY_MAX_SIZE in /etc/default/pve-ha-manager.", r.Node)
	case r.Blind > 0:
		p.Say("%s has watched for %s since %s, and has missed %s.", r.Node, span(r.Seconds), r.Since.Format(time.DateTime), span(r.Blind))
	default:
		p.Say("%s has watched for %s, since %s.", r.Node, span(r.Seconds), r.Since.Format(time.DateTime))
	}
	if !r.Since.IsZero() && !r.Watching {
		p.Say("It does not watch now: 'pve-ha-observer history --local' says why.")
	}
	r.decisions(&p)
	r.forecast(&p)
	p.WriteString("\n")
	p.Say("%s", map[bool]string{true: "This node could switch to pve-ha-go.", false: "This node could not switch to pve-ha-go now."}[r.CanSwitch])
	for _, check := range r.Checks {
		p.Item("- ", check)
	}
	return p.String()
}

func (r *Report) decisions(p *cmdline.Page) {
	var unseen []string
	open := 0
	for _, why := range slices.Sorted(maps.Keys(r.NotCompared)) {
		open, unseen = open+r.NotCompared[why], append(unseen, fmt.Sprintf("%d, because %s.", r.NotCompared[why], why))
	}
	fmt.Fprintf(&p.Builder, "\nDecisions of the Perl master, beside those of pve-ha-go\n%7d the same\n%7d different, as intended\n%7d different, and not explained\n%7d not compared\n",
		r.Same, len(r.Listed), len(r.Findings), open)
	listDifferences(p, "Different, and not explained", r.Findings)
	if n := len(r.Findings); n > 0 {
		const layout = "2006-01-02T15:04:05Z"
		fmt.Fprintf(&p.Builder, "\nPlease report that as a bug of pve-ha-go, with the file that this writes:\n  pve-ha-observer history --local --export findings.history --since %s --until %s\n",
			r.Findings[0].Time.Add(-10*time.Minute).UTC().Format(layout), r.Findings[n-1].Time.Add(time.Minute).UTC().Format(layout))
	}
	listDifferences(p, "Different, as intended", r.Listed)
	p.List("Not compared", unseen)
}

func listDifferences(p *cmdline.Page, title string, all []Difference) {
	if len(all) > 0 {
		p.WriteString("\n" + title + "\n")
	}
	for _, d := range all {
		p.Item("- ", fmt.Sprintf("%s %s, which was: %s", d.Time.Format(time.DateTime), d.Subject, d.Before))
		p.Item("    Perl:      ", d.Perl)
		p.Item("    pve-ha-go: ", d.Native)
		if d.Kind != "" {
			p.Item("    Reason:    ", d.Why+" ("+d.Kind+")")
		}
	}
}

// span returns a number of seconds in the largest unit of which there are three.
func span(seconds int64) string {
	for _, unit := range []struct {
		name    string
		seconds int64
	}{{"days", 86400}, {"hours", 3600}, {"minutes", 60}} {
		if seconds >= 3*unit.seconds {
			return fmt.Sprintf("%d %s", seconds/unit.seconds, unit.name)
		}
	}
	return fmt.Sprintf("%d s", seconds)
}

// SetSwitch takes the verdict and the output of the check of pve-ha-switch.
func (r *Report) SetSwitch(may bool, output string) {
	r.CanSwitch = may
	for line := range strings.Lines(output) {
		if fields := strings.Fields(line); len(fields) > 2 && fields[0] != "ok" {
			r.Checks = append(r.Checks, map[bool]string{true: "warning, "}[fields[0] == "warn"]+fields[1]+": "+strings.Join(fields[2:], " "))
		}
	}
}
