package doctor

import (
	"cmp"
	"slices"
	"strings"

	"pveha/cfgparse/risks"
	"pveha/crm/feasible"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// Risks returns what has to be accepted to silence a warning: one risk for each of its resources, or else
// for each of its nodes. For a fault, these risks hide nothing on another node.
func (f Finding) Risks() (all []risks.Risk) {
	if f.choices != nil {
		for _, choice := range f.choices {
			all = append(all, choice[0])
		}
		return SortedRisks(append(all, f.related...))
	}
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

// SortedRisks sorts the risks of one check, and removes duplicates.
func SortedRisks(all []risks.Risk) []risks.Risk {
	slices.SortFunc(all, func(a, b risks.Risk) int { return strings.Compare(a.Subject, b.Subject) })
	return slices.Compact(all)
}

func (f Finding) nodeRisks() (all []risks.Risk) {
	for _, node := range f.Nodes {
		all = append(all, risks.Risk{Check: f.Check, Subject: node})
	}
	return all
}

// Subjects returns the resources and nodes that risks name. The list may be empty, but is not nil.
func Subjects(all []risks.Risk) []string {
	subjects := []string{}
	for _, r := range all {
		if r.Subject != risks.NoSubject {
			subjects = append(subjects, r.Subject)
		}
	}
	return subjects
}

// accept turns a warning into a note if it is accepted for all its resources, or for all its nodes. It
// also sets [Finding.Subjects].
func (f *Facts) accept(found *Finding) {
	if found.choices != nil {
		f.acceptByChoices(found)
		return
	}
	if !found.isAcceptable() {
		return
	}
	found.Subjects = Subjects(found.Risks())
	for _, all := range [][]risks.Risk{found.Risks(), found.nodeRisks()} {
		var reasons []string
		for _, r := range all {
			reasons = append(reasons, f.reason(r))
		}
		if reasons != nil && !slices.Contains(reasons, "") {
			found.Severity, found.Accepted = Note, strings.Join(slices.Compact(slices.Sorted(slices.Values(reasons))), "; ")
			found.Subjects = Subjects(all)
			return
		}
	}
}

// acceptByChoices is accept for a finding with [Finding.choices].
func (f *Facts) acceptByChoices(found *Finding) {
	found.Subjects = Subjects(found.Risks())
	isAccepted := func(r risks.Risk) bool { return f.accepted.Reason(r) != "" }
	var used []risks.Risk
	var reasons []string
	for _, choice := range found.choices {
		i := slices.IndexFunc(choice, isAccepted)
		if i < 0 {
			return
		}
		used = append(used, choice[i])
		reasons = append(reasons, f.accepted.Reason(choice[i]))
	}
	for _, r := range found.related {
		if isAccepted(r) {
			used = append(used, r)
		}
	}
	found.Severity = Note
	found.Accepted = strings.Join(distinct(reasons), "; ")
	found.Subjects = Subjects(SortedRisks(used))
}

// reason returns the reason for which a risk was accepted, or "". A risk of a guest or node that does not
// exist is never accepted.
func (f *Facts) reason(r risks.Risk) string {
	if reason := f.accepted.Reason(r); reason != "" && f.unknownSubject(r.Subject) == "" {
		return reason
	}
	return ""
}

// byAcceptance divides resources into those for which the warning of this check stands, and those for which it is accepted.
func (x *checkRun) byAcceptance(sids []ha.SID) [][]ha.SID {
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

// LossAccepted reports whether the loss of a node is not survived, and the administrator has accepted every reason for
// that. Binding a guest to the only node on which it can start counts as accepting its loss.
func LossAccepted(r *whatif.Report, manager *ha.ManagerStatus, accepted *risks.File) bool {
	node := r.Failed[0]
	if !r.Quorate {
		return accepted.Accepts(checkQuorumMargin, node)
	}
	return !r.Survived() && !slices.ContainsFunc(r.Problems, func(p whatif.Problem) bool { return isStanding(p, node, manager, accepted) })
}

// isStanding reports whether a problem of the loss of a node is fatal, and not accepted.
func isStanding(p whatif.Problem, lost string, manager *ha.ManagerStatus, accepted *risks.File) bool {
	return p.Kind.Fatal() && !p.Bound && !accepted.Accepts(warningOf(p, manager), string(p.SID), lost)
}

// warningOf returns the check that warns of a fatal problem, or "" if the problem is critical.
func warningOf(p whatif.Problem, manager *ha.ManagerStatus) string {
	switch {
	case p.Kind == whatif.NeedsConfirmation && manager.TracksProtection() && !manager.IsProtected(p.SID):
		return risks.Unprotected
	case slices.Contains(reportedElsewhere, p.Kind):
		return lossWarnings[p.Kind]
	}
	return checkNotSurvived
}

// lossWarnings has the warnings about the loss of a node that stand for one kind of problem.
var lossWarnings = map[whatif.Kind]string{
	whatif.CannotStart: checkCannotStart,
	whatif.AtRisk:      checkStartAtRisk,
	whatif.NoStorage:   checkStorageLost,
	whatif.Memory:      checkNoMemory,
	whatif.NoFile:      checkFileMissing,
}

// Acceptable returns why the findings of a check cannot be accepted, or "".
func Acceptable(name string) (whyNot string) {
	switch severity, known := severities[name]; {
	case !known:
		return "there is no check '" + name + "': its name is the second word of a finding"
	case name == CheckNotProtected:
		return "'" + name + "' ends when its cause is accepted or repaired, which 'doctor' names after 'Next'"
	case canBeVouchedFor(name):
	case severity == Note:
		return "'" + name + "' gives only notes, which need not be accepted"
	case severity != Warning && !NeedsPlace(name):
		return "'" + name + "' is " + string(severity) + ", and only a warning can be accepted"
	}
	return ""
}

// NeedsPlace reports whether a check is critical, but can be accepted for one bridge or resource on one node.
func NeedsPlace(check string) bool { return check == string(feasible.NoLink) }

// takesPlace reports whether a check takes subjects that name a node and something on it.
func takesPlace(check string) bool {
	isOfUnit := check == checkUnitRefused || check == checkUnitOutdated
	return isOfUnit || check == risks.UnplannedBoot || slices.Contains(feasible.FaultKinds, feasible.FaultKind(check))
}

// Unfit returns why a risk of an acceptable check can accept nothing, or "".
func (f *Facts) Unfit(r risks.Risk) string {
	node, what, onNode := risks.SplitSubject(r.Subject)
	switch {
	case r.Check == risks.StartUnknown && r.Owner() != "":
		return f.unknownSubject(r.Owner())
	case r.Check == risks.StartUnknown:
		return cmp.Or(f.unknownSubject(r.Subject), "'doctor' has no doubt about '"+r.Subject+"' now, and later ones cannot be accepted")
	case r.Check == risks.UnplannedBoot && onNode && !r.IsBoot():
		return "'" + what + "' is not the time of a boot: name only the node"
	case !onNode && NeedsPlace(r.Check):
		return "'" + r.Check + "' is critical, and can be accepted only for a bridge on a node, such as node1/vmbr2"
	case !onNode:
		return f.unknownSubject(r.Subject)
	case !takesPlace(r.Check):
		return "'" + r.Check + "' is accepted for a resource or for a node, not for '" + r.Subject + "'"
	case node == risks.NoSubject || node == "" || what == "":
		return "'" + r.Subject + "' does not name a node and something on it, as node1/vmbr2 does"
	case strings.Contains(what, ":") && r.Check != risks.UnplannedBoot:
		return cmp.Or(f.unknownSubject(node), f.unknownResource(ha.SID(what)))
	}
	return f.unknownSubject(node)
}

// These have columns of the table by the name of the check. A check that referred to [Checks] would cause an initialization cycle.
var (
	severities = map[string]Severity{}
	isLocal    = map[string]bool{}
	isOver     = map[string]bool{} // it reports a past event
)

func init() {
	for _, c := range Checks {
		severities[c.Name] = c.Severity
		isLocal[c.Name] = c.Needs&Local != 0
		isOver[c.Name] = c.Except == pastEvent
	}
}

// unknownSubject returns a message if the subject of a risk is neither a known resource nor a known node, and
// otherwise "".
func (f *Facts) unknownSubject(subject string) string {
	if strings.Contains(subject, ":") {
		return f.unknownResource(ha.SID(subject))
	}
	if subject == risks.NoSubject || !f.unknownNode(subject) {
		return ""
	}
	return "there is no node '" + subject + "'" + f.suggestGuest(subject)
}

// unknownResource returns why no finding can have this ID, or "". The type is part of the ID.
func (f *Facts) unknownResource(sid ha.SID) string {
	guestType := f.guestType(sid.Name())
	isGuest := guestType != "" && guestType == sid.Type()
	if isGuest || f.Resources.ByID[sid] != nil || !f.read(store.ResourcesFile, snapshot.GuestList) {
		return ""
	}
	return platform.Text("there is no {guest or |}resource '") + string(sid) + "'" + f.suggestGuest(sid.Name())
}

// suggestGuest returns a question for the resource ID of a guest, or "" if there is no such guest.
func (f *Facts) suggestGuest(name string) string {
	if f.guestType(name) == "" {
		return ""
	}
	return " (did you mean '" + f.guestType(name) + ":" + name + "'?)"
}

// Unreported returns those of the risks about which there is no warning now, accepted or not.
func (f *Facts) Unreported(all []risks.Risk) []risks.Risk {
	reported := map[risks.Risk]bool{}
	for _, found := range f.Run(Doctor | Status) {
		for _, r := range slices.Concat(found.Risks(), found.nodeRisks(), slices.Concat(found.choices...)) {
			reported[r] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(r risks.Risk) bool { return reported[r] })
}

// acceptedRisks reports the lines that accept nothing. One for a guest that is gone would hide the
// warning about the next guest with its ID.
func acceptedRisks(x *checkRun) {
	for _, e := range x.accepted.Entries {
		why := Acceptable(e.Check)
		if why == "" && e.Reason == "" {
			why = "the check has to be followed by a resource or a node, and by a reason"
		}
		if why == "" {
			why = x.Unfit(e.Risk)
		}
		if why != "" {
			x.addFindingAt(store.RisksFile, e.Line, "the line accepts nothing: %s", why)
		}
	}
}
