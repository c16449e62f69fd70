package lrm

import (
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/view"
)

// unverifiedMoveLimit is how many seconds a move waits for the verification of its stop. It then fails, because the
// master accepts no other request for a moving service. A start or a stop waits without a limit: its failure would
// lead to the state error, in which the watchdog does not protect the service.
const unverifiedMoveLimit = 120

// unverifiedStop is a service that has ended or was killed, but may still write. See [action.StopVerifier].
type unverifiedStop struct {
	remains string
	since   ha.Instant
}

// isUnverified reports whether the stop of a service is unverified. A process that cannot exit looks alive meanwhile.
func (r *retries) isUnverified(sid ha.SID) bool {
	_, unverified := r.unverified[sid]
	return unverified
}

// noteVerification tracks the unverified stops, and notifies the administrator once of each.
func (r *retries) noteVerification(sid ha.SID, out action.Outcome) {
	stop, known := r.unverified[sid]
	if out.Remains == "" {
		if known && !out.Unknown() {
			r.round.Logf(ha.LevelInfo, sid, "the stop of service '%s' is verified after %s", sid, view.Duration(r.env.Monotonic().Sub(stop.since)))
			delete(r.unverified, sid)
		}
		return
	}
	if !known {
		stop.since = r.env.Monotonic()
		text := fmt.Sprintf("service '%s' may still write, and is not started on any node: %s. %s",
			sid, out.Remains, ha.WaitStop.UntilEvent().Remedy(r.round.Node))
		r.round.Logf(ha.LevelErr, sid, "%s", text)
		r.env.Alert(fmt.Sprintf("%s on %s cannot be stopped completely", sid, r.round.Node), text+".")
	}
	stop.remains = out.Remains
	r.unverified[sid] = stop
}

// awaitVerification reports whether to retry a command that has met an unverified stop.
func (r *retries) awaitVerification(cmd action.Command) bool {
	stop := r.unverified[cmd.SID]
	if cmd.State.Moves() && r.env.Monotonic().Sub(stop.since) >= unverifiedMoveLimit {
		r.round.Logf(ha.LevelErr, cmd.SID, "service '%s' not moved: %s", cmd.SID, stop.remains)
		return false
	}
	return true
}

// addStorageFacts adds what the worker of a move must know about the storage of its service.
func (r *retries) addStorageFacts(cmd *action.Command) {
	policy := r.env.Policies().Health[cmd.SID]
	if policy != nil {
		cmd.Mounts = policy.Mounts
	}
	hasMoveAfter := policy != nil && policy.MoveDelay(cmd.SID) != 0
	mayBeHindered := r.round.Manager.MovesUnstarted() && r.round.IsStopped(cmd.SID)
	if !hasMoveAfter && !mayBeHindered {
		return
	}
	conditions := r.env.Conditions()
	if disk := conditions.Disks[cmd.SID]; disk.Fault != "" && hasMoveAfter {
		cmd.DiskFault = disk
	}
	for name, condition := range conditions.Storages {
		if condition.Fault != "" {
			cmd.LostStorages = append(cmd.LostStorages, name)
		}
	}
	slices.Sort(cmd.LostStorages)
}
