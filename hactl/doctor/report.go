package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pveha/hactl/snapshot"
	"pveha/internal/inert"
	"pveha/internal/store"
	"pveha/internal/version"
)

// ReportVersion is the version of [Report]. It changes when a key is removed or its meaning
// changes, but not when a key or a check is added.
const ReportVersion = 1

// Healthy is the result of a report that has nothing but notes.
const Healthy Severity = "healthy"

// Report is the answer of "ha-manager doctor". Scripts read its JSON form.
type Report struct {
	Version   int       `json:"version"`
	Node      string    `json:"node"`   // where the command ran
	Time      int64     `json:"time"`   // in seconds since 1970
	Result    Severity  `json:"result"` // the worst severity, or Healthy
	Nodes     int       `json:"nodes"`
	Resources int       `json:"resources"`
	Findings  []Finding `json:"findings"` // the worst first
	Skipped   []string  `json:"skipped,omitempty"`

	Protection Protection `json:"protection"`
	Stacks     Stacks     `json:"stacks"`
}

// Stacks are the versions of the two stacks that are installed on this node.
type Stacks struct {
	Go   string `json:"go" doc:"The version of pve-ha-go."`
	Perl string `json:"perl,omitempty" doc:"The version of pve-ha-manager; absent if it is not installed or not known."`
}

func (s Stacks) String() string {
	if s.Perl == "" {
		return "versions: pve-ha-go " + s.Go
	}
	return "versions: pve-ha-go " + s.Go + ", pve-ha-manager " + inert.Line(s.Perl)
}

// Report runs the checks of Doctor but those named in skip.
func (f *Facts) Report(skip []string) *Report {
	r := &Report{
		Version: ReportVersion, Node: f.Node, Time: f.Now.Unix(), Result: Healthy,
		Nodes: len(f.Nodes), Resources: len(f.Resources.ByID), Skipped: skip,
		Stacks: Stacks{Go: version.Number, Perl: f.local.perlPackage},
	}
	all := f.Run(Doctor)
	r.Protection = f.Protection()
	r.Findings = sumUp(slices.DeleteFunc(all, func(f Finding) bool { return slices.Contains(skip, f.Check) }))
	sortBySeverity(r.Findings)
	if len(r.Findings) > 0 && r.Findings[0].Severity != Note {
		r.Result = r.Findings[0].Severity
	}
	r.Protection.chooseNext(r.Findings)
	return r
}

// sumUp merges the findings about resources that have the same problem. For a misleading line, it keeps
// only the finding that names the effective value.
func sumUp(all []Finding) []Finding {
	type place struct {
		file string
		line int
	}
	type trouble struct {
		check, accepted string
		many            [2]string
	}
	explained, first, summed := map[place]bool{}, map[trouble]int{}, []Finding{}
	for _, f := range all {
		if f.Check == misleadingLine && f.File != path(store.FenceFile) {
			explained[place{f.File, f.Line}] = true
		}
	}
	for _, f := range all {
		key := trouble{f.Check, f.Accepted, f.many}
		switch i, again := first[key]; {
		case explained[place{f.File, f.Line}] && f.Check != misleadingLine:
		case again && f.many != [2]string{}:
			summed[i].SIDs = append(summed[i].SIDs, f.SIDs...)
			summed[i].Subjects = append(summed[i].Subjects, f.Subjects...)
		default:
			first[key], summed = len(summed), append(summed, f)
		}
	}
	for i, f := range summed {
		if f.many != [2]string{} && len(f.SIDs) > 1 {
			sids := slices.Compact(slices.Sorted(slices.Values(f.SIDs)))
			summed[i].SIDs, summed[i].Line, summed[i].Text = sids, 0, f.many[0]+snapshot.SomeOf(sids)+f.many[1]
			slices.Sort(f.Subjects)
			summed[i].Subjects = slices.Compact(f.Subjects)
		}
	}
	return summed
}

// maxLines is how many findings of one check are shown unless all are asked for.
const maxLines = 5

// Lines returns a line for each finding. Without all, it leaves out the notes that ask for no choice, and sums up what
// one check finds beyond its first few.
func (r *Report) Lines(all bool) (lines []string) {
	total, shown := map[string]int{}, map[string]int{}
	for _, f := range r.Findings {
		if f.Severity != Note {
			total[f.Check]++
		}
	}
	for _, f := range r.Findings {
		text := strings.TrimSuffix(f.String(), ".") + "."
		if f.Accepted != "" {
			text += " Accepted: " + f.Accepted
		} else if f.Advice != "" {
			text += " " + f.Advice + "."
		}
		if f.Severity == Note && !f.Undecided && !all {
			continue
		}
		shown[f.Check]++
		switch {
		case all:
		case shown[f.Check] > maxLines:
			continue
		case shown[f.Check] == maxLines && total[f.Check] > maxLines:
			text = fmt.Sprintf("%d more findings. --all shows them.", total[f.Check]-maxLines+1)
		}
		lines = append(lines, fmt.Sprintf("%s %s: %s", f.Severity, f.Check, inert.Line(text)))
	}
	return lines
}

// Summary returns the result in one line. Without all, it names the notes.
func (r *Report) Summary(all bool) string {
	counts := map[Severity]int{}
	var parts, notes []string
	accepted := 0
	for _, f := range r.Findings {
		if f.Accepted != "" {
			accepted++
		} else {
			counts[f.Severity]++
			if f.Severity == Note && !slices.Contains(notes, f.Check) {
				notes = append(notes, f.Check)
			}
		}
	}
	for _, s := range Severities {
		if s != Note && counts[s] > 0 {
			parts = append(parts, fmt.Sprintf("%s: %d", s, counts[s]))
		}
	}
	text := strings.Join(parts, ", ")
	if r.Result == Healthy {
		text = fmt.Sprintf("%s: %s, %s", Healthy, count(r.Nodes, "node"), count(r.Resources, "HA resource"))
	}
	if accepted > 0 {
		text += "; " + count(accepted, "accepted warning")
	}
	switch listed := "; notes (--all): " + strings.Join(notes, ", "); {
	case all || notes == nil:
	case len(text+listed) <= 80:
		text += listed
	default:
		text += "; " + count(counts[Note], "note") + " (--all)"
	}
	return text + inert.Line(unchecked(r.Findings))
}

func count(n int, what string) string {
	switch n {
	case 0:
		return "no " + what + "s"
	case 1:
		return "1 " + what
	}
	return strconv.Itoa(n) + " " + what + "s"
}
