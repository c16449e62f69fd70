package metrics

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"pveha/hactl/doctor"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// Level is the exit status of a Nagios plugin.
type Level int

// The levels.
const (
	OK Level = iota
	Warning
	Critical
	Unknown
)

func (l Level) String() string { return [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[l] }

// weight orders the levels by severity. Unknown ranks above Warning, but must not hide a critical finding.
func (l Level) weight() int { return slices.Index([]Level{OK, Warning, Unknown, Critical}, l) }

// Verdict is the result of a check.
type Verdict struct {
	Level Level
	text  string
	data  []string // performance data
}

// Failed is the verdict of a check that could not be made.
func Failed(reason string) Verdict { return Verdict{Level: Unknown, text: reason} }

// Down is the verdict on a node whose cluster file system does not answer, so that HA does not work there.
func Down(reason string) Verdict { return Verdict{Level: Critical, text: reason} }

// maxText is the length of the text in bytes. With it the line fits the 1,024 bytes of older NRPE.
const maxText = 700

// String returns the output line of a Nagios plugin. It removes the characters that would end the line or
// start the performance data.
func (v Verdict) String() string {
	text := strings.Join(strings.FieldsFunc(v.text, func(r rune) bool { return r == '|' || r == ' ' || !unicode.IsPrint(r) }), " ")
	if len(text) > maxText {
		text = text[:maxText] + "..."
	}
	line := "HA " + v.Level.String() + " - " + strings.ToValidUTF8(text, "?")
	if len(v.data) > 0 {
		line += " | " + strings.Join(v.data, " ")
	}
	return line
}

// finding is one result of the check, with the nodes or services to which it applies.
type finding struct {
	level    Level
	text     string
	subjects []string
}

func (f finding) String() string {
	if len(f.subjects) == 0 {
		return f.text
	}
	return f.text + ": " + ha.Some(slices.Compact(slices.Sorted(slices.Values(f.subjects))), doctor.MaxSubjects)
}

type findings []finding

func (list *findings) add(level Level, phrase doctor.Phrase) {
	i := slices.IndexFunc(*list, func(f finding) bool { return f.level == level && f.text == phrase.Text })
	if i < 0 {
		i, *list = len(*list), append(*list, finding{level: level, text: phrase.Text})
	}
	if phrase.Subject != "" {
		(*list)[i].subjects = append((*list)[i].subjects, phrase.Subject)
	}
}

var levels = map[doctor.Severity]Level{doctor.Warning: Warning, doctor.Critical: Critical, doctor.Unknown: Unknown}

// addSignal adds a result of the table of checks. An accepted one is still named, but does not raise the level.
func (list *findings) addSignal(s doctor.Signal) {
	for _, phrase := range s.Phrases {
		level := levels[s.Level]
		if s.Accepted {
			level = OK
			phrase.Text += " (accepted)"
		}
		list.add(level, phrase)
	}
}

// supersedes reports whether a signal makes the answer redundant in the line: it is critical, or says why HA does not work at all.
func supersedes(s doctor.Signal, answer *doctor.Protection) bool {
	stopsHA := s.Check.Name == answer.Cause && len(answer.Losses) == 0
	isCritical := s.Level == doctor.Critical || s.Check.Severity == doctor.Critical
	return !s.Accepted && s.Phrases != nil && (isCritical || stopsHA)
}

// mentionProtection keeps a line that is OK from being read as "protected" if that is unknown, or if the lack is accepted.
func mentionProtection(list *findings, answer *doctor.Protection) {
	isOK := !slices.ContainsFunc(*list, func(f finding) bool { return f.level != OK })
	if isOK && (answer.State == doctor.ProtectionUnknown || answer.Accepted) {
		list.add(OK, doctor.Phrase{Text: answer.Phrase()})
	}
}

func (c *Monitor) mentionMaintenance(list *findings) {
	for _, n := range c.nodes {
		if n.State == ha.NodeMaintenance && n.Online && c.InUse() {
			list.add(OK, doctor.Phrase{Text: "in maintenance", Subject: n.Name})
		}
	}
}

// Check puts the results of the table of checks into one line, with the most severe first.
func (c *Monitor) Check() Verdict {
	var list findings
	answer := c.Protection()
	isExplained := slices.ContainsFunc(c.signals(), func(s doctor.Signal) bool { return supersedes(s, &answer) })
	for _, s := range c.signals() {
		if s.Check.Name != doctor.CheckNotProtected || !isExplained {
			list.addSignal(s)
		}
	}
	if c.Quorate {
		mentionProtection(&list, &answer)
		c.mentionMaintenance(&list)
		c.mentionGaps(&list)
	}
	slices.SortStableFunc(list, func(a, b finding) int { return cmp.Compare(b.level.weight(), a.level.weight()) })
	v := Verdict{data: c.performanceData()}
	var texts []string
	if len(list) > 0 && list[0].level != OK {
		v.Level = list[0].level
	} else {
		texts = append(texts, c.summary())
	}
	for _, f := range list {
		texts = append(texts, f.String())
	}
	v.text = strings.Join(texts, "; ")
	return v
}

func (c *Monitor) summary() string {
	text := fmt.Sprintf("%d of %d nodes online", c.online(), len(c.nodes))
	if !c.InUse() {
		return text + ", no resources to manage"
	}
	started := c.count(func(s snapshot.Service) bool { return s.State == "started" })
	return fmt.Sprintf("%s, master %s, %d of %d services started", text, c.masterNode(), started, len(c.services))
}

func (c *Monitor) online() (online int) {
	for _, n := range c.nodes {
		if n.Online {
			online++
		}
	}
	return online
}

func (c *Monitor) count(is func(snapshot.Service) bool) (n int) {
	for _, s := range c.services {
		if is(s) {
			n++
		}
	}
	return n
}

// performanceData always has the same labels in the same order, as graphing tools need it. U is a
// value that is not known.
func (c *Monitor) performanceData() []string {
	current := c.Quorate && !c.ManagerDamaged()
	services := func(label string, known bool, is func(snapshot.Service) bool) string {
		if !known {
			return label + "=U"
		}
		return fmt.Sprintf("%s=%d;;;0;%d", label, c.count(is), len(c.services))
	}
	age := "master_age=U"
	if current && c.masterHeartbeat().Given && c.InUse() {
		age = fmt.Sprintf("master_age=%ds", c.masterHeartbeat().Age)
	}
	return []string{
		fmt.Sprintf("nodes_online=%d;;;0;%d", c.online(), len(c.nodes)),
		services("started", current, func(s snapshot.Service) bool { return s.State == "started" }),
		services("error", current, func(s snapshot.Service) bool { return s.State == "error" }),
		services("recovering", current, func(s snapshot.Service) bool { return slices.Contains(recoveringStates, s.State) }),
		services("unguarded", current && c.Manager.TracksProtection(), c.runsUnprotected),
		age,
	}
}
