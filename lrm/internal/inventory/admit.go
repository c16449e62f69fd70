package inventory

import (
	"pveha/internal/ha"
	"pveha/internal/safety"
	"pveha/lrm/action"
	"pveha/lrm/internal/queue"
)

// Admit divides the commands that are due into those that may begin and those that must wait. Each start that may begin gets its
// permit from [safety.PermitStart]. Any other command of the master needs current files, and a stop that the LRM has issued itself
// needs nothing.
func (inv *Inventory) Admit(due []action.Command, watchdogIsOpen bool) (admitted []action.Command, holds []queue.Hold) {
	facts := &startFacts{inv: inv, watchdogIsOpen: watchdogIsOpen}
	for _, cmd := range due {
		var wait ha.Wait
		switch {
		case cmd.State == ha.Started:
			cmd.Permit, wait = facts.admitStart(cmd)
		case cmd.UID != "" && !facts.FilesAreCurrent():
			wait = inv.longerWait(cmd.SID, inv.env.ExplainNotCurrent())
		case inv.wouldDuplicateStray(cmd):
			wait = ha.WaitNode.UntilEvent(cmd.Target)
		}
		if wait.Holds() {
			holds = append(holds, queue.Hold{Command: cmd, Wait: wait})
		} else {
			admitted = append(admitted, cmd)
		}
	}
	return admitted, holds
}

// wouldDuplicateStray reports whether a command moves a guest that runs here to a Perl LRM that already has its configuration.
// The move would count as done, and that LRM would start a second instance, because it reads no guest lists. The move can begin
// once the configuration has been reclaimed.
func (inv *Inventory) wouldDuplicateStray(cmd action.Command) bool {
	isStray := inv.guests[cmd.SID].Role == ha.RoleStray
	if !cmd.State.Moves() || !isStray || inv.owners[cmd.SID] != cmd.Target {
		return false
	}
	target, err := inv.env.ReadLRMStatus(cmd.Target)
	return err != nil || !target.ListsGuests()
}

// longerWait returns wait, unless the start is known to need the administrator, which will last longer.
func (inv *Inventory) longerWait(sid ha.SID, wait ha.Wait) ha.Wait {
	if known := inv.holders[sid]; known.Admin {
		return known
	}
	return wait
}

// startFacts implements [safety.StartFacts] for one call of Admit. It asks the sync barrier and reads the guest lists at most once.
type startFacts struct {
	inv            *Inventory
	watchdogIsOpen bool
	uid            string // of the command that is being decided

	current, fresh *bool // nil until the barrier has been asked
	lists          *listings
	listsErr       error
	wasListed      bool // the lists were consulted for this command
}

// admitStart returns either the permit for a start, or the reason why it waits.
func (f *startFacts) admitStart(cmd action.Command) (safety.StartPermit, ha.Wait) {
	inv, sid := f.inv, cmd.SID
	f.uid, f.wasListed = cmd.UID, false
	decision := safety.PermitStart(sid, cmd.Migration.From != "", f)
	switch decision.Refusal {
	case safety.MayStart:
		inv.mayHaveWrites = true // the guest may end again before the next scan
		if f.wasListed {
			delete(inv.holders, sid)
			delete(inv.logged, sid)
		}
		return decision.Permit, ha.Wait{}
	case safety.FilesMayBeStale:
		return decision.Permit, inv.longerWait(sid, inv.env.ExplainNotCurrent())
	case safety.ListsMayBeStale:
		return decision.Permit, inv.longerWait(sid, inv.env.ExplainNotListed())
	case safety.ListsUnreadable:
		return decision.Permit, inv.longerWait(sid, ha.WaitStore.UntilEvent())
	case safety.ListedElsewhere:
		return decision.Permit, inv.awaitHolder(sid, decision.Holder, f.lists.of(sid))
	case safety.WatchdogClosed:
		inv.round.LogProblem(ha.LevelErr, sid, "%v", decision.Err)
	}
	return decision.Permit, ha.WaitAgentLock.UntilEvent()
}

func (f *startFacts) WatchdogIsOpen() bool { return f.watchdogIsOpen }

func (f *startFacts) RunsHere(sid ha.SID) bool { return f.inv.round.IsRunning(sid) }

func (f *startFacts) IsExclusive(sid ha.SID) bool { return f.inv.exclusive[sid] }

func (f *startFacts) FilesAreCurrent() bool {
	if f.current == nil {
		f.current = new(f.inv.env.EnsureCurrent())
	}
	return *f.current
}

func (f *startFacts) ListsAreFresh() bool {
	if f.fresh == nil {
		f.inv.reportGuests()
		f.fresh = new(f.inv.env.EnsureGuestLists())
	}
	return *f.fresh
}

func (f *startFacts) Listings(sid ha.SID) (others []safety.Listing, wanted ha.Instant, err error) {
	inv := f.inv
	if f.lists == nil && f.listsErr == nil {
		f.lists, f.listsErr = inv.collectListings(nil)
	}
	if f.listsErr != nil {
		return nil, 0, f.listsErr
	}
	f.wasListed = true
	if inv.starts[sid].uid != f.uid {
		inv.starts[sid] = pendingStart{f.uid, inv.env.Monotonic()}
	}
	return f.lists.of(sid), inv.starts[sid].since, nil
}
