package action

import (
	"errors"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Only the task on the source cleans up after a migration, on both nodes. If that has died, a lock stays,
// and a QEMU that looks like the guest and does not run it. A master gives an order to the node that has
// the configuration only when the move is over, so the worker for that order does what the task has left.

// Repairer is an [Agent] whose guests can be migrated while they run.
type Repairer interface {
	// RunState returns [ha.Presence.State] of a guest that has a process.
	RunState(sid ha.SID) (string, error)
	// Resume lets a VM go on at either end of a migration, although it is locked.
	Resume(sid ha.SID) error
	// Kill ends the process of a guest at once, and waits for that. It needs no configuration.
	Kill(sid ha.SID) error
	// Unlock removes [ha.LockMigrate] from a configuration on this node.
	Unlock(sid ha.SID) error
}

// inspectAndRepair returns the state of the guest after it has mended what a migration has left. The order must not go
// on if out is set.
func (x *execution) inspectAndRepair() (g ha.Guest, out *Outcome) {
	g, err := x.agent.Look(x.SID)
	if repairer, can := x.agent.(Repairer); can && err == nil {
		if g.Here {
			g, out, err = x.repair(repairer, g)
		} else if g.Runs && x.UID == "" {
			g, err = x.rejectIncoming(repairer, g)
		}
	}
	if err != nil {
		out = &Outcome{Code: ha.ExitNotRun, Err: err}
	}
	return g, out
}

func (x *execution) repair(repairer Repairer, g ha.Guest) (after ha.Guest, out *Outcome, err error) {
	here := x.env.NodeName()
	locked := g.Lock == ha.LockMigrate
	if x.Migration.From == "" || !locked && !g.Runs {
		return g, nil, nil
	}
	state, known := x.stateAfterTask(repairer, g)
	if !known && locked && x.State == ha.Started {
		return g, &Outcome{Code: ha.ExitTryAgain, Lock: g.Lock}, nil
	} else if !known {
		return g, nil, nil
	}
	stopping := x.State == ha.RequestStop || x.State == ha.Stopped
	verdict, err := x.applyVerdict(repairer, GuestCopy{Here: here, Owner: here, State: state, Migration: x.Migration, Stopping: stopping})
	if err != nil {
		return g, nil, err
	}
	if locked {
		if err := repairer.Unlock(x.SID); err != nil {
			return g, &Outcome{Code: ha.ExitTryAgain, Lock: g.Lock}, nil //nolint:nilerr // the files cannot be written now
		}
		x.log(ha.LevelWarning, "removed leftover lock '%s' from service '%s', whose migration has broken off", g.Lock, x.SID)
		g.Lock = ""
	}
	switch {
	case verdict == VerdictWait:
		if locked {
			x.log(ha.LevelWarning, "service '%s' stays paused until the target of its migration has answered, or has fenced itself", x.SID)
		}
		out = &Outcome{Code: ha.ExitTryAgain}
	case x.State == ha.Migrate && x.Migration.From == here && (ha.Presence{State: state}.Hollow() || !g.Runs):
		out = &Outcome{Code: ha.ExitError} // the target may still have a QEMU, which a Perl LRM would take for the guest
	case verdict == VerdictKill:
		out = &Outcome{Code: ha.ExitTryAgain} // the order was let through as a check, and a start has to pass the warden
	}
	return g, out, nil
}

// applyVerdict carries out the verdict on a process that has its configuration, and returns it.
func (x *execution) applyVerdict(repairer Repairer, c GuestCopy) (Verdict, error) {
	var evidence Evidence
	if x.Evidence != nil {
		evidence = *x.Evidence
	}
	verdict, other := JudgeCopy(c, evidence)
	switch verdict {
	case VerdictKill:
		x.log(ha.LevelWarning, LeftoverText, x.SID, c.State)
		return verdict, repairer.Kill(x.SID)
	case VerdictResume:
		if c.State == ha.RunStateHanded {
			x.log(ha.LevelWarning, platform.Text("the migration of service %s has broken off, and the {guest} has not run on node '%s': resuming it here"), x.SID, other)
		} else {
			x.log(ha.LevelWarning, platform.Text("the migration of service %s has broken off after the {guest} had arrived: resuming it"), x.SID)
		}
		return x.resume(repairer, c)
	case VerdictWait, VerdictKeep, VerdictReclaim:
	}
	return verdict, nil
}

// resume lets a copy go on. If that fails, the copy is judged again in the state that it then has.
func (x *execution) resume(repairer Repairer, c GuestCopy) (Verdict, error) {
	err := repairer.Resume(x.SID)
	if err == nil || errors.Is(err, ha.ErrNoResult) { // the order is repeated if the API has not answered
		return VerdictResume, err
	}
	x.log(ha.LevelErr, "unable to resume service %s - %v", x.SID, err)
	c.ResumeFailed = true
	c.State, err = repairer.RunState(x.SID)
	if err != nil {
		return VerdictWait, err
	}
	return x.applyVerdict(repairer, c)
}

// LeftoverText is the log line for a QEMU that a migration has left. It takes the service and the run state.
const LeftoverText = "the migration of service %s has broken off: ending the QEMU that it has left here (%s)"

// stateAfterTask returns the run state of the guest, or false while a task works on it or QEMU is busy.
func (x *execution) stateAfterTask(repairer Repairer, g ha.Guest) (state string, known bool) {
	_, task, err := x.agent.Life(x.SID)
	if err == nil && task == "" && g.Runs {
		state, err = repairer.RunState(x.SID)
	}
	return state, err == nil && task == ""
}

// rejectIncoming ends a QEMU that waits for a guest on a node that goes down. The guest goes on at its source.
func (x *execution) rejectIncoming(repairer Repairer, g ha.Guest) (ha.Guest, error) {
	state, _ := repairer.RunState(x.SID) // after an error it is tried again
	c := GuestCopy{Here: x.env.NodeName(), State: state, Stopping: true, Forced: x.Force}
	if verdict, _ := JudgeCopy(c, Evidence{}); verdict != VerdictKill {
		return g, nil
	}
	x.log(ha.LevelInfo, "ending the QEMU of service %s, whose configuration is on another node", x.SID)
	if err := repairer.Kill(x.SID); err != nil {
		return g, err
	}
	return x.agent.Look(x.SID)
}
