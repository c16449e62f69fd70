package doctor

import (
	"cmp"
	"slices"

	"pveha/cfgparse/risks"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// cause selects the findings that can explain a [Gap]. A field that is empty selects all.
type cause struct {
	check string
	node  string
	sids  []ha.SID // sorted; the finding must name one of them
}

func (c cause) selects(found *Finding) bool {
	isListed := func(sid ha.SID) bool {
		_, listed := slices.BinarySearch(c.sids, sid)
		return listed
	}
	hasCheck := found.Check == c.check || c.check == "" && slices.Contains(explainDownGuests, found.Check)
	hasNode := c.node == "" || slices.Contains(found.Nodes, c.node)
	hasGuest := c.sids == nil || slices.ContainsFunc(found.SIDs, isListed)
	return hasCheck && hasNode && hasGuest
}

// The checks that can explain a gap, by its kind. A cause comes before its consequences.
var (
	explainDownGuests = []string{
		"waiting-for-proof", "guest-down", "service-error", "stranded", "guest-halted", "no-link", "storage-failed", "guest-waits", "delayed",
		risks.NoGuest,
	}
	explainAbsence  = []string{"drain-halted", "drain", "maintenance", NodeOffline, checkUnfit, checkSilentLRM}
	explainNoQuorum = []string{NodeOffline, risks.MemberDown, "qdevice-silent", checkQuorumMargin}
	explainNoMaster = []string{checkUnfit, checkCannotLead}
)

// causesOfLosses returns the causes of the first fatal problem that is not accepted.
func (f *Facts) causesOfLosses() (causes []cause) {
	add := func(node string, checks ...string) {
		for _, check := range checks {
			causes = append(causes, cause{check: check, node: node})
		}
	}
	for r := range f.failures() {
		i := slices.IndexFunc(r.Problems, func(p whatif.Problem) bool { return isStanding(p, r.Failed[0], f.Manager, f.accepted) })
		if i < 0 || LossAccepted(r, f.Manager, f.accepted) {
			continue
		}
		problem := r.Problems[i]
		if problem.Absent != "" {
			add(problem.Absent, explainAbsence...)
		}
		if problem.Kind == whatif.NoQuorum {
			add("", explainNoQuorum...)
		}
		if problem.Kind == whatif.NoMaster {
			add("", explainNoMaster...)
		}
		if check := warningOf(problem, f.Manager); check != "" {
			add(r.Failed[0], check)
			add("", check) // some findings name no node
		}
		break
	}
	return causes
}

// firstCause returns the finding for the first cause that has one, or nil. It passes over those that are accepted.
func firstCause(findings []Finding, causes []cause) *Finding {
	for _, c := range causes {
		for i := range findings {
			if found := &findings[i]; found.Accepted == "" && c.selects(found) {
				return found
			}
		}
	}
	return nil
}

// weakening lists the warnings that matter most to a cluster that is protected.
var weakening = []string{NodeOffline, risks.MemberDown, "qdevice-silent", checkCannotLead, "fence-suspended", "fence-failing", FenceUnproven}

// chooseNext selects the finding whose advice addresses the reason of the answer. If nothing is missing, that is the most urgent
// problem. An imminent reset or a guest that runs twice always comes first. The findings are sorted by severity.
func (p *Protection) chooseNext(findings []Finding) {
	problems := Problems(findings)
	p.hasProblems = len(problems) > 0
	actions := slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return f.isPassing })
	p.Next = cmp.Or(firstOf(actions, unattendedCheck, RunsTwice), firstCause(actions, p.causes))
	if p.Next != nil {
		return
	}
	actions = Problems(actions)
	p.Next = firstWith(actions, Critical)
	if p.Next != nil || p.lacksSomething() {
		return
	}
	current := slices.DeleteFunc(slices.Clone(actions), func(f Finding) bool { return isOver[f.Check] })
	p.Next = cmp.Or(firstOf(actions, weakening...), firstWith(current, Warning), firstWith(actions, Unknown), firstWith(actions, Warning))
}

// firstOf returns a finding of the first of these checks that has one, or nil.
func firstOf(findings []Finding, checks ...string) *Finding {
	for _, check := range checks {
		if i := slices.IndexFunc(findings, func(f Finding) bool { return f.Check == check }); i >= 0 {
			return &findings[i]
		}
	}
	return nil
}

func firstWith(findings []Finding, severity Severity) *Finding {
	if i := slices.IndexFunc(findings, func(f Finding) bool { return f.Severity == severity }); i >= 0 {
		return &findings[i]
	}
	return nil
}
