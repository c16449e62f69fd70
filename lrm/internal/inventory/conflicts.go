package inventory

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/internal/safety"
	"pveha/lrm/action"
)

// ResolveConflicts decides what happens to the local processes that conflict with the cluster files. It must be
// called only after the guest list has been published.
//
// Each new conflict restarts the sync barrier. A node that answers the barrier has this node's list, so it will not
// begin to start the guest, and its own list is newer than the conflict. Only such answers can justify a kill.
func (inv *Inventory) ResolveConflicts() {
	inv.forgetFinished()
	clear(inv.evidence)
	for sid, d := range inv.conflicts {
		if inv.announced[sid] != d {
			inv.env.RestartBarrier()
			break
		}
	}
	inv.announced = maps.Clone(inv.conflicts)
	if len(inv.conflicts) == 0 || !inv.env.EnsureCurrent() {
		return
	}
	replies := inv.env.CollectReplies()
	if !inv.Scan() { // scan again, because the files may have changed before the answers came
		return
	}
	others, err := inv.collectListings(replies.Current)
	if err != nil {
		return
	}
	for _, sid := range slices.Sorted(maps.Keys(inv.conflicts)) {
		d := inv.conflicts[sid]
		if inv.announced[sid] != d {
			continue
		}
		evidence := safety.Evidence{Listings: others.of(sid), OwnerAnswered: replies.Current[d.owner], Complete: replies.Complete}
		if d.kind != abandonedSource {
			inv.resolve(sid, d, evidence)
		} else if inv.env.EnsureGuestLists() { // a resume has the same precondition as a start
			inv.evidence[sid] = &evidence
		}
	}
}

// KillAbandonedTargets kills the QEMU processes that wait for a guest, or have received it without its configuration, from a
// migration that is no longer requested. It is for a node that is going down.
//
// Such a process gets no verdict if the source keeps its lock, as a Perl LRM does. It would keep the watchdog open,
// and so turn the shutdown into a reset. The guest has never run in it, so it has no pending writes.
func (inv *Inventory) KillAbandonedTargets() {
	if len(inv.abandonedTargets()) == 0 || !inv.Scan() { // scan again, because the configuration may have arrived
		return
	}
	for _, sid := range inv.abandonedTargets() {
		inv.round.Logf(ha.LevelWarning, sid, "the node goes down, killing the paused target of an interrupted migration of '%s'", sid)
		if err := inv.env.Kill(sid); err != nil {
			inv.round.LogProblem(ha.LevelErr, sid, "unable to kill '%s' - %v", sid, err)
		}
	}
}

func (inv *Inventory) abandonedTargets() []ha.SID {
	var targets []ha.SID
	for sid := range inv.owners {
		managed := inv.round.Manager.ServiceStatus[sid] != nil
		p := inv.guests[sid]
		neverResumed := p.State == ha.RunStatePaused && inv.origins[sid] == received
		neverRan := neverResumed || p.State == ha.RunStateEmpty
		if managed && p.Role == ha.RoleMoving && neverRan {
			targets = append(targets, sid)
		}
	}
	slices.Sort(targets)
	return targets
}

// Evidence returns what a worker needs to decide about the source of an interrupted migration, or nil. The decision
// is left to a worker because a resume calls the API.
func (inv *Inventory) Evidence(sid ha.SID) *safety.Evidence { return inv.evidence[sid] }

// resolve obtains and executes the verdict on a process whose configuration is on another node.
func (inv *Inventory) resolve(sid ha.SID, d conflict, evidence safety.Evidence) {
	c := safety.GuestCopy{Here: inv.round.Node, Owner: d.owner, State: inv.guests[sid].State, Migration: inv.migrations.Of(sid), Leftover: d.kind == leftover}
	verdict, other := safety.JudgeCopy(c, evidence)
	var err error
	switch verdict {
	case safety.VerdictKill:
		err = inv.env.Kill(sid)
	case safety.VerdictReclaim:
		err = inv.reclaim(sid, c, evidence)
		if err == nil {
			inv.noteReclaim(sid)
			inv.migrations.noteReclaim(sid)
		}
		if err == nil && c.State == ha.RunStateRunning {
			inv.migrations.Adopt(sid) // the owner may have locked the configuration for a move
		}
	case safety.VerdictWait, safety.VerdictKeep, safety.VerdictResume:
		if c.Leftover || !evidence.Complete {
			return
		}
	}
	failure := ""
	if err != nil {
		failure = fmt.Sprintf(" has failed - %v", err)
	}
	if c.Leftover && verdict == safety.VerdictKill {
		if text := fmt.Sprintf(action.LeftoverText, sid, c.State) + failure; inv.markLogged(sid, text) {
			inv.round.Logf(ha.LevelWarning, sid, "%s", text)
		}
		return
	}
	step, explanation := describe(sid, verdict, other)
	if verdict == safety.VerdictReclaim && inv.round.Manager.ServiceStatus[sid] == nil {
		explanation = explainUnmanagedReclaim(c.Owner)
	}
	subject := fmt.Sprintf("%s runs on node '%s' but belongs to node '%s': %s%s", sid, c.Here, c.Owner, step, failure)
	if inv.markLogged(sid, subject) {
		inv.round.Logf(ha.LevelErr, sid, "%s", subject)
		inv.record.Remark(sid, history.Remark{Subject: history.SubjectPlacement, Text: subject})
		inv.env.Alert(subject, subject+".\n"+explanation)
	}
}

func (inv *Inventory) reclaim(sid ha.SID, c safety.GuestCopy, evidence safety.Evidence) error {
	permit, err := safety.PermitReclaim(sid, c, evidence)
	if err != nil {
		return err
	}
	return permit.Reclaim(inv.env, sid, c.Owner, c.Here)
}

// explainUnmanagedReclaim explains the reclaim of a guest outside HA, for which the list of its former owner may be no evidence.
func explainUnmanagedReclaim(owner string) string {
	return platform.Sprintf("It lost its configuration when it left HA. {The cluster file system|The cluster store} may have lost other changes of that time too. "+
		"If node '%s' has {the Perl stack or |}a release before 0.22, it does not report such a {guest}: check that it has no second instance.", owner)
}

// describe returns what is done about a guest without its configuration, and why.
func describe(sid ha.SID, verdict safety.Verdict, other string) (step, explanation string) {
	switch verdict {
	case safety.VerdictReclaim:
		return "moving its configuration here",
			platform.Text("It ran without its configuration, and no other node runs it. {The cluster file system|The cluster store} may have lost other changes of that time too.")
	case safety.VerdictKill:
		explanation = fmt.Sprintf("It runs on node '%s' too.", other)
		if sid.Type() != ha.AddressType {
			explanation += " Check its disks: both copies may have written to them."
		}
		return "stopping it here", explanation
	case safety.VerdictWait, safety.VerdictKeep, safety.VerdictResume:
	}
	return fmt.Sprintf("waiting for node '%s'", other),
		fmt.Sprintf("It runs without its configuration. No node starts it meanwhile, and it is left alone until it is clear whether it runs on node '%s' too.", other)
}
