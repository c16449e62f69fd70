package action

import (
	"errors"

	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/safety"
)

// Proxmox VE relies on the migration task on the source to clean up on both nodes. If that task dies, it leaves a
// lock behind, and a QEMU process that looks like the guest but does not run it. The master sends its next command
// to the node with the configuration only when the migration is over, so the worker for that command can safely
// finish the clean-up.

// Repairer is implemented by an [Agent] that supports live migration. It cleans up after an interrupted one.
type Repairer interface {
	// RunState returns [ha.Presence.State] of a guest that has a process.
	RunState(sid ha.SID) (string, error)
	// Resume resumes a VM on the source or the target of a migration, even though it is locked.
	Resume(sid ha.SID) error
	// Kill kills the process of a guest and waits for it to exit. It needs no configuration.
	Kill(sid ha.SID) error
	// Unlock removes [ha.LockMigrate] from a configuration on this node.
	Unlock(sid ha.SID) error
}

// inspectAndRepair repairs an interrupted migration if there is one, and returns the state of the guest. If out is
// not nil, the command ends with that outcome.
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
	hasRemains := locked || g.Runs
	if x.Migration.From == "" || !hasRemains {
		return g, nil, nil
	}
	state, known := x.stateAfterTask(repairer, g)
	if !known && locked && x.State == ha.Started {
		return g, &Outcome{Code: ha.ExitTryAgain, Lock: g.Lock}, nil
	} else if !known {
		return g, nil, nil
	}
	stopping := x.State == ha.RequestStop || x.State == ha.Stopped
	verdict, err := x.applyVerdict(repairer, safety.GuestCopy{Here: here, Owner: here, State: state, Migration: x.Migration, Stopping: stopping})
	if err != nil {
		return g, nil, err
	}
	if locked {
		if err := repairer.Unlock(x.SID); err != nil {
			return g, &Outcome{Code: ha.ExitTryAgain, Lock: g.Lock}, nil //nolint:nilerr // the files cannot be written now
		}
		x.log(ha.LevelWarning, "removed leftover lock '%s' from service '%s', whose migration was interrupted", g.Lock, x.SID)
		g.Lock = ""
	}
	guestHasLeft := ha.Presence{State: state}.HoldsNoGuest() || !g.Runs
	switch {
	case verdict == safety.VerdictWait:
		if locked {
			x.log(ha.LevelWarning, "service '%s' stays paused until the target of its migration has answered, or has fenced itself", x.SID)
		}
		out = &Outcome{Code: ha.ExitTryAgain}
	case x.State == ha.Migrate && x.Migration.From == here && guestHasLeft:
		out = &Outcome{Code: ha.ExitError} // the target may still have a QEMU, which a Perl LRM would take for the guest
	case verdict == safety.VerdictKill:
		out = &Outcome{Code: ha.ExitTryAgain} // the command was admitted as a check, but a start must pass duplicate detection
	}
	return g, out, nil
}

// applyVerdict obtains, executes and returns the verdict on a process whose configuration is here.
func (x *execution) applyVerdict(repairer Repairer, c safety.GuestCopy) (safety.Verdict, error) {
	var evidence safety.Evidence
	if x.Evidence != nil {
		evidence = *x.Evidence
	}
	verdict, other := safety.JudgeCopy(c, evidence)
	switch verdict {
	case safety.VerdictKill:
		x.log(ha.LevelWarning, LeftoverText, x.SID, c.State)
		return verdict, repairer.Kill(x.SID)
	case safety.VerdictResume:
		if c.State == ha.RunStateHanded {
			x.log(ha.LevelWarning, platform.Text("the migration of service %s was interrupted, and the {guest} has not run on node '%s': resuming it here"), x.SID, other)
		} else {
			x.log(ha.LevelWarning, platform.Text("the migration of service %s was interrupted after the {guest} had arrived: resuming it"), x.SID)
		}
		return x.resume(repairer, c, evidence)
	case safety.VerdictWait, safety.VerdictKeep, safety.VerdictReclaim:
	}
	return verdict, nil
}

// resume resumes a copy. If that fails, the copy is judged again in its new state.
func (x *execution) resume(repairer Repairer, c safety.GuestCopy, evidence safety.Evidence) (safety.Verdict, error) {
	permit, err := safety.PermitResume(x.SID, c, evidence)
	if err != nil {
		return safety.VerdictWait, err
	}
	err = permit.Resume(repairer, x.SID)
	if err == nil || errors.Is(err, ha.ErrNoResult) { // the command is repeated if the API has not answered
		return safety.VerdictResume, err
	}
	x.log(ha.LevelErr, "unable to resume service %s - %v", x.SID, err)
	c.ResumeFailed = true
	c.State, err = repairer.RunState(x.SID)
	if err != nil {
		return safety.VerdictWait, err
	}
	return x.applyVerdict(repairer, c)
}

// LeftoverText is the log line for a QEMU that a migration has left. It takes the service and the run state.
const LeftoverText = "the migration of service %s was interrupted: killing the QEMU that it has left here (%s)"

// stateAfterTask returns the run state of the guest, or false while a task works on it or QEMU is busy.
func (x *execution) stateAfterTask(repairer Repairer, g ha.Guest) (state string, known bool) {
	_, task, err := x.agent.Life(x.SID)
	if err == nil && task == "" && g.Runs {
		state, err = repairer.RunState(x.SID)
	}
	return state, err == nil && task == ""
}

// rejectIncoming kills the target process of a migration for which a node that is going down cannot wait, because the
// source or the lock is lost.
func (x *execution) rejectIncoming(repairer Repairer, g ha.Guest) (ha.Guest, error) {
	state, _ := repairer.RunState(x.SID) // after an error it is tried again
	c := safety.GuestCopy{Here: x.env.NodeName(), State: state, Stopping: true, Forced: x.Force}
	if verdict, _ := safety.JudgeCopy(c, safety.Evidence{}); verdict != safety.VerdictKill {
		return g, nil
	}
	x.log(ha.LevelInfo, "killing the QEMU of service %s, whose configuration is on another node", x.SID)
	if err := repairer.Kill(x.SID); err != nil {
		return g, err
	}
	return x.agent.Look(x.SID)
}
