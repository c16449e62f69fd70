package rationale

import (
	"fmt"
	"slices"
	"strings"
)

// This file has the entries of [Explanation.Moves] that a caller may know better.

func lossOf(node string) string { return fmt.Sprintf("the loss of '%s': ", node) }

func maintenanceOf(node string) string { return fmt.Sprintf("the maintenance of '%s': ", node) }

func lossOrMaintenanceOf(node string) string {
	return fmt.Sprintf("the loss or maintenance of '%s': ", node)
}

func endOfMaintenance(node string) string {
	return fmt.Sprintf("the end of the maintenance of '%s'", node)
}

// exits returns the moves that say where a service goes if its node is lost, and if that goes into maintenance.
func exits(node, lost, left string) []string {
	if lost == left {
		return []string{lossOrMaintenanceOf(node) + lost}
	}
	return []string{lossOf(node) + lost, maintenanceOf(node) + left}
}

// CorrectLoss replaces where the service goes after the loss of its node, unless the outcome begins like that already.
// An explanation considers the service alone, whereas a simulation also knows the quorum and the other services.
func (e *Explanation) CorrectLoss(outcome string) {
	for i, move := range e.Moves {
		left, isCombined := strings.CutPrefix(move, lossOrMaintenanceOf(e.Node))
		lost, isSeparate := strings.CutPrefix(move, lossOf(e.Node))
		switch {
		case isCombined && !strings.HasPrefix(left, outcome):
			e.Moves = slices.Replace(e.Moves, i, i+1, exits(e.Node, outcome, left)...)
			return
		case isSeparate && !strings.HasPrefix(lost, outcome):
			e.Moves[i] = lossOf(e.Node) + outcome
			return
		}
	}
}

// NoteDrain says that the maintenance of a node ends with its return from a drain. isAway means that the drain has moved
// the service, and will bring it back even if the master would not.
func (e *Explanation) NoteDrain(node string, isAway bool) {
	event := fmt.Sprintf("the return of '%s' from its drain", node)
	for i, move := range e.Moves {
		if rest, found := strings.CutPrefix(move, endOfMaintenance(node)); found {
			e.Moves[i] = event + rest
			return
		}
	}
	if isAway {
		e.Moves = append(e.Moves, event+": back there")
	}
}
