package storm

import "pveha/testbed/storm/invariants"

// migrationMutations are the rules for migrations that break off.
var migrationMutations = []mutation{
	{
		name: "target of a lost source is forgotten", test: "./crm TestVMWhoseSourceIsLostGoesToItsTarget",
		rule: "A VM whose source is lost goes to its target.",
		edit: edit{"internal/safety/protection_target.go", `return sid.Type() == "vm" &&`, "return false &&"},
	},
	{
		name: "answer of the target does not protect", scenario: "target-dies-after-the-switchover", breaks: []string{invariants.NoWait},
		rule: "The answer of the target guards the service there.",
		edit: edit{safetyChange, "s.Guarded = a.isProtected", "s.Guarded = false"},
	},
	{
		name: "old answer of the target protects", test: "./crm TestAnswerThatIsWithdrawnDuringTheRoundDoesNotProtect",
		rule: "That answer is read after the source has ended.",
		edit: edit{crmService, "s.in.Nodes, s.targetLRM)", "s.in.Nodes, func() *ha.LRMStatus { return s.in.Nodes.LRMs[s.Target] })"},
	},
	{
		name: "shutdown acknowledges no command", scenario: "migration-target-is-shut-down", breaks: []string{invariants.Runs},
		rule: "A node that shuts down acknowledges the command for a guest that has just arrived.",
		edit: edit{lrmProtected, "case p.shutdown.Requested() && !p.shutdown.StopsGuests():", "case p.shutdown.Requested():"},
	},
	{
		name: "shutdown acknowledges a running guest", test: "./lrm TestGuestThatRunsIsNotAcknowledgedWithoutTheWatchdog",
		rule: "Without its lock and watchdog, it does so only for a guest that it has found stopped.",
		edit: edit{lrmProtected, "p.shutdown.StopsGuests() && p.staysStopped(sid):", "p.shutdown.StopsGuests():"},
	},
	{
		name: "shutdown takes an unknown guest for stopped", test: "./lrm/internal/view TestHasNoProcess",
		rule: "A guest in an unknown state counts as stopped only if it has no process.",
		edit: edit{"lrm/internal/view/services.go", "err == nil && !slices.Contains(sids, sid)", "err == nil && sids != nil"},
	},
	{
		name: "shutdown trusts a failed list of processes", test: "./lrm/internal/view TestHasNoProcess",
		rule: "That needs a list of the processes.",
		edit: edit{"lrm/internal/view/services.go", "err == nil && !slices.Contains(sids, sid)", "err != nil || !slices.Contains(sids, sid)"},
	},
	{
		name: "shutdown accepts a migration", test: "./lrm TestMigrationDuringShutdownOnlyAnLRMThatKeepsItsWatchdogAcknowledgesAMigration",
		rule: "A node that stops its guests acknowledges no incoming migration.",
		edit: edit{lrmProtected, "return protects && p.shutdown.AcceptsGuests()", "return protects"},
	},
	{
		name: "shutdown ends a transfer", test: "./lrm TestMigrationDuringShutdown",
		rule: "A node that shuts down lets an incoming migration finish that has begun.",
		edit: edit{"lrm/internal/shutdown/arrivals.go", "len(s.transfers()) > 0", "len(s.transfers()) > 99"},
	},
	{
		name: "expected guest is not listed after a shutdown", test: "./lrm TestShutdownGivesUpOnAMigrationThatDoesNotEnd",
		rule: "An incoming guest stays listed unless its target process was ended.",
		edit: edit{"lrm/internal/shutdown/arrivals.go", " && s.HasStopped(sid) && ", " && "},
	},
	{
		name: "failed read hides an incoming guest", test: "./lrm TestUnreadableStatusWithdrawsNoAcknowledgement",
		rule: "An acknowledged migration keeps the watchdog open even if the manager status cannot be read.",
		edit: edit{lrmDisarm, "d.incoming(d.round.Manager)...", "d.incoming(&ha.ManagerStatus{})..."},
	},
	{
		name: "acknowledgement outlives a boot", test: "./lrm TestAmendedStatusAcknowledgesNothing",
		rule: "An LRM that amends the status of its predecessor withdraws the acknowledgements in it.",
		edit: edit{"lrm/statusfile.go", "\t\ts.Guards = s.Guards[:0]\n", ""},
	},
	{
		name: "source is not resumed", scenario: "source-loses-pmxcfs-at-the-switchover", breaks: []string{invariants.JustifiedKill},
		rule: "A source whose guest has not run on the target is resumed.",
		edit: edit{lrmJudge, "return VerdictResume, target", "return VerdictKill, target"},
	},
	{
		name: "paused copy is resumed without evidence", scenario: "pause-as-a-migration-ends", breaks: []string{invariants.PolicyLimits},
		rule: "A paused VM is resumed only on evidence that its migration has broken off.",
		edit: edit{"lrm/internal/inventory/resume.go", "(requested || lockIsLeft) &&", "(requested || true) &&"},
	},
	{
		name: "source requests no resume", scenario: "resume-of-a-migration-is-lost", breaks: []string{invariants.Runs},
		rule: "A source whose task has failed has the target resume the VM.",
		edit: edit{"lrm/runner_retry.go", ` && out.TaskError == ""`, ""},
	},
	{
		name: "void copy of a paused VM is kept", test: "./lrm/action TestRepair",
		rule: "A copy whose memory may be older than the disks is killed, even if the administrator had paused it.",
		edit: edit{lrmJudge, "case c.Migration.Void || c.ResumeFailed:", "case c.Migration.Void && !c.Migration.Paused || c.ResumeFailed:"},
	},
	{
		name: "leftover needs no answer", scenario: "vm-is-added-during-a-migration", breaks: []string{invariants.JustifiedKill},
		rule: "An incoming QEMU is killed only when its source has answered.",
		edit: edit{lrmJudge, "if !e.OwnerAnswered {", "if false {"},
	},
}
