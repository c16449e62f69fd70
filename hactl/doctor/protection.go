package doctor

import (
	"fmt"
	"slices"

	"pveha/cfgparse/risks"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/remedy"
)

// ProtectionState says whether the HA guests would run again after the loss of a node.
type ProtectionState string

// The states.
const (
	Protected         ProtectionState = "protected"
	PartlyProtected   ProtectionState = "partial"
	NotProtected      ProtectionState = "unprotected"
	ProtectionUnknown ProtectionState = "unknown"
	NothingToProtect  ProtectionState = "unused"
)

var protectionTitles = map[ProtectionState]string{
	Protected:         "Protected",
	PartlyProtected:   "Partly protected",
	NotProtected:      "Not protected",
	ProtectionUnknown: "Protection unknown",
	NothingToProtect:  "Nothing to protect",
}

// ProtectionStates lists them.
var ProtectionStates = []ProtectionState{Protected, PartlyProtected, NotProtected, ProtectionUnknown, NothingToProtect}

// Protection is the answer with which a report begins, and which monitoring gets. Neither a skipped check nor an accepted warning
// changes its state. Scripts read its JSON form.
type Protection struct {
	State  ProtectionState `json:"state"`
	Title  string          `json:"title"`
	Reason string          `json:"reason"`
	Cause  string          `json:"cause,omitempty"` // the check behind the reason
	// Accepted means that the administrator has accepted everything that is missing for full protection.
	Accepted bool `json:"accepted,omitempty"`
	Guests   int  `json:"guests"` // the HA guests that are to run

	Losses        []NodeLoss      `json:"losses"` // empty if HA does not work at all
	Unrecoverable []Unrecoverable `json:"unrecoverable"`
	Down          []ha.SID        `json:"down"`
	Unchecked     []ha.SID        `json:"unchecked"` // it is not known whether they would start on another node
	OutsideHA     []PlacedGuest   `json:"outside_ha"`
	NotExamined   []Gap           `json:"not_examined"`
	Away          []string        `json:"away"` // the nodes that are offline or in maintenance, and so take no guests

	Next *Finding `json:"next,omitempty"` // the finding to deal with first

	causes      []cause // of the reason
	hasProblems bool    // the report has more than notes
}

// recoveryBlockers are the checks with whose findings no guest is recovered. A cause comes before its consequences.
var recoveryBlockers = []struct{ check, reason string }{
	{"isolated", "this node is cut off from the cluster"},
	{NoQuorum, "this node has no quorum"},
	{NodeAwaited, "no {guest} is started while a node that may have newer files is offline"},
	{TimedWait, "starts wait for an offline node that may have newer files"},
	{risks.Disarmed, "HA is disarmed"},
	{"manager-damaged", "the status of the master is damaged"},
	{NoMaster, "there is no active master"},
}

// bearsOnAnswer reports whether the answer uses the findings of a check. Every command that gives it must gather their facts.
func (c *Check) bearsOnAnswer() bool {
	isGrave := c.Severity == Critical || c.Severity == Unknown
	lists := [][]string{explainDownGuests, explainAbsence, explainNoQuorum, explainNoMaster, {
		TimedWait, risks.Disarmed, risks.Unprotected, checkWatchdogPromise, checkToken, checkTokenElsewhere, checkFileMissing, checkNotExamined, checkNewer,
		checkCannotStart, checkStartAtRisk, checkStorageLost, checkNoMemory, checkNotSurvived,
	}}
	isNamed := slices.ContainsFunc(lists, func(checks []string) bool { return slices.Contains(checks, c.Name) })
	return c.Commands()&Doctor != 0 && (isGrave || isNamed)
}

// deriveProtection implements [Facts.Protection].
func (f *Facts) deriveProtection() Protection {
	var findings []Finding
	for i := range Checks {
		if c := &Checks[i]; c.bearsOnAnswer() {
			for _, found := range f.examine(c, Doctor) {
				findings = append(findings, *found)
			}
		}
	}
	sortBySeverity(findings)
	p := Protection{Guests: f.wantedGuests()}
	if f.judgeCluster(&p, findings) {
		p.causes = []cause{{check: p.Cause}}
		found := firstOf(findings, p.Cause)
		isAccepted := found != nil && found.Accepted != "" || p.Cause == checkStarting && f.accepted.Accepts(risks.Disarmed, risks.NoSubject)
		p.Accepted = isAccepted && firstWith(findings, Critical) == nil
	} else {
		f.addLosses(&p)
		p.Away = f.nodesAway()
		q := &inquiry{Facts: f, answer: &p, findings: findings}
		var gaps []Gap
		for _, missing := range evidence {
			gaps = append(gaps, missing(q)...)
		}
		p.weigh(gaps, findings)
	}
	p.Title = protectionTitles[p.State]
	return p
}

func (f *Facts) nodesAway() []string {
	return slices.DeleteFunc(slices.Clone(f.Nodes), func(node string) bool { return f.online(node) && !f.inMaintenance(node) })
}

func (f *Facts) isWanted(sid ha.SID) bool {
	service := f.Services[sid]
	return service.State == ha.RequestStarted && service.Node != ""
}

func (f *Facts) wantedGuests() (wanted int) {
	for sid := range f.Services {
		if f.isWanted(sid) {
			wanted++
		}
	}
	return wanted
}

func (p *Protection) set(state ProtectionState, cause, format string, args ...any) {
	p.State = state
	p.Cause = cause
	p.Reason = fmt.Sprintf(format, args...)
}

// judgeCluster reports whether the state of the cluster gives the answer, whichever node is lost.
func (f *Facts) judgeCluster(p *Protection, findings []Finding) bool {
	switch outage := f.Manager.Cluster(); {
	case len(f.HungMembers()) > 0:
		p.set(NotProtected, storeCheck, "%s", f.HungMembers()[0].Headline())
	case f.HasOldFiles():
		p.set(ProtectionUnknown, storeCheck, "this node does not have the current files")
	case len(f.Unread) > 0 || f.QuorumErr != nil:
		p.set(ProtectionUnknown, "", "a part of the cluster's state cannot be read")
	case p.Guests == 0:
		p.set(NothingToProtect, "", "%s", platform.Text("no HA {guest} is set to run"))
	case outage == nil:
		isBlocked := p.judgeRecoveryBlockers(findings)
		if p.Cause == risks.Disarmed && f.FencingState() == string(ha.Disarming) {
			p.Reason = "HA is being disarmed, and watchdogs may still be open"
		}
		return isBlocked
	case outage.Phase == ha.ClusterOff:
		p.set(NotProtected, risks.Disarmed, "the cluster is shut down")
	case outage.GoingDown():
		p.set(NotProtected, risks.Disarmed, "the cluster is being shut down")
	default:
		p.set(NotProtected, checkStarting, "the cluster is still starting")
	}
	return true
}

func (p *Protection) judgeRecoveryBlockers(findings []Finding) bool {
	for _, s := range recoveryBlockers {
		if firstOf(findings, s.check) != nil {
			p.set(NotProtected, s.check, "%s", platform.Text(s.reason))
			return true
		}
	}
	return false
}

// weigh gives the answer for a cluster in which HA works. It is [Protected] only if no evidence is missing.
func (p *Protection) weigh(gaps []Gap, findings []Finding) {
	var standing, accepted, unknown []Gap
	for _, gap := range gaps {
		if gap.weight != disproven {
			p.NotExamined = append(p.NotExamined, gap)
		}
		switch {
		case gap.weight == disproven && gap.Accepted:
			accepted = append(accepted, gap)
		case gap.weight == disproven:
			standing = append(standing, gap)
		case gap.weight == unproven && !gap.Accepted:
			unknown = append(unknown, gap)
		}
	}
	switch {
	case standing != nil:
		p.setFrom(p.impairedState(), standing, findings)
	case accepted != nil:
		p.setFrom(p.impairedState(), accepted, findings)
		p.Accepted = true
		if unknown != nil {
			p.causes = unknown[0].causes
		}
	case unknown != nil:
		p.setFrom(ProtectionUnknown, unknown, findings)
	default:
		p.set(Protected, "", "%s would survive the loss of any one node", p.allGuests())
	}
}

// setFrom takes the reason from the first gap.
func (p *Protection) setFrom(state ProtectionState, gaps []Gap, findings []Finding) {
	p.set(state, gaps[0].Check, "%s", gaps[0].headline())
	p.causes = gaps[0].causes
	if found := firstCause(findings, p.causes); found != nil && p.Cause == "" {
		p.Cause = found.Check
	}
}

func (p *Protection) impairedState() ProtectionState {
	recoversAny := slices.ContainsFunc(p.Losses, func(l NodeLoss) bool { return l.Recovered > 0 })
	if recoversAny || len(p.Losses) == 0 {
		return PartlyProtected
	}
	return NotProtected
}

// IsImpaired reports whether a guest is known not to be protected, and the administrator has not accepted that.
func (p *Protection) IsImpaired() bool {
	return (p.State == PartlyProtected || p.State == NotProtected) && !p.Accepted
}

// lacksSomething reports whether there is anything to do for the protection.
func (p *Protection) lacksSomething() bool { return p.IsImpaired() || p.State == ProtectionUnknown }

// impairedProtection is the check that passes the answer on to the exit statuses and the alerts.
func impairedProtection(x *checkRun) {
	p := x.Protection()
	if !p.IsImpaired() {
		return
	}
	found := x.addFinding("%s", p.Reason).withPhrase(p.Phrase(), "")
	found.unacceptable = true
	if len(p.Down) > 0 {
		found.withRemedy(remedy.New("If this lasts, %s says why", remedy.ExplainService(string(p.Down[0]))))
	}
}

// withoutRedundantAnswer removes the finding of [CheckNotProtected] if a cause of the answer, or anything critical, is reported.
func (f *Facts) withoutRedundantAnswer(all []Finding) []Finding {
	if firstOf(all, CheckNotProtected) == nil {
		return all
	}
	if problems := Problems(all); firstWith(problems, Critical) == nil && firstCause(problems, f.Protection().causes) == nil {
		return all
	}
	return slices.DeleteFunc(all, func(found Finding) bool { return found.Check == CheckNotProtected })
}

func (p *Protection) allGuests() string { return count(p.Guests, platform.Text("HA {guest}")) }

func verb(subjects int, singular, plural string) string {
	if subjects == 1 {
		return singular
	}
	return plural
}
