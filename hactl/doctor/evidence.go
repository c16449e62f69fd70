package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/risks"
	"pveha/crm/feasible"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Gap is a piece of evidence that is missing for the answer [Protected]. Scripts read its JSON form.
type Gap struct {
	Check    string   `json:"check,omitempty"`
	Text     string   `json:"text"`
	Nodes    []string `json:"nodes,omitempty"`
	SIDs     []ha.SID `json:"resources,omitempty"`
	Accepted bool     `json:"accepted,omitempty"`

	weight weight
	reason string  // for the headline, if that differs from Text
	causes []cause // the most likely first
}

// weight says what a gap does to the answer.
type weight int

const (
	mentioned weight = iota // it is named, and the answer does not rely on it
	unproven                // the answer is unknown, unless the administrator vouches for it
	disproven               // the guests are not fully protected, whether that is accepted or not
)

// evidence lists what "Protected" relies on, in a cluster that has quorum and a master. Each function goes through all guests or
// nodes, and returns a gap wherever it finds no proof. The order is that in which the gaps give the headline.
var evidence = []func(*inquiry) []Gap{
	(*inquiry).guestsRun,
	(*inquiry).nothingIsCritical,
	(*inquiry).masterIsOnline,
	(*inquiry).lossesAreSurvived,
	(*inquiry).watchdogsReset,
	(*inquiry).survivorsStayUp,
	(*inquiry).checksHaveAnswers,
	(*inquiry).startsAreKnown,
	(*inquiry).nodesHaveReported,
	(*inquiry).monitorsHaveReported,
}

// inquiry has the inputs of the evidence. Every command gathers the same ones. Between nodes, they differ only by findings
// that are not yet published, and by the shared storages that a node has mounted.
type inquiry struct {
	*Facts
	answer   *Protection
	findings []Finding // of the checks that bear on the answer
}

// guestsRun demands that an LRM lists each wanted guest, or has reported its start.
func (q *inquiry) guestsRun() (gaps []Gap) {
	p := q.answer
	if down := len(p.Down); down > 0 {
		causes := []cause{{sids: p.Down}, {check: checkUnfit}, {check: checkSilentLRM}, {check: NodeOffline}}
		text := fmt.Sprintf("%d of %s %s down", down, p.allGuests(), verb(down, "is", "are"))
		gaps = append(gaps, Gap{Text: text, SIDs: p.Down, weight: disproven, causes: causes})
	}
	var unconfirmed []ha.SID
	for _, sid := range sorted(q.Services) {
		if _, isDown := slices.BinarySearch(p.Down, sid); !isDown && q.isWanted(sid) && q.LivenessOf(sid) != snapshot.Running {
			unconfirmed = append(unconfirmed, sid)
		}
	}
	if unconfirmed != nil {
		text := fmt.Sprintf("no LRM has confirmed that %s %s", snapshot.SomeOf(unconfirmed), verb(len(unconfirmed), "runs", "run"))
		gaps = append(gaps, Gap{Text: text, SIDs: unconfirmed, weight: unproven})
	}
	return gaps
}

func (q *inquiry) nothingIsCritical() (gaps []Gap) {
	if found := firstWith(q.findings, Critical); found != nil {
		gaps = append(gaps, q.gapOf(found, disproven))
	}
	return gaps
}

// masterIsOnline covers the time in which the status of a lost master is still recent.
func (q *inquiry) masterIsOnline() []Gap {
	master := q.Manager.MasterNode
	if q.online(master) {
		return nil
	}
	text := fmt.Sprintf("the master %s is offline, and no other node has taken over yet", master)
	return []Gap{{Text: text, Nodes: []string{master}, weight: disproven, causes: []cause{{check: NodeOffline}}}}
}

// lossesAreSurvived relies on the simulation. That counts the remaining votes, looks for a node that can become master, and
// finds each guest a node with its storage, network and devices.
func (q *inquiry) lossesAreSurvived() []Gap {
	p := q.answer
	if len(p.Losses) == 0 {
		return []Gap{{Text: "the loss of a node could not be simulated", weight: unproven, causes: []cause{{check: checkNoAnswer}}}}
	}
	fatal := p.nodesWith(NotSurvived)
	if fatal == nil {
		return nil
	}
	isStanding := func(l NodeLoss) bool { return l.Result == NotSurvived && !l.Accepted }
	return []Gap{{
		Text: fmt.Sprintf("the loss of %s would not be survived", p.oneOf(fatal, "a node")), Nodes: fatal,
		Accepted: !slices.ContainsFunc(p.Losses, isStanding), weight: disproven, causes: q.causesOfLosses(),
	}}
}

// watchdogsReset uses what each node has published. A watchdog that is known not to reset its node is a critical finding.
func (q *inquiry) watchdogsReset() []Gap {
	return slices.Concat(q.gapsOf(checkUnfit, disproven), q.gapsOf(checkWatchdogPromise, unproven))
}

// survivorsStayUp demands that the watchdogs of the remaining nodes outlast the time that corosync needs to drop a lost one.
// The checks of the token are stricter, because they allow for a second change of the membership.
func (q *inquiry) survivorsStayUp() []Gap {
	nodes := q.resetByHang(q.fencing.Corosync.Detection(len(q.Nodes)) + hacfg.Reconnect)
	if nodes == nil {
		return nil
	}
	isStanding := func(node string) bool {
		return !q.accepted.Accepts(checkToken, node) && !q.accepted.Accepts(checkTokenElsewhere, node)
	}
	return []Gap{{
		Text: "the loss of a node can also reset " + snapshot.SomeOf(nodes), Nodes: nodes, Accepted: !slices.ContainsFunc(nodes, isStanding),
		weight: disproven, causes: []cause{{check: checkToken}, {check: checkTokenElsewhere}},
	}}
}

func (q *inquiry) checksHaveAnswers() (gaps []Gap) {
	for i := range q.findings {
		if found := &q.findings[i]; found.Severity == Unknown {
			gap := q.gapOf(found, unproven)
			gap.reason = "a check has got no answer"
			gaps = append(gaps, gap)
		}
	}
	return gaps
}

// startsAreKnown returns a gap for each reason for which the simulation could not predict a start.
func (q *inquiry) startsAreKnown() (gaps []Gap) {
	type doubt struct {
		text       string
		isAccepted bool
	}
	var doubts []doubt
	first, sids := map[doubt]whatif.Problem{}, map[doubt][]ha.SID{}
	for r := range q.failures() {
		for _, problem := range r.Problems {
			if problem.Kind != whatif.Unsure && problem.Kind != whatif.UncheckedStorage {
				continue
			}
			d := doubt{problem.Text, q.isVouchedFor(problem)}
			if _, isKnown := first[d]; !isKnown {
				doubts, first[d] = append(doubts, d), problem
			}
			if problem.SID != "" {
				sids[d] = append(sids[d], problem.SID)
			}
		}
	}
	reason := "" // a doubt about no particular guest is its own headline
	if unchecked := q.answer.Unchecked; len(unchecked) > 0 {
		reason = fmt.Sprintf("no obstacle is known, but %s could not be checked", snapshot.SomeOf(unchecked))
	}
	for _, d := range doubts {
		gap := Gap{Text: d.text, SIDs: distinct(sids[d]), Accepted: d.isAccepted, reason: reason}
		if gap.SIDs != nil {
			gap.Text = first[d].About(gap.SIDs...)
		}
		if first[d].Kind == whatif.Unsure {
			gap.Check, gap.weight, gap.causes = checkUnsure, unproven, []cause{{check: checkUnsure, sids: gap.SIDs}}
		}
		if node := first[d].Node; first[d].Unreported {
			gap.causes = append([]cause{{check: checkNotExamined, node: node}, {check: risks.Clocks}}, gap.causes...)
		}
		gaps = append(gaps, gap)
	}
	return gaps
}

// nodesHaveReported demands a current report from each online node. That is the evidence for its watchdog and its CRM.
//
// A pve-ha-go LRM that makes no reports, as during an upgrade or on etcd, is only mentioned. It does publish the timeouts of
// its watchdog, and which guests that covers.
func (q *inquiry) nodesHaveReported() []Gap {
	var unreported, unable []string
	for _, node := range q.Nodes {
		switch lrm := q.LRMs[node]; {
		case !q.online(node), q.reportedFitness(node).Report != nil:
		case lrm == nil, shouldReport(lrm):
			unreported = append(unreported, node)
		case lrm.Daemons() != "":
			unable = append(unable, node)
		}
	}
	gaps := q.gapsOf(checkNotExamined, unproven)
	if unreported != nil {
		gaps = append(gaps, Gap{Text: "there is no current report from " + snapshot.SomeOf(unreported), Nodes: unreported, weight: unproven})
	}
	if unable != nil {
		text := platform.Sprintf("the daemons and the watchdog of %s, {whose release does not report|as no node reports|whose release does not report} on them", snapshot.SomeOf(unable))
		gaps = append(gaps, Gap{Text: text, Nodes: unable})
	}
	return gaps
}

// monitorsHaveReported mentions the links, storages and shared files whose state is not known. The simulation has found them configured.
func (q *inquiry) monitorsHaveReported() (gaps []Gap) {
	for _, kind := range []feasible.GapKind{feasible.UnknownLinks, feasible.UnknownStorages} {
		var nodes []string
		for _, gap := range q.Gaps {
			if gap.Kind == kind {
				nodes = append(nodes, gap.Node)
			}
		}
		if nodes = distinct(nodes); nodes != nil {
			gaps = append(gaps, Gap{Check: checkNotChecked, Text: kind.Question(snapshot.SomeOf(nodes)), Nodes: nodes})
		}
	}
	if slices.ContainsFunc(q.local.unanswered, func(u unanswered) bool { return u.what == sharedFilesExist && u.expected() }) {
		gaps = append(gaps, Gap{Check: checkNotChecked, Text: sharedFilesExist})
	}
	return gaps
}

// gapsOf returns a gap for each finding of a check.
func (q *inquiry) gapsOf(check string, w weight) (gaps []Gap) {
	for i := range q.findings {
		if q.findings[i].Check == check {
			gaps = append(gaps, q.gapOf(&q.findings[i], w))
		}
	}
	return gaps
}

// gapOf words a finding as the other nodes do.
func (q *inquiry) gapOf(found *Finding, w weight) Gap {
	text := found.Text
	if isLocal[found.Check] && slices.Equal(found.Nodes, []string{q.Node}) {
		text = namingNode(text, q.Node)
	}
	return Gap{
		Check: found.Check, Text: strings.TrimSuffix(text, "."), Nodes: found.Nodes, SIDs: found.SIDs, Accepted: found.Accepted != "",
		weight: w, causes: []cause{{check: found.Check}},
	}
}

// perlNodesUnexamined is the check for the nodes that can give no evidence at all.
func perlNodesUnexamined(x *checkRun) {
	var standing, accepted []string
	nodes := x.perlNodes()
	master := x.Manager.MasterNode
	if x.IsManaged() && !x.Manager.TracksProtection() && x.LRMs[master].ReportsFitness() { // only its LRM has been switched
		nodes = distinct(append(nodes, master))
	}
	for _, node := range nodes {
		if x.reason(risks.Risk{Check: x.check, Subject: node}) == "" {
			standing = append(standing, node)
		} else {
			accepted = append(accepted, node)
		}
	}
	for _, nodes := range [][]string{standing, accepted} {
		if nodes != nil && x.InUse() {
			x.addFinding("the Perl stack on %s does not report whether its daemons and its watchdog work", snapshot.SomeOf(nodes)).onNodes(nodes...)
		}
	}
}

// headline returns the gap as the reason of an answer.
func (g Gap) headline() string { return cmp.Or(g.reason, g.Text) }
