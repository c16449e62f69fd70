package placement

import (
	"slices"

	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// Reason returns why a service goes to the node of a choice, for the history. It is called before the
// service changes. newRules means that rules or groups have changed since the last round.
func (p *Placer) Reason(sid ha.SID, c Choice, newRules bool) history.Reason {
	s, why := p.guest(sid), history.Reason{Passed: c.passedOver()}
	why.Choice, why.Rules = p.lastChoice(s, c)
	if why.Choice == history.ChoiceSpread {
		why.Policy = p.SpreadPolicy(sid)
	}
	switch {
	case s.State == ha.Recovery:
		why.Cause = history.CauseRecovery
	case s.State == ha.RequestStart:
		why.Cause = history.CauseStart
	case c.pref == Another:
		why.Cause = history.CauseFailedStart
	case !p.Usage.Contains(s.Node):
		why.Cause = history.CauseMaintenance
	case c.Node == s.MaintenanceNode:
		why.Cause = history.CauseReturn
	default:
		kind, priority, _ := p.Rules.Objection(sid, s.Node, p.Targets(s.Node), p.Places)
		why.Cause, why.Rules = history.CauseRule, p.Rules.Book.About(sid, kind)
		if priority && !newRules {
			why.Cause = history.CauseFailback
		}
	}
	return why
}

// lastChoice returns the last step of [Placer.chooseAmong] that still had a choice, and its rules.
func (p *Placer) lastChoice(s guest, c Choice) (history.Choice, []string) {
	var out []string
	switch c.pref {
	case Another:
		out = s.FailedNodes
	case Stay:
		out = []string{s.Node}
	case Best:
	}
	targets := p.Targets(s.Node)
	for _, passed := range c.Passed {
		targets = Without(targets, passed.Node)
	}
	partners := p.Rules.ResourceAffinity(s.sid, p.Places)
	preferred := p.PreferredApart(s.sid, targets, partners)
	free := partners.KeepApart(preferred)
	several := func(nodes []string) bool { return len(Without(nodes, out...)) > 1 }
	switch {
	case !several(targets):
		return history.ChoiceOnly, nil
	case !several(preferred):
		return history.ChoicePreferred, p.Rules.Book.About(s.sid, rules.ForNodes)
	case !several(free):
		return history.ChoiceApart, p.Rules.Book.About(s.sid, rules.Apart)
	case len(partners.KeepTogether(Without(free, out...))) == 1:
		return history.ChoiceTogether, p.Rules.Book.About(s.sid, rules.Together)
	case c.Node == s.MaintenanceNode:
		return history.ChoiceReturn, nil
	}
	return p.rankedChoice(s.sid, Without(free, out...), c.Node), nil
}

// rankedChoice returns the part of [Placer.Rank] that has put the chosen node ahead of the one with the least load.
func (p *Placer) rankedChoice(sid ha.SID, nodes []string, chosen string) history.Choice {
	scores, _ := p.Usage.Scores(sid) // Rank has logged the error
	order := p.suitabilities(sid, nodes, scores)
	if i := slices.Index(nodes, chosen); i >= 0 {
		switch idlest := slices.MinFunc(order, suitability.compareLoad); {
		case idlest.lacksMemory && !order[i].lacksMemory:
			return history.ChoiceMemory
		case idlest.crowding > order[i].crowding:
			return history.ChoiceSpread
		}
	}
	if !p.weighted {
		return history.ChoiceFewest
	}
	return history.ChoiceLoad
}
