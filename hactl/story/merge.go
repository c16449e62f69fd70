package story

import (
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// group is the accounts of one thing.
type group struct {
	told   *account
	stamp  ha.Epoch // of the first that has one
	voices []voice
}

// stamped is a thing and the stretch of a master's time in which a status has shown it.
type stamped struct {
	key
	stretch ha.Epoch
}

// stampsApart is how far the stamps of a thing may differ, as a node may miss a status.
const stampsApart = 30

// moveSteps are what begins or ends a move. A service cannot take the same twice in a row.
var moveSteps = []What{Moving, Moved, MoveFailed, Error, Removed}

// heldUp is how much later than others a master may record a step, if its write has hung or failed.
const heldUp = 600 * second

// merger pairs the accounts of different voices one to one, so what happens twice within seconds
// stays twice.
type merger struct {
	recent  map[key][]*group
	byStamp map[stamped][]*group
	last    map[ha.SID]*group // the last step of a move
}

// merge leaves one account of each thing: the most certain, at the time of the first.
func merge(accounts []*account) []*account {
	m := merger{recent: map[key][]*group{}, byStamp: map[stamped][]*group{}, last: map[ha.SID]*group{}}
	return slices.DeleteFunc(accounts, func(a *account) bool { return a.since == 0 && m.joins(a) })
}

// joins reports whether an account is of a thing that has one already.
func (m *merger) joins(a *account) bool {
	k, v, stamp := a.key(), voice{a.By, a.event.Kind}, a.event.Stamp
	g := m.find(a, v)
	known := g != nil
	if !known {
		g = &group{told: a}
		m.recent[k] = append(m.recent[k], g)
		if slices.Contains(moveSteps, a.What) {
			m.last[a.SID] = g
		}
	}
	if g.voices = append(g.voices, v); g.stamp == 0 && stamp != 0 {
		at := stamped{k, stamp / stampsApart}
		g.stamp, m.byStamp[at] = stamp, append(m.byStamp[at], g)
	}
	if a.certainty > g.told.certainty {
		a.at = g.told.at
		*g.told = *a
	}
	return known
}

// find returns the group to which an account belongs, or nil. Stamps come first, as they hold whatever
// the clocks of the nodes say.
func (m *merger) find(a *account, v voice) (found *group) {
	k, stamp := a.key(), a.event.Stamp
	distance := func(g *group) ha.Epoch { return max(g.stamp-stamp, stamp-g.stamp) }
	for stretch := stamp/stampsApart - 1; stamp != 0 && stretch <= stamp/stampsApart+1; stretch++ {
		for _, g := range m.byStamp[stamped{k, stretch}] {
			if !slices.Contains(g.voices, v) && distance(g) <= stampsApart && (found == nil || distance(g) < distance(found)) {
				found = g
			}
		}
	}
	if found != nil {
		return found
	}
	groups := m.recent[k]
	for len(groups) > 0 && a.at-groups[0].told.at > apart {
		groups = groups[1:]
		m.recent[k] = groups
	}
	if i := slices.IndexFunc(groups, func(g *group) bool { return !slices.Contains(g.voices, v) }); i >= 0 {
		return groups[i]
	}
	g := m.last[a.SID]
	if g == nil || g.told.key() != k || g.told.From != a.From || slices.Contains(g.voices, v) {
		return nil
	}
	// A master may die between a recovery and its status, and the next may come only when a person helps.
	if unseen := len(g.voices) == 1 && g.told.Cause == history.CauseRecovery; unseen || a.at-g.told.at <= heldUp {
		return g
	}
	return nil
}

// withoutKnown drops what a source has noticed after a gap, if another has told it meanwhile.
func withoutKnown(accounts []*account) []*account {
	times := map[key][]history.Time{}
	about := func(a *account) key {
		if a.What == Config { // several changes of a section may have become one
			return key{what: Config, detail: a.event.Config.File + " " + a.event.Config.Section}
		}
		return a.key()
	}
	for _, a := range accounts {
		if a.since != 0 {
			times[about(a)] = nil
		}
	}
	for _, a := range accounts {
		if known, wanted := times[about(a)]; wanted && a.since == 0 {
			times[about(a)] = append(known, a.at)
		}
	}
	return slices.DeleteFunc(accounts, func(a *account) bool {
		if a.since == 0 {
			return false
		}
		k := about(a)
		if slices.ContainsFunc(times[k], func(t history.Time) bool { return t >= a.since-apart && t <= a.at+apart }) {
			return true
		}
		times[k] = append(times[k], a.at)
		return false
	})
}
