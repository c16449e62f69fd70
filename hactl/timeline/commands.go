package timeline

import (
	"fmt"

	"pveha/internal/ha"
)

// moveCommands indexes the [Moving] accounts by service and command UID.
type moveCommands map[commandID]*account

type commandID struct {
	sid ha.SID
	uid string
}

// linkCommands copies the cause of each move to the renewals of its command and to its arrival. It
// matches only by UID, so it also works if a wrong clock has placed the end of a move before its
// beginning.
func linkCommands(accounts []*account) {
	all, renewed := moveCommands{}, map[commandID]bool{}
	for _, a := range accounts {
		if a.What == Moving && a.CommandUID != "" {
			all[commandID{a.SID, a.CommandUID}] = a
		}
		if a.renews != "" && a.certainty == done {
			renewed[commandID{a.SID, a.renews}] = true
		}
	}
	for _, a := range accounts {
		if a.renews != "" {
			all.inherit(a)
			a.Text = commandText(a)
		}
	}
	for _, a := range accounts {
		switch id := (commandID{a.SID, a.CommandUID}); {
		case a.endsMove() && all[id] != nil:
			completeArrival(a, all[id])
		case a.What == MoveFailed && a.certainty != done && renewed[id]:
			a.Text = "" // a change recorder mistook the renewed UID for a new attempt
		}
	}
}

// maxRenewals bounds the search for the first command of a move, because the UIDs in an export may
// form a cycle.
const maxRenewals = 20

// inherit gives a renewed command the cause of the first command of its move. Only the master knows
// for certain that a new UID is a renewal, so the cause is marked as inferred unless every renewal
// comes from the master's record.
func (o moveCommands) inherit(renewal *account) {
	first, recorded := renewal, true
	for steps := 0; first.renews != ""; steps++ {
		recorded = recorded && first.certainty == done
		first = o[commandID{first.SID, first.renews}]
		if first == nil || steps == maxRenewals {
			return
		}
	}
	renewal.reason, renewal.rules, renewal.Issuer = first.reason, first.rules, first.Issuer
	renewal.infer(first.Cause)
	if recorded {
		renewal.Probably = first.Probably
	}
}

// commandText returns the text of a [Moving] account.
func commandText(a *account) string {
	if a.Node == "" {
		return fmt.Sprintf("%s is to start on the best node, and no node can take it", a.SID)
	}
	verb := either(a.event.ServiceChange.To.State == ha.Migrate, "migrates", "relocates")
	if a.renews != "" {
		verb = "still " + verb
	}
	return fmt.Sprintf("%s %s from %s to %s%s", a.SID, verb, a.From, a.Node, because(a)+passedText(a.reason))
}

// completeArrival copies the cause and issuer of a move command to the arrival, and sets the
// arrival's text.
func completeArrival(end, order *account) {
	end.Cause, end.Probably, end.Issuer = order.Cause, order.Probably, order.Issuer
	end.Text = fmt.Sprintf("%s has moved to %s", end.SID, end.Node)
	verb := either(order.event.ServiceChange.To.State == ha.Migrate, "migrated", "relocated")
	end.Why = fmt.Sprintf("%s was %s from %s to %s%s", end.SID, verb, order.From, end.Node, because(order))
	if end.at >= order.at && order.renews == "" {
		end.Text += ", in " + span(end.at-order.at)
	}
}
