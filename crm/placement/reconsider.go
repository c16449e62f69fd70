package placement

import (
	"cmp"
	"slices"

	"pveha/crm/feasible"
	"pveha/crm/rules"
	"pveha/internal/ha"
)

// Misgiving is a reason to prefer another target for a move. Unlike a [Flaw], it never keeps a guest on its node.
type Misgiving struct {
	Failures int // of moves to that node
	Doubt    feasible.Doubt
	Reason   string // for the doubt
}

func (m Misgiving) compare(other Misgiving) int {
	return cmp.Or(cmp.Compare(m.Failures, other.Failures), cmp.Compare(m.Doubt, other.Doubt))
}

func (m Misgiving) why() string {
	if m.Failures > 0 {
		return "a move to that node has failed"
	}
	return m.Reason
}

// maxFailedTargets is the number of failed targets that shows the cause to be with the guest or its own node. Trying more
// would defeat the pause between the attempts, each of which may restart a container.
const maxFailedTargets = 3

// WithFailures adds the failed moves of a status to the fit for a question. They are passed to a round as part of the fit,
// so that the rounds of releases which ignored them are replayed as they were decided.
func (f Fit) WithFailures(status *ha.ManagerStatus, q feasible.Question) Fit {
	s := status.ServiceStatus[q.SID]
	isGuestMove := q.Way != feasible.Recovery && !q.SID.Guestless()
	if isGuestMove && s != nil && len(s.FailedMoves) < maxFailedTargets {
		f.Misgiving.Failures = s.FailedMoves[q.To].Count
	}
	return f
}

// Reconsider replaces the target of a move by one with a milder [Misgiving], if that is no worse in flaws, memory and
// priority. A lower priority will do only to leave a node in maintenance after a failure, because a failback would follow.
// next is that of [ChooseFeasible].
func (p *Placer) Reconsider(sid ha.SID, c Choice, way feasible.Way, partners rules.Placement, next func(without []string) string) Choice {
	s, first := p.guest(sid), c.Node
	if slices.Contains([]string{"", s.Node, s.MaintenanceNode}, first) || partners.Gathers(first) {
		return c
	}
	least := p.fit(sid, first, way).Misgiving
	if least == (Misgiving{}) {
		return c
	}
	anyPriority := least.Failures > 0 && !p.Usage.Contains(s.Node)
	grade := p.Grade(sid, first, way, partners)
	isWorse := func(node string) bool {
		_, preferred := p.Rules.NodeAffinity(sid, []string{min(node, first), max(node, first)})
		hasLowerPriority := !slices.Contains(preferred, node) && !anyPriority
		hasLessMemory := p.LacksMemory(sid, node) && !p.LacksMemory(sid, first)
		return hasLowerPriority || hasLessMemory || grade.Better(p.Grade(sid, node, way, partners))
	}
	for tried := []string{first}; least != (Misgiving{}); {
		node := next(tried)
		if node == "" || node == s.Node || slices.Contains(tried, node) {
			break
		}
		tried = append(tried, node)
		if m := p.fit(sid, node, way).Misgiving; m.compare(least) < 0 && !isWorse(node) {
			c.Passed = append(c.Passed, SkippedNode{c.Node, Fit{Why: least.why()}})
			c.Node, least = node, m
		}
	}
	return c
}

// WithoutPause returns a copy of failed moves whose pauses have ended.
func WithoutPause(moves map[string]ha.FailedMove, now ha.Epoch) map[string]ha.FailedMove {
	ended := make(map[string]ha.FailedMove, len(moves))
	for node, move := range moves {
		move.Time = min(move.Time, now-maxMovePause)
		ended[node] = move
	}
	return ForgetFailedMoves(ended, now)
}
