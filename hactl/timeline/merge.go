package timeline

import (
	"cmp"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
)

// stampsApart is the difference, in seconds, that is always tolerated between the status timestamps
// of one occurrence. It covers a small step of the master's clock, and the statuses that a source
// has missed if its record has no [history.Event.Previous].
const stampsApart = 30

// moveSteps are the events that begin or end a move. The same step cannot happen to a service twice
// in a row.
var moveSteps = []What{Moving, Moved, MoveFailed, Error, Removed}

// heldUp is how much later than others a master may record a step, if its write has hung or failed.
const heldUp = 600 * second

// merge reduces the accounts to one for each occurrence. Both its argument and its result are
// sorted by time.
//
// It pairs accounts by values that are the same on all nodes: the UIDs of commands and the master's
// timestamps. The nodes' clocks are used only for accounts that have neither. The strongest
// evidence is used first, because a group normally takes only one account per [sourceAndKind], so a wrong
// match would block the right one; see [group.accepts].
func merge(accounts []*account) []*account {
	timely := slices.DeleteFunc(slices.Clone(accounts), func(a *account) bool { return a.since != 0 })
	for _, a := range timely {
		a.group = newGroup(a)
	}
	stamped := slices.DeleteFunc(slices.Clone(timely), func(a *account) bool { return a.event.Stamp == 0 })
	slices.SortStableFunc(stamped, func(a, b *account) int { return cmp.Compare(a.event.Stamp, b.event.Stamp) })

	pairByUID(stamped, newCommand)
	pairByStamp(stamped)
	pairByUID(stamped, endedCommand)
	pairByTime(timely)
	pairBySequence(timely)

	var merged []*account
	for _, a := range accounts {
		if a.group == nil {
			merged = append(merged, a)
		} else if a.group.takesPlaceOf(a) {
			merged = append(merged, a.group.summary(a.at))
		}
	}
	return merged
}

// newCommand returns the UID that a service got with a step of a move, or "".
func newCommand(a *account) string {
	if a.event.ServiceChange == nil || !slices.Contains(moveSteps, a.What) {
		return ""
	}
	return a.event.ServiceChange.ToUID
}

// endedCommand returns the UID that a service had before its move succeeded or failed, or "". This is
// weaker evidence than the new UID: a stale replica may bring a command back, which then ends a
// second time.
func endedCommand(a *account) string {
	if a.event.ServiceChange == nil || a.What != Moved && a.What != MoveFailed {
		return ""
	}
	return a.event.ServiceChange.FromUID
}

func pairByUID(accounts []*account, uidOf func(*account) string) {
	type step struct {
		key
		uid string
	}
	earlier := map[step][]*account{}
	for _, a := range accounts {
		s := step{a.key(), uidOf(a)}
		if s.uid != "" && !pairWithFirst(a, earlier[s], nil) {
			earlier[s] = append(earlier[s], a)
		}
	}
}

// pairByStamp pairs an account with the latest one from the same status, or from a status that its source has
// missed. The accounts are sorted by their stamps.
func pairByStamp(accounts []*account) {
	earlier := map[key][]*account{}
	for _, a := range accounts {
		oldest := a.event.Stamp - stampsApart
		if a.event.Previous != 0 {
			oldest = min(oldest, a.event.Previous)
		}
		var match *account
		for _, b := range slices.Backward(earlier[a.key()]) {
			if b.event.Stamp < oldest {
				break
			}
			if b.group == a.group || b.group.accepts(a.group) {
				match, oldest = b, b.event.Stamp // of several in one second, the first is taken
			}
		}
		if match != nil {
			match.group.absorb(a.group)
		}
		if match == nil || match.event.Stamp != a.event.Stamp {
			earlier[a.key()] = append(earlier[a.key()], a)
		}
	}
}

// pairByTime pairs accounts that were recorded at about the same time, unless their status
// timestamps show them to be distinct. A node records both its own action and the status that
// reflects it, so these two are paired on a single clock.
func pairByTime(accounts []*account) {
	recent := map[key][]*account{}
	for _, a := range accounts {
		candidates := recent[a.key()]
		for len(candidates) > 0 && a.at-candidates[0].at > apart {
			candidates = candidates[1:]
		}
		pairWithFirst(a, candidates, func(b *account) bool { return !a.group.dated || !b.group.dated })
		recent[a.key()] = append(candidates, a)
	}
}

// pairBySequence pairs consecutive identical move steps of a service, unless their status
// timestamps show them to be distinct.
func pairBySequence(accounts []*account) {
	last := map[ha.SID]*account{}
	for _, a := range accounts {
		if !slices.Contains(moveSteps, a.What) {
			continue
		}
		b := last[a.SID]
		last[a.SID] = a
		if b == nil || b.key() != a.key() || b.From != a.From || !b.group.accepts(a.group) {
			continue
		}
		// An unwritten recovery has no time limit. The master may have died before writing the
		// status, and its successor may have had to wait for the administrator.
		if b.unwritten || a.at-b.at <= heldUp && (!a.group.dated || !b.group.dated) {
			b.group.absorb(a.group)
		}
	}
}

// pairWithFirst pairs an account with the first candidate that fits, and reports whether there was one. With a nil
// function all of them fit.
func pairWithFirst(a *account, candidates []*account, fits func(*account) bool) bool {
	for _, b := range candidates {
		if (fits == nil || fits(b)) && b.group.accepts(a.group) {
			b.group.absorb(a.group)
			return true
		}
	}
	return false
}

// withoutKnown drops the changes that a source noticed only after a gap if another source has
// already reported them.
func withoutKnown(accounts []*account) []*account {
	times := map[key][]history.Time{}
	about := func(a *account) key {
		if a.What == Config && a.event.Config.File != store.FenceFile { // several changes of a section may have become one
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
