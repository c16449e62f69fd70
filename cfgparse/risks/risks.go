// Package risks reads and edits go-risks.cfg: the warnings of "ha-manager doctor" that an administrator has
// accepted. Each line has the name of a check, a resource or a node, and the reason:
//
//	cannot-start vm:100 Its disk is local on purpose.
//
// A subject such as "node3/vmbr0" names one thing on one node. A line that releases before 0.20 would report as an error
// begins with a mark, which makes it a comment to them:
//
//	#since-0.20 standby-no-link node3/vmbr0 It has no cable there.
//
// Those that releases before 0.22 cannot use, such as the acknowledgement of an unplanned boot, have their own mark:
//
//	#since-0.22 unplanned-boot node3/2026-03-01T04:10:00Z The power had failed.
//
// No daemon reads the file.
package risks

import (
	"slices"
	"strings"
	"time"
	"unicode"
)

// NoSubject stands for the subject of a warning that names neither a resource nor a node.
const NoSubject = "-"

// Risk names the warning of a check about one subject.
type Risk struct {
	Check   string
	Subject string // a resource, a node, a result of [OnNode], or NoSubject
}

// OnNode returns the subject for a bridge, a storage, a replication job or a resource on one node.
func OnNode(node, what string) string { return node + "/" + what }

// SplitSubject is the reverse of [OnNode]. It does not split the ID of a resource, such as "ip:192.0.2.10/24".
func SplitSubject(subject string) (node, what string, ok bool) {
	node, what, ok = strings.Cut(subject, "/")
	if !ok || strings.Contains(node, ":") {
		return "", "", false
	}
	return node, what, true
}

// newMark begins the line of a risk for which [Risk.IsNew] holds.
const newMark = "#since-0.20"

// newerMark replaces newMark for the risks that releases before 0.22 cannot use.
const newerMark = "#since-0.22"

// UnplannedBoot is the check whose subjects are the results of [Boot].
const UnplannedBoot = "unplanned-boot"

// The notes that stand for missing evidence. Accepting one supplies it.
const (
	StartUnknown = "start-unknown"
	NotExamined  = "not-examined"
)

// Doubt returns the subject of [StartUnknown] for one doubt about a guest or a node.
func Doubt(owner, digest string) string { return owner + "@" + digest }

// Owner returns the node of a [Boot], or the owner of a [Doubt]. It is "" for all other risks.
func (r Risk) Owner() string {
	separator := map[string]string{UnplannedBoot: "/", StartUnknown: "@"}[r.Check]
	if i := strings.LastIndex(r.Subject, separator); separator != "" && i >= 0 {
		return r.Subject[:i]
	}
	return ""
}

// IsBoot reports whether the subject is a result of [Boot].
func (r Risk) IsBoot() bool {
	_, at, _ := SplitSubject(r.Subject)
	_, err := time.Parse(time.RFC3339, at)
	return err == nil
}

// Boot returns the subject for one boot of a node.
func Boot(node string, at time.Time) string { return OnNode(node, at.UTC().Format(time.RFC3339)) }

// mark returns the beginning of the line of a risk.
func (r Risk) mark() string {
	switch {
	case r.Check == StartUnknown, r.Check == NotExamined, r.Check == UnplannedBoot && r.IsNew():
		return newerMark + " "
	case r.IsNew():
		return newMark + " "
	}
	return ""
}

// IsNew reports whether releases before 0.20 are unable to accept the risk.
func (r Risk) IsNew() bool {
	_, _, onNode := SplitSubject(r.Subject)
	return onNode || slices.Contains([]string{GuestPaused, StandbyNoStorage, MoveAfterLimited}, r.Check)
}

// Entry is a line that is neither empty nor a comment. It accepts its risk only if it has a reason.
type Entry struct {
	Risk
	Reason string
	Line   int // from 1
}

// File is the content of the file. An edit keeps all other lines as they are.
type File struct {
	lines   []string // with their ends
	Entries []Entry
	reasons map[Risk]string
}

// Parse reads the file. It takes a byte-order mark, the line ends of any system, and any white space between words.
func Parse(raw []byte) *File {
	f := &File{reasons: map[Risk]string{}}
	for text := string(raw); text != ""; {
		end := len(text)
		if i := strings.IndexAny(text, "\r\n"); i >= 0 {
			end = i + 1
			if strings.HasPrefix(text[i:], "\r\n") {
				end++
			}
		}
		f.add(text[:end])
		text = text[end:]
	}
	return f
}

func blank(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' }

func (f *File) add(line string) {
	f.lines = append(f.lines, line)
	words := strings.FieldsFunc(line, blank)
	if len(words) > 0 && (words[0] == newMark || words[0] == newerMark) {
		words = words[1:]
	}
	if len(words) == 0 || words[0][0] == '#' {
		return
	}
	e := Entry{Risk: Risk{Check: words[0]}, Line: len(f.lines)}
	if len(words) > 1 {
		e.Subject, e.Reason = words[1], strings.Join(words[2:], " ")
	}
	f.Entries = append(f.Entries, e)
	if e.Reason != "" {
		f.reasons[e.Risk] = e.Reason
	}
}

// Reason returns why a risk is accepted, or "" if it is not.
func (f *File) Reason(r Risk) string { return f.reasons[r] }

// Accepts reports whether the warning of a check is accepted for one of the subjects. A nil file accepts nothing.
func (f *File) Accepts(check string, subjects ...string) bool {
	return f != nil && slices.ContainsFunc(subjects, func(subject string) bool { return f.Reason(Risk{check, subject}) != "" })
}

// Without returns the text without the entries that are chosen.
func (f *File) Without(chosen func(Risk) bool) []byte {
	lines := slices.Clone(f.lines)
	for _, e := range f.Entries {
		if chosen(e.Risk) {
			lines[e.Line-1] = ""
		}
	}
	return []byte(strings.Join(lines, ""))
}

// With returns the text in which these risks are accepted for this reason, which becomes one line.
func (f *File) With(accepted []Risk, reason string) []byte {
	replaced := map[Risk]bool{}
	for _, r := range accepted {
		replaced[r] = true
	}
	text := f.Without(func(r Risk) bool { return replaced[r] })
	if len(text) > 0 && text[len(text)-1] != '\n' {
		text = append(text, '\n')
	}
	reason = Clean(reason)
	for _, r := range accepted {
		text = append(text, r.mark()+r.Check+" "+r.Subject+" "+reason+"\n"...)
	}
	return text
}

// Clean returns a reason as it is stored: its words, with one space between them.
func Clean(reason string) string { return strings.Join(strings.FieldsFunc(reason, blank), " ") }
