package doctor

import (
	"cmp"
	"fmt"
	"slices"

	"pveha/cfgparse/risks"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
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

// Protection is the answer with which a report begins. Neither a skipped check nor an accepted risk changes its state.
// Scripts read its JSON form.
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

	Next *Finding `json:"next,omitempty"` // the finding to deal with first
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

// protection derives the answer from all findings and from the simulation.
func (f *Facts) protection(findings []Finding) Protection {
	p := Protection{Guests: f.wantedGuests()}
	if !f.judgeCluster(&p, findings) {
		f.addLosses(&p)
		p.judgeLosses(findings)
	}
	p.Title = protectionTitles[p.State]
	return p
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
		p.set(NotProtected, "", "the cluster is still starting")
	}
	return true
}

func (p *Protection) judgeRecoveryBlockers(findings []Finding) bool {
	for _, s := range recoveryBlockers {
		if found := firstOf(findings, s.check); found != nil {
			p.set(NotProtected, s.check, "%s", platform.Text(s.reason))
			p.Accepted = found.Accepted != "" && firstWith(findings, Critical) == nil
			return true
		}
	}
	return false
}

// judgeLosses gives the answer for a cluster in which HA works.
func (p *Protection) judgeLosses(findings []Finding) {
	critical, unanswered := firstWith(findings, Critical), firstWith(findings, Unknown)
	fatal, unsure := p.nodesWith(NotSurvived), p.nodesWith(SurvivalUnknown)
	recoversAny := slices.ContainsFunc(p.Losses, func(l NodeLoss) bool { return l.Recovered > 0 })
	impaired := PartlyProtected
	if !recoversAny {
		impaired = NotProtected
	}
	switch {
	case len(p.Losses) == 0:
		p.set(ProtectionUnknown, "", "the loss of a node could not be simulated")
	case len(p.Down) > 0:
		p.set(impaired, "", "%d of %s %s down", len(p.Down), p.allGuests(), verb(len(p.Down), "is", "are"))
	case critical != nil:
		p.set(impaired, critical.Check, "%s", critical.Text)
	case len(fatal) > 0:
		p.set(impaired, "", "the loss of %s would not be survived", p.oneOf(fatal, "a node"))
		p.Accepted = !slices.ContainsFunc(p.Losses, func(l NodeLoss) bool { return l.Result == NotSurvived && !l.Accepted })
	case unanswered != nil:
		p.set(ProtectionUnknown, unanswered.Check, "a check has got no answer")
	case len(p.Unchecked) > 0:
		p.set(ProtectionUnknown, checkUnsure, "no obstacle is known, but %s could not be checked", snapshot.SomeOf(p.Unchecked))
	case len(unsure) > 0:
		p.set(ProtectionUnknown, checkUnsure, "no obstacle is known, but not everything could be checked")
	default:
		p.set(Protected, "", "%s would survive the loss of any one node", p.allGuests())
	}
}

func (p *Protection) allGuests() string { return count(p.Guests, platform.Text("HA {guest}")) }

func verb(subjects int, singular, plural string) string {
	if subjects == 1 {
		return singular
	}
	return plural
}

// weakening lists the warnings that explain why a loss is survived late or not at all. A cause comes before its consequences.
var weakening = []string{
	NodeOffline, risks.MemberDown, "qdevice-silent", checkQuorumMargin, risks.Unprotected,
	checkStorageLost, checkCannotStart, checkStartAtRisk, checkNotSurvived, checkNoMemory, "fence-suspended", "fence-failing",
	FenceUnproven,
}

// chooseNext selects the finding that does most for the protection. An imminent reset or a guest that runs twice comes first.
func (p *Protection) chooseNext(findings []Finding) {
	problems := Problems(findings)
	p.Next = cmp.Or(
		firstOf(problems, unattendedCheck, RunsTwice, p.Cause),
		firstWith(problems, Critical),
		firstOf(problems, weakening...),
		firstWith(problems, Warning),
		firstWith(problems, Unknown),
	)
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
