package doctor

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/risks"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

// Severity says how bad a finding is.
type Severity string

// The severities.
const (
	Critical Severity = "critical" // guests are down, are not recovered, or can run twice
	Warning  Severity = "warning"  // the next failure would hurt, or a setting does not do what it says
	Unknown  Severity = "unknown"  // a check has got no answer
	Note     Severity = "note"     // usual in a healthy cluster
)

// Severities lists them, the worst first.
var Severities = []Severity{Critical, Warning, Unknown, Note}

// Finding is one result of a check. Scripts read its JSON form.
type Finding struct {
	Check    string   `json:"check"`
	Severity Severity `json:"severity"`
	File     string   `json:"file,omitempty"` // an absolute path
	Line     int      `json:"line,omitempty"` // from 1
	Nodes    []string `json:"nodes,omitempty"`
	SIDs     []ha.SID `json:"resources,omitempty"`
	Text     string   `json:"text"`   // what is wrong, and what it means
	Advice   string   `json:"advice"` // what to do
	// Actions are the commands in Advice that the web interface has a button or a panel for.
	Actions []remedy.Action `json:"actions,omitempty"`
	// Parts is Advice, divided at those commands.
	Parts []remedy.Part `json:"parts,omitempty"`
	// Remedy is the value from which Advice, Actions and Parts are rendered.
	Remedy remedy.Remedy `json:"-"`
	// Accepted is the reason for which an administrator has accepted a warning, which makes it a note.
	Accepted string `json:"accepted,omitempty"`
	// Subjects is the argument for "risk accept" that accepts a warning, or for "risk remove" if it is
	// accepted. It is empty if the warning names no resource or node, and nil for all other findings.
	Subjects []string `json:"subjects,omitzero"`
	// Undecided marks a note about a choice that the administrator has yet to make. It is always shown.
	Undecided bool `json:"undecided,omitempty"`

	// many is the text before and after the list of resources, if several have this trouble.
	many [2]string
	// choices is set for a finding that can be accepted in several ways. It has one list for each resource, of which any
	// risk accepts it, and the first is the narrowest. related are accepted together with them.
	choices [][]risks.Risk
	related []risks.Risk
	// unacceptable marks a warning that no accepted risk silences.
	unacceptable bool
	isPassing    bool   // see [Finding.passing]
	witness      string // the etcd member that it is about, if that is no node
	phrase       Phrase // see [Finding.withPhrase]
}

// String returns the text, after the place if there is one.
func (f Finding) String() string {
	switch {
	case f.Line > 0:
		return fmt.Sprintf("%s:%d: %s", f.File, f.Line, f.Text)
	case f.File != "":
		return f.File + ": " + f.Text
	}
	return f.Text
}

// Problems returns the findings that are more than a note.
func Problems(all []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return f.Severity == Note })
}

// onNodes names the nodes that the finding concerns.
func (f *Finding) onNodes(nodes ...string) *Finding {
	f.Nodes = nodes
	return f
}

// withRemedy replaces the advice of the check.
func (f *Finding) withRemedy(advice remedy.Remedy) *Finding {
	f.Remedy = advice
	return f
}

// withAdvice sets advice that is a finished text, and names no action.
func (f *Finding) withAdvice(advice string) *Finding { return f.withRemedy(remedy.Plain(advice)) }

// passing marks a finding that ends by itself, so that its advice is no next step.
func (f *Finding) passing() *Finding {
	f.isPassing = true
	return f
}

// aboutResources names the resources that the finding concerns.
func (f *Finding) aboutResources(sids []ha.SID) *Finding {
	f.SIDs = sids
	return f
}

// aboutResourceOnNode makes it a finding about a resource on one node, which can be accepted without hiding other nodes.
func (x *checkRun) aboutResourceOnNode(found *Finding, sid ha.SID, node string) {
	found.onNodes(node).aboutResources([]ha.SID{sid})
	x.addChoice(found, risks.OnNode(node, string(sid)), string(sid), node)
}

// addChoice adds an entry to [Finding.choices].
func (x *checkRun) addChoice(found *Finding, subjects ...string) {
	var choice []risks.Risk
	for _, subject := range subjects {
		choice = append(choice, risks.Risk{Check: x.check, Subject: subject})
	}
	found.choices = append(found.choices, choice)
}

// alsoAcceptedAs lets the risk of another check accept a finding without a subject, because both have the same cause.
func (f *Finding) alsoAcceptedAs(own, other string) {
	f.choices = [][]risks.Risk{{{Check: own, Subject: risks.NoSubject}, {Check: other, Subject: risks.NoSubject}}}
}

func (f *Finding) isAcceptable() bool {
	return (f.Severity == Warning || canBeVouchedFor(f.Check)) && !f.unacceptable
}

// canBeVouchedFor reports whether the notes of a check stand for missing evidence, which the administrator can supply by
// accepting them.
func canBeVouchedFor(check string) bool { return check == checkUnsure || check == checkNotExamined }

func sortBySeverity(findings []Finding) {
	slices.SortStableFunc(findings, func(a, b Finding) int {
		return cmp.Compare(slices.Index(Severities, a.Severity), slices.Index(Severities, b.Severity))
	})
}

// mergeableAs makes it a finding about one resource, which a report merges with equal ones. before and after are the
// text around the list of resources.
func (f *Finding) mergeableAs(sid ha.SID, before, after string) *Finding {
	if sid != "" {
		f.SIDs, f.many = []ha.SID{sid}, [2]string{before, after}
	}
	return f
}

// checkRun is one run of a check.
type checkRun struct {
	*Facts
	check string
	found []*Finding
}

// addFinding adds a finding with a text, and returns it so that the check can add details.
func (x *checkRun) addFinding(format string, args ...any) *Finding {
	return x.addFindingAt("", 0, format, args...)
}

// addFindingAt adds a finding about a file; line 0 is the whole file.
func (x *checkRun) addFindingAt(file string, line int, format string, args ...any) *Finding {
	found := &Finding{File: path(file), Line: line, Text: platform.Sprintf(format, args...)}
	if strings.HasPrefix(file, "/") { // each node has its own
		found.onNodes(x.Node)
	}
	x.found = append(x.found, found)
	return found
}

// path returns the full path of a file. A relative one is in the cluster file system.
func path(file string) string {
	if file == "" || strings.HasPrefix(file, "/") {
		return file
	}
	return snapshot.Path(file)
}

// findings runs the checks of a command, in the order of the table. It applies the accepted risks.
func (f *Facts) findings(command Command) iter.Seq2[*Check, *Finding] {
	return func(yield func(*Check, *Finding) bool) {
		for i := range Checks {
			c := &Checks[i]
			if c.Commands()&command == 0 {
				continue
			}
			for _, found := range f.examine(c, command) {
				if !yield(c, found) {
					return
				}
			}
		}
	}
}

func (f *Facts) examine(c *Check, command Command) []*Finding {
	if c.Needs&Quorum != 0 && !f.isCurrent() {
		return nil
	}
	severity := c.Severity
	if c.Needs&Resources != 0 && !f.hasResources() {
		severity = Note
	}
	x := &checkRun{Facts: f, check: c.Name}
	c.run(x)
	if c.Needs&Local != 0 && command&clusterWide != 0 {
		x.addPublished(func(found ha.NodeFinding) bool { return found.Check == c.Name })
	}
	for _, found := range x.found {
		found.Check, found.Severity, found.Remedy = c.Name, cmp.Or(found.Severity, severity), cmp.Or(found.Remedy, c.Advice)
		f.accept(found)
	}
	return x.found
}

// Run runs the checks of a command. The findings are sorted by file, in the order of the checks,
// and by line.
func (f *Facts) Run(command Command) []Finding {
	var all []Finding
	order := map[string]int{}
	for _, found := range f.findings(command) {
		f.postponeAdvice(found)
		found.Advice, found.Actions, found.Parts = found.Remedy.Render()
		if _, ok := order[found.File]; !ok {
			order[found.File] = len(order)
		}
		all = append(all, *found)
	}
	all = f.withoutRedundantAnswer(all)
	inStatus := func(f Finding) ha.SID { // its services have no lines
		if f.File != path(store.ManagerStatusFile) || len(f.SIDs) == 0 {
			return ""
		}
		return f.SIDs[0]
	}
	slices.SortStableFunc(all, func(a, b Finding) int {
		if c := cmp.Or(cmp.Compare(order[a.File], order[b.File]), cmp.Compare(a.Line, b.Line)); c != 0 {
			return c
		}
		return cmp.Compare(inStatus(a), inStatus(b))
	})
	return all
}

func sorted[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// span returns a number of seconds for display.
func span(seconds int64) string { return ha.Span(ha.Seconds(seconds)) }
