package placement

import (
	"slices"
	"strings"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// This file ranks the allowed nodes by whether a guest can run on them, independently of rules and
// load.

// Flaw is a reason against placing a guest on a node. A higher value is worse.
type Flaw int

// The flaws. Missing information is not a flaw, or else the nodes that publish the most would get
// all guests.
const (
	NoFlaw       Flaw = iota
	Unasked           // the round had no time left to find out
	Flapping          // see [FailbackHeldUntil] and [Placer.FailbackHold]
	NoReplica         // the guest is replicated, but not to there
	MayCrash          // see [feasible.MayCrash]; a [Fit] has it in its Misgiving, beside any other flaw
	NoLink            // it would run there, but would be unreachable
	OlderReplica      // a recovery to another node loses less data
	CannotStart       // it lacks something there, or cannot get there
)

// Fit is a flaw with its reason.
type Fit struct {
	Flaw Flaw
	Why  string // a clause in which "it" is the guest, and "there" the node
	// ReplicaTime and ReplicaLag are those of [feasible.Answer].
	ReplicaTime ha.Epoch
	ReplicaLag  ha.Seconds
	Misgiving   Misgiving
	// These are the field and the methods of [feasible.Answer].
	LeavesData, LacksDisks, IsOwnDefect bool
}

// FitOf returns what an answer means for the choice of a node.
func FitOf(a feasible.Answer) Fit {
	doubt := a.WorstDoubt()
	fit := Fit{ReplicaTime: a.ReplicaTime, Misgiving: Misgiving{Doubt: doubt.Doubt, Reason: doubt.Text}}
	fit.LeavesData, fit.LacksDisks, fit.IsOwnDefect = a.LeavesData, a.LacksDisks(), a.IsOwnDefect()
	switch {
	case a.Verdict == feasible.No:
		fit.Flaw, fit.Why = CannotStart, strings.Join(a.Why(), ", and ")
	case a.ReplicaLag > 0:
		fit.Flaw, fit.Why = OlderReplica, "another node has a newer replica"
		fit.ReplicaLag = a.ReplicaLag
	case a.NoLink:
		fit.Flaw, fit.Why = NoLink, "its network link is down there"
	case a.NoReplica:
		fit.Flaw, fit.Why = NoReplica, "it is replicated, but not to there"
	}
	return fit
}

// Grade sums up a node for guests that stay together. The zero value suits them all.
type Grade struct {
	counts [CannotStart]int64 // of the flaws, the worst first; an older replica counts once for each second of its lag
	Worst  Fit
}

// Add counts the fit of one guest.
func (g *Grade) Add(f Fit) {
	if f.Misgiving.Doubt == feasible.MayCrash {
		g.Add(Fit{Flaw: MayCrash, Why: "a live migration is likely to crash it: " + f.Misgiving.Reason})
	}
	if f.Flaw == NoFlaw {
		return
	}
	g.counts[CannotStart-f.Flaw] += max(int64(f.ReplicaLag), 1)
	if f.Flaw > g.Worst.Flaw {
		g.Worst = f
	}
}

// Better reports whether fewer guests have the worst flaw in which two grades differ.
func (g Grade) Better(than Grade) bool { return slices.Compare(g.counts[:], than.counts[:]) < 0 }

// SkippedNode is a node that would have been chosen, and was not.
type SkippedNode struct {
	Node string
	Fit
}

// ChooseFeasible returns the first node without a flaw, or else the first of the least flawed ones,
// together with the nodes that it skipped. first is the choice by rules and load alone. next
// returns that choice with some nodes excluded, or "" if none is left. If the first node has no
// flaw, no other node is checked.
func ChooseFeasible(first string, next func(without []string) string, grade func(node string) Grade) (string, []SkippedNode) {
	var tried []string
	var passed []SkippedNode
	var least Grade
	best := 0
	for node := first; node != "" && !slices.Contains(tried, node); node = next(tried) {
		g := grade(node)
		if g.Worst.Flaw == NoFlaw {
			return node, passed
		}
		if tried == nil || g.Better(least) {
			best, least = len(tried), g
		}
		tried, passed = append(tried, node), append(passed, SkippedNode{node, g.Worst})
	}
	if best == 0 {
		return first, nil
	}
	return tried[best], passed[:best]
}
