package doctor

import (
	"fmt"
	"slices"

	"pveha/cfgparse/risks"
	"pveha/crm/feasible"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// wording gives the released texts of "status --check" for a signal. Without one, the line has the name of the check.
type wording func(*Facts, *Finding, Signal) []Phrase

func fixedPhrase(text string) wording {
	return func(_ *Facts, _ *Finding, s Signal) []Phrase { return s.phrasesWith(text) }
}

func sentence(text string) []Phrase { return []Phrase{{Text: text}} }

// ownText is for findings that are short enough.
func ownText(_ *Facts, found *Finding, _ Signal) []Phrase { return sentence(found.Text) }

// withPhrase keeps a phrase for [ownPhrase], which needs details that the finding does not have otherwise.
func (f *Finding) withPhrase(text, subject string) *Finding {
	f.phrase = Phrase{text, subject}
	return f
}

func ownPhrase(_ *Facts, found *Finding, _ Signal) []Phrase { return []Phrase{found.phrase} }

func storeWords(f *Facts, _ *Finding, s Signal) []Phrase {
	return sentence(f.StoreFault(s.Node).Headline())
}

func quorumWords(f *Facts, _ *Finding, _ Signal) []Phrase { return sentence("no quorum on " + f.Node) }

// waitWords names the wait once, and as accepted only if it is accepted for all nodes.
func waitWords(f *Facts, found *Finding, s Signal) []Phrase {
	if s.Accepted && found.Accepted == "" {
		return nil
	}
	return sentence(f.Alarms.Answer.Wait())
}

func masterWords(f *Facts, _ *Finding, _ Signal) []Phrase {
	if !f.HasMaster() {
		return sentence("no master")
	}
	m := f.Manager
	return sentence(fmt.Sprintf("master %s is silent for %d s", m.MasterNode, f.StatusAge(m.MasterNode, m.Timestamp)))
}

func haltWords(f *Facts, _ *Finding, s Signal) []Phrase {
	phrases := s.phrasesWith("drain is halted")
	for _, sid := range f.DrainState().Halt.Down {
		phrases = append(phrases, Phrase{"down when the drain halted", string(sid)})
	}
	return phrases
}

func fencingWords(f *Facts, _ *Finding, s Signal) []Phrase {
	phrases := s.phrasesWith("being fenced")
	for _, sid := range f.sids {
		if entry := f.Manager.ServiceStatus[sid]; entry.State == ha.Fence && entry.Node == s.Node {
			phrases = append(phrases, Phrase{f.Service(sid).State, string(sid)})
		}
	}
	return phrases
}

// offlineWords leaves out a node that the line names anyway.
func offlineWords(f *Facts, _ *Finding, s Signal) []Phrase {
	isAwaited := f.hasResources() && f.Awaited(s.Node)
	if isAwaited || f.Manager.NodeStatus[s.Node] == ha.NodeFence {
		return nil
	}
	return s.phrasesWith("offline")
}

func disarmWords(f *Facts, _ *Finding, _ Signal) (phrases []Phrase) {
	if text := f.ClusterText(); text != "" {
		phrases = sentence("the cluster " + text)
	}
	if f.IsDisarmed() {
		phrases = append(phrases, Phrase{Text: "HA is " + f.FencingState()})
	}
	return phrases
}

func clockWords(f *Facts, _ *Finding, s Signal) []Phrase {
	if f.Lags[s.Node].Clock() > 0 {
		return s.phrasesWith("clock is behind")
	}
	return s.phrasesWith("clock is ahead")
}

func faultWords(_ *Facts, found *Finding, s Signal) []Phrase {
	switch kind, fault := feasible.FaultKind(found.Check), found.phrase.Text; {
	case kind == feasible.Replication: // its text names the guest
		return sentence(fault)
	case kind.OfStandby():
		return s.phrasesWith("would not work after a failover to " + s.Node + ", where " + fault)
	default:
		return s.phrasesWith("on " + s.Node + " " + fault)
	}
}

func ruleWords(f *Facts, found *Finding, s Signal) []Phrase {
	ignored := f.IgnoredRules()
	if found.Check == risks.RulesFile && !costsRule(ignored, found.Line) {
		return s.phrasesWith(found.Check)
	}
	return sentence(fmt.Sprintf("rules that are not applied: %d", len(ignored)))
}

// costsRule reports whether a line of rules.cfg keeps a rule from being applied.
func costsRule(ignored []snapshot.IgnoredRule, line int) bool {
	return slices.ContainsFunc(ignored, func(r snapshot.IgnoredRule) bool { return r.Line == line })
}

func statusFileWords(f *Facts, found *Finding, s Signal) []Phrase {
	switch damage := f.damageOf(found); {
	case damage != "":
		return []Phrase{{"damaged", damage}}
	case f.hasUnreadableEntry(s.SID):
		return unknownStateWords(f, found, s)
	}
	return s.phrasesWith(found.Check)
}

func unknownStateWords(_ *Facts, _ *Finding, s Signal) []Phrase {
	if s.SID == "" {
		return sentence("the state of fencing is not understood")
	}
	return s.phrasesWith("state not understood")
}
