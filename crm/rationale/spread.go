package rationale

import (
	"fmt"
	"slices"

	"pveha/internal/ha"
)

// spreadAndMemory returns what the spread policy and the free memory say about a node that takes services.
func (x *service) spreadAndMemory(node string) (says []string) {
	if !x.Usage.Contains(node) {
		return nil
	}
	switch others := x.OtherMembersOn(x.sid, node); others {
	case 0:
	case 1:
		says = append(says, fmt.Sprintf("spread policy '%s' has another member there", x.SpreadPolicy(x.sid)))
	default:
		says = append(says, fmt.Sprintf("spread policy '%s' has %d other members there", x.SpreadPolicy(x.sid), others))
	}
	if node != x.Node && x.LacksMemory(x.sid, node) {
		says = append(says, "it has too little free memory, so a node with enough is preferred")
	}
	return says
}

// explainSpread adds what the spread policy is about to do, or why it cannot.
func (x *service) explainSpread(e *Explanation) {
	policy := x.SpreadPolicy(x.sid)
	if policy == "" || x.State != ha.Started {
		return
	}
	switch next := x.EvenOut(policy); {
	case next.Obstacle != "":
		e.Notes = append(e.Notes, fmt.Sprintf("spread policy '%s' is uneven, and stays so for now: %s", policy, next.Obstacle))
	case next.Move == nil:
	case slices.Contains(next.Move.Services, x.sid):
		e.Moves = slices.Insert(e.Moves, 0, fmt.Sprintf("spread policy '%s', as soon as nothing else moves: to '%s'", policy, next.Move.To))
	default:
		e.Notes = append(e.Notes, fmt.Sprintf("spread policy '%s' is uneven: %s moves to '%s' next", policy, next.Move.Services[0], next.Move.To))
	}
}
