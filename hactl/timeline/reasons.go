package timeline

import (
	"fmt"
	"strings"
	"time"

	"pveha/internal/history"
	"pveha/internal/platform"
)

// because returns the clause that gives the cause of a [Moving] account.
func because(a *account) string {
	why := history.Reason{Rules: a.rules}
	if a.reason != nil {
		why = *a.reason
	}
	along := either(why.Leader != "", ", together with "+string(why.Leader), "")
	lead := either(a.Probably, ", probably ", ", ")
	as := either(a.Probably, ", probably because ", ", as ")
	target := either(a.Probably, as+a.Node, ", which")
	switch a.Cause {
	case history.CauseCommand:
		command := along + lead + "by a command" + either(a.Issuer != "", " of "+a.Issuer, "")
		switch why.Drained {
		case "":
		case a.From:
			return command + as + a.From + " is in maintenance"
		case a.Node:
			return target + " is back from maintenance" + command
		}
		return command
	case history.CauseBalance:
		if len(why.Imbalance) != 2 {
			return along + lead + "for balance"
		}
		return fmt.Sprintf("%sfor balance (imbalance from %.0f%% to %.0f%%)", along+lead, 100*why.Imbalance[0], 100*why.Imbalance[1])
	case history.CauseSpread:
		return along + lead + "to even out " + spreadText(why.Policy)
	case history.CauseStart:
		return choiceText(a.reason) + lead + "to start there"
	case history.CauseFailedStart:
		return choiceText(a.reason) + as + "it did not start on " + a.From
	case history.CauseFault:
		return along + lead + "because of a fault on " + a.From + either(why.Fault != "", ": "+why.Fault, "")
	case history.CauseMaintenance:
		return choiceText(a.reason) + as + a.From + " is in maintenance"
	case history.CauseReturn:
		return target + " is back from maintenance"
	case history.CauseRule:
		return lead + "as required by " + rulesText(why.Rules)
	case history.CauseFailback:
		return target + " has a higher priority in " + rulesText(why.Rules) + " (failback)"
	case history.CauseUnknown, history.CauseRecovery, history.CauseFound:
		return "; cause unknown"
	}
	return fmt.Sprintf("%swith the cause %.40q", lead, a.Cause)
}

// choiceText returns a clause about the node that was chosen.
func choiceText(why *history.Reason) string {
	if why == nil {
		return ""
	}
	switch why.Choice {
	case history.ChoiceOnly:
		return ", the only node that could take it"
	case history.ChoicePreferred:
		return ", which is preferred by " + rulesText(why.Rules)
	case history.ChoiceTogether:
		return ", which has its partner in " + rulesText(why.Rules)
	case history.ChoiceApart:
		return ", the only node left by " + rulesText(why.Rules)
	case history.ChoiceFewest:
		return platform.Text(", which had the fewest {guests}")
	case history.ChoiceLoad:
		return ", which had the most free capacity"
	case history.ChoiceSpread:
		return ", which had the fewest members of " + spreadText(why.Policy)
	case history.ChoiceMemory:
		return ", which had enough free memory"
	case history.ChoiceTarget:
		return ", to which it was being migrated"
	case history.ChoiceDisks:
		return ", which has its disks"
	case history.ChoiceReturn:
		return ", which it had left for maintenance"
	}
	return ""
}

// passedText returns the clauses about the nodes that did not suit the guest.
func passedText(why *history.Reason) (text string) {
	if why == nil {
		return ""
	}
	for _, p := range why.Passed {
		text += "; " + p.Node + " was passed over: " + p.Why
	}
	return text
}

func spreadText(id string) string {
	return either(id == "", "a spread policy", "spread policy '"+id+"'")
}

func rulesText(ids []string) string {
	switch len(ids) {
	case 0:
		return "a rule"
	case 1:
		return "rule '" + ids[0] + "'"
	}
	return "the rules '" + strings.Join(ids, "', '") + "'"
}

// span returns a length of time as "43s" or "2h3m0s".
func span(t history.Time) string {
	return (time.Duration(t) * time.Millisecond).Round(time.Second).String()
}
