package safety

import "pveha/internal/ha"

// A reassignment takes the configuration of a guest from a node that is alive but cannot start it. The node may be unable to
// execute any command, so all that it has to do is to write its status:
//
//  1. The master replaces the command to start by one that the LRM never executes ([ha.Unstarted.Reassign]).
//  2. The LRM reads that command. Once nothing of the guest is left on its node, it publishes the UID ([MayYield]). It cannot start
//     the guest afterwards, because that needs a later command.
//  3. The master reads the UID of its current command, and moves the configuration ([PermitReassignment]).
//
// Neither a lock nor a watchdog takes part. crm/model checks these steps.

// Yield is what an LRM knows about a guest that the master wants to reassign.
type Yield struct {
	// IsStopped means that the guest is known to have no process here.
	IsStopped bool
	// HasJob means that a worker executes an earlier command for the guest, or is about to.
	HasJob bool
	// MayStillAct means that a task may yet start the guest, or that it has run here and may still write.
	MayStillAct bool
}

// MayYield is the rule for an LRM to publish a command in [ha.LRMStatus.Yielded].
func MayYield(y Yield) bool { return y.IsStopped && !y.HasJob && !y.MayStillAct }

// Reassignment is what the master knows when it proposes to take a configuration from a member.
type Reassignment struct {
	SID   ha.SID
	Entry *ha.ServiceStatus
	Owner string        // the node that has the configuration
	LRM   *ha.LRMStatus // of the node of the entry, as read in this round; may be nil
	// Inherited means that the command may be that of another master. A join can bring back an old command together with its answer.
	Inherited bool
	// ManuallyControlled means that an administrator may start the guest outside HA, or that it is reported to run without a watchdog.
	ManuallyControlled bool
}

// PermitReassignment returns the permit to move a configuration to the target of its entry. A refusal is normal: the LRM may not have
// answered yet.
func PermitReassignment(r Reassignment) (permit TakePermit, isGranted bool) {
	s := r.Entry
	isOrdered := s.Unstarted.Reassign && s.UID != "" && s.Target != "" && !r.Inherited
	if !isOrdered || s.Node != r.Owner || r.ManuallyControlled {
		return TakePermit{}, false
	}
	if !FoundStopped(r.LRM, r.SID) || r.LRM.Yielded[r.SID] != s.UID {
		return TakePermit{}, false
	}
	return TakePermit{sid: r.SID, from: r.Owner, to: s.Target}, true
}
