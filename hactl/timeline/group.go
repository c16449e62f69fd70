package timeline

import (
	"cmp"
	"slices"

	"pveha/internal/history"
)

// group collects the accounts that describe the same occurrence.
type group struct {
	accounts   []*account
	best       *account // the account that is reported
	commandUID string   // the first non-empty [Line.CommandUID] among the accounts
	// dated means that some account identifies the two manager statuses between which the
	// occurrence lies.
	dated bool
	// inSync means that the time of an account agrees with the master's timestamp.
	inSync bool
	placed bool // see takesPlaceOf
}

func newGroup(a *account) *group {
	return &group{
		accounts:   []*account{a},
		best:       a,
		commandUID: a.CommandUID,
		dated:      a.event.Previous != 0 && a.event.Previous <= a.event.Stamp,
		inSync:     a.inSync(),
	}
}

func (a *account) sourceAndKind() sourceAndKind { return sourceAndKind{a.By, a.event.Kind} }

// inSync reports whether the account's time roughly agrees with the timestamp of the manager status
// it came from.
func (a *account) inSync() bool {
	ahead := a.at - history.Time(a.event.Stamp)*second
	return -apart <= ahead && ahead <= apart
}

// accepts reports whether another group with the same key may describe the same occurrence.
//
// A move command is identified by its UID, however often a source has seen it appear. Each recovery
// that a master has recorded is a separate occurrence. Everything else is paired one to one, so an
// event that one source reports twice appears twice.
func (g *group) accepts(other *group) bool {
	switch {
	case g == other:
		return false
	case g.best.What == Moving && g.commandUID != "" && other.commandUID != "":
		return g.commandUID == other.commandUID
	case g.best.isRecordedRecovery() && other.best.isRecordedRecovery():
		return false
	}
	for _, a := range other.accounts {
		if slices.ContainsFunc(g.accounts, func(b *account) bool { return a.sourceAndKind() == b.sourceAndKind() }) {
			return false
		}
	}
	return true
}

// absorb takes over the accounts of another group.
func (g *group) absorb(other *group) {
	if g == other {
		return
	}
	for _, a := range other.accounts {
		a.group = g
	}
	g.accounts = append(g.accounts, other.accounts...)
	g.commandUID = cmp.Or(g.commandUID, other.commandUID)
	g.dated = g.dated || other.dated
	g.inSync = g.inSync || other.inSync
	if other.best.certainty > g.best.certainty || other.best.isRecordedRecovery() {
		g.best = other.best
	}
}

// takesPlaceOf is called with the accounts of a group in chronological order, and reports whether an
// account provides the time of the event. The earliest account does, except for those of nodes whose clock
// contradicts the master's timestamp.
func (g *group) takesPlaceOf(a *account) bool {
	contradicts := func(b *account) bool { return b.By.Node() == a.By.Node() && b.event.Stamp != 0 && !b.inSync() }
	if g.placed || g.inSync && !a.inSync() && slices.ContainsFunc(g.accounts, contradicts) {
		return false
	}
	g.placed = true
	return true
}

// summary returns the account that is reported for the group.
func (g *group) summary(at history.Time) *account {
	reported := g.best
	reported.at = at
	if reported.What != Moved || reported.endsMove() {
		reported.CommandUID = cmp.Or(reported.CommandUID, g.commandUID)
	}
	return reported
}
