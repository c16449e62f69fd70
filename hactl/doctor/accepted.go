package doctor

import (
	"slices"
	"strings"

	"pveha/cfgparse/risks"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// Risks returns what has to be accepted so that a warning goes: one risk for each of its resources, or
// else for each of its nodes.
func (f Finding) Risks() (all []risks.Risk) {
	for _, sid := range f.SIDs {
		all = append(all, risks.Risk{Check: f.Check, Subject: string(sid)})
	}
	if all != nil {
		return all
	}
	if len(f.Nodes) == 0 {
		return []risks.Risk{{Check: f.Check, Subject: risks.NoSubject}}
	}
	return f.nodeRisks()
}

func (f Finding) nodeRisks() (all []risks.Risk) {
	for _, node := range f.Nodes {
		all = append(all, risks.Risk{Check: f.Check, Subject: node})
	}
	return all
}

// accept turns a warning into a note if it is accepted for all its resources, or for all its nodes.
func (f *Facts) accept(found *Finding) {
	if found.Severity != Warning {
		return
	}
	for _, all := range [][]risks.Risk{found.Risks(), found.nodeRisks()} {
		var reasons []string
		for _, r := range all {
			reasons = append(reasons, f.reason(r))
		}
		if reasons != nil && !slices.Contains(reasons, "") {
			found.Severity, found.Accepted = Note, strings.Join(slices.Compact(slices.Sorted(slices.Values(reasons))), "; ")
			return
		}
	}
}

// reason returns why a risk is accepted, or "". That of a guest or node that does not exist never is.
func (f *Facts) reason(r risks.Risk) string {
	if reason := f.accepted.Reason(r); reason != "" && f.Stranger(r.Subject) == "" {
		return reason
	}
	return ""
}

// byAcceptance divides resources into those for which the warning of this check stands, and those for which it is accepted.
func (x *exam) byAcceptance(sids []ha.SID) [][]ha.SID {
	var standing, accepted []ha.SID
	for _, sid := range sids {
		if x.reason(risks.Risk{Check: x.check, Subject: string(sid)}) == "" {
			standing = append(standing, sid)
		} else {
			accepted = append(accepted, sid)
		}
	}
	return slices.DeleteFunc([][]ha.SID{standing, accepted}, func(part []ha.SID) bool { return part == nil })
}

// Acceptable returns why the findings of a check cannot be accepted, or "".
func Acceptable(name string) (whyNot string) {
	switch severity, known := severities[name]; {
	case !known:
		return "there is no check '" + name + "': its name is the second word of a finding"
	case severity == Note:
		return "'" + name + "' gives only notes, which need not be accepted"
	case severity != Warning:
		return "'" + name + "' is " + string(severity) + ", and only a warning can be accepted"
	}
	return ""
}

// severities has the severity of each check. A check cannot refer to the table in which it stands.
var severities = map[string]Severity{}

func init() {
	for _, c := range Checks {
		severities[c.Name] = c.Severity
	}
}

// Stranger returns why there is no such subject of a risk, or "".
func (f *Facts) Stranger(subject string) string {
	switch isSID := strings.Contains(subject, ":"); {
	case isSID && f.resources.ByID[ha.SID(subject)] == nil && f.guests[ha.SID(subject).Name()] == "" && f.read(pmxcfsio.ResourcesFile, guestList):
		return "there is no guest or resource '" + subject + "'"
	case !isSID && subject != risks.NoSubject && f.stranger(subject):
		return "there is no node '" + subject + "'"
	}
	return ""
}

// acceptedRisks reports the lines that accept nothing. One for a guest that is gone would hide the
// warning about the next guest with its ID.
func acceptedRisks(x *exam) {
	for _, e := range x.accepted.Entries {
		why := Acceptable(e.Check)
		if why == "" && e.Reason == "" {
			why = "the check has to be followed by a resource or a node, and by a reason"
		}
		if why == "" {
			why = x.Stranger(e.Subject)
		}
		if why != "" {
			x.at(pmxcfsio.RisksFile, e.Line, "the line accepts nothing: %s", why)
		}
	}
}
