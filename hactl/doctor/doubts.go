package doctor

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"pveha/cfgparse/risks"
	"pveha/hactl/whatif"
	"pveha/internal/remedy"
)

// A doubt is something that the simulation could not predict. The administrator can vouch for one doubt at a time, so that
// accepting a USB device does not also accept a device that is added later.

// doubtSubject returns the subject of the risk that vouches for a doubt: its guest or node, and a digest of its text. It returns ""
// for a doubt that only a repair can remove.
func doubtSubject(p whatif.Problem) string {
	if p.Kind != whatif.Unsure || p.Storage != "" || p.Unreported || p.Node == "" {
		return ""
	}
	owner, text := string(p.SID), strings.Replace(p.Text, " on "+p.Node+":", "", 1) // it applies to every target
	if p.SID == "" {
		owner = p.Node
		text = strings.Join(strings.FieldsFunc(p.Text, func(r rune) bool { return !unicode.IsLetter(r) }), " ") // its figures vary
	}
	digest := sha256.Sum256([]byte(text))
	return risks.Doubt(owner, fmt.Sprintf("%x", digest[:4]))
}

// isVouchedFor reports whether the administrator has accepted a doubt, or that its node runs the Perl stack and reports little.
func (f *Facts) isVouchedFor(p whatif.Problem) bool {
	if p.Unreported {
		return f.LRM(p.Node).Daemons() == "" && f.accepted.Accepts(risks.NotExamined, p.Node)
	}
	subject := doubtSubject(p)
	return subject != "" && f.accepted.Accepts(risks.StartUnknown, subject)
}

// Doubts returns the risks that vouch for the present doubts about a guest or a node.
func (f *Facts) Doubts(owner string) (all []risks.Risk) {
	for r := range f.failures() {
		for _, p := range r.Problems {
			if risk := (risks.Risk{Check: risks.StartUnknown, Subject: doubtSubject(p)}); risk.Owner() == owner {
				all = append(all, risk)
			}
		}
	}
	return SortedRisks(all)
}

// unknownStarts reports the doubts that cannot be accepted, those that are open, and those that are accepted.
func unknownStarts(x *checkRun) {
	for r := range x.failures() {
		event := "if " + r.Failed[0] + " fails,"
		first := len(x.found)
		x.reportProblems(event, r, func(p whatif.Problem) bool {
			return p.Kind == whatif.Unsure && doubtSubject(p) == "" && !x.isVouchedFor(p)
		})
		for _, found := range x.found[first:] {
			found.unacceptable = true
		}
		for _, isAccepted := range []bool{false, true} {
			doubts := slices.DeleteFunc(slices.Clone(r.Problems), func(p whatif.Problem) bool {
				return doubtSubject(p) == "" || x.isVouchedFor(p) != isAccepted
			})
			x.reportDoubts(event, r.Failed[0], doubts)
		}
	}
}

// reportDoubts adds a finding for each doubt about a node, and one for all guests.
func (x *checkRun) reportDoubts(event, lost string, doubts []whatif.Problem) {
	var aboutGuests []whatif.Problem
	for _, p := range doubts {
		if p.SID != "" {
			aboutGuests = append(aboutGuests, p)
			continue
		}
		found := x.addFinding("%s %s", event, p.Text).onNodes(lost)
		found.withRemedy(remedy.New("If you know that this is no obstacle, {run} %s", remedy.Accept(x.check+" "+p.Node)))
		x.addChoice(found, doubtSubject(p))
	}
	if aboutGuests == nil {
		return
	}
	x.reportProblems(event, &whatif.Report{Failed: []string{lost}, Problems: aboutGuests}, func(whatif.Problem) bool { return true })
	found := x.found[len(x.found)-1]
	sid := string(found.SIDs[0])
	found.withRemedy(remedy.New("If you know that %s would start on another node, {run} %s", remedy.Text(sid), remedy.Accept(x.check+" "+sid)))
	for _, p := range aboutGuests {
		x.addChoice(found, doubtSubject(p))
	}
}
