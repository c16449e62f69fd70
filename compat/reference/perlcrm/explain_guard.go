package perlcrm

import (
	"fmt"

	"pveha/internal/ha"
)

// explainGuard corrects the explanation of a service that is not guarded.
func (x *explainer) explainGuard(e *Explanation) {
	if x.status.Proofs == nil || x.Guarded && !x.status.WaitsForProof(x.sid) {
		return
	}
	e.Unguarded = true
	confirm := fmt.Sprintf("'%s', once that node is off", ha.ConfirmCommand(e.Node))
	switch e.WaitingForProof = x.status.WaitsForProof(x.sid); {
	case e.WaitingForProof:
		e.Because = []string{fmt.Sprintf("'%s' is lost, and the guest may still run there without a watchdog: it waits for proof that the node is off", e.Node)}
		e.Moves, e.Fencing = []string{confirm, "a fence device that confirms that the node is off"}, nil
	case e.State == ha.Freeze && !x.nodes.Online(e.Node):
		e.Moves = append(e.Moves, confirm)
	}
}
