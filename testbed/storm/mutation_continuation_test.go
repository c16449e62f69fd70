package storm

import "pveha/testbed/storm/invariants"

const (
	barrierInterruption = "node/barrier/interruption.go"
	fenceProgress       = "crm/fence/progress.go"
	interruptionTest    = "./node/barrier TestShutdownThatEndsTheQuorum"
	fenceProgressTest   = "./crm/fence TestProgressThatIsNotContinued"
)

// continuationMutations are the conditions under which an observation outlasts a loss of quorum or a restart of a daemon.
var continuationMutations = []mutation{
	{
		name: "every loss of quorum is short", test: interruptionTest,
		rule: "The record of contacts outlasts a loss of quorum only within the self-fencing timeout of its node.",
		edit: edit{barrierInterruption, "absence < min(timeouts.SelfFenceTimeout(), shortAbsence)", "absence < shortAbsence"},
	},
	{
		name: "node without a lock is waited for", test: interruptionTest,
		rule: "The record outlasts a loss of quorum only on a node that held its lock.",
		edit: edit{barrierInterruption, "return heldLock && absence < min(timeouts.SelfFenceTimeout(), shortAbsence)", "return !heldLock || absence < timeouts.SelfFenceTimeout()"},
	},
	{
		name: "lock of an earlier quorum counts", test: interruptionTest,
		rule: "The status that shows the lock must be from the period of quorum that has ended.",
		edit: edit{barrierInterruption, " && sinceWrite <= in.now.Sub(i.quorateSince)", ""},
	},
	{
		name: "unnoticed node is waited for", test: interruptionTest,
		rule: "The record outlasts a loss of quorum only on a node that had passed the barrier.",
		edit: edit{barrierInterruption, "lists.trusted && ", ""},
	},
	{
		name: "survivor waits for the other half", test: "./node/barrier TestRecordOfAHalfEndsWithItsQuorum",
		rule: "The record does not outlast a loss of quorum if the absent nodes could continue alone.",
		edit: edit{barrierInterruption, " && !last.canHaveQuorum(last.isOffline)", ""},
	},
	{
		name: "every member has to join", test: interruptionTest,
		rule: "The entry of a member outlasts a loss of quorum only if that member was shutting down.",
		edit: edit{barrierInterruption, `status.Farewell != "" && `, ""},
	},
	{
		name: "shutdown of an earlier boot counts", test: interruptionTest,
		rule: "The shutdown of a member counts only if its LRM has answered since the last join.",
		edit: edit{barrierInterruption, "|| lists.answered[node]", "|| true"},
	},
	{
		name: "older release waits for absent nodes", test: interruptionTest,
		rule: "The record outlasts a loss of quorum only if all nodes follow the current rules.",
		edit: edit{barrierInterruption, "in.generation(node) >= contesting", "true"},
	},
	{
		name: "shutdown outlasts any loss of quorum", test: "./crm/fence TestShutdownThatEndedTheQuorum",
		rule: "A master that has not seen a node leave trusts its shutdown only if the node is down.",
		edit: edit{fenceTerm, "s.down && watch.JoinedBefore(", "watch.JoinedBefore("},
	},
	{
		name: "unwatched fencing is continued", test: fenceProgressTest,
		rule: "A restarted CRM continues a fencing only if the last one was watching until a moment ago.",
		edit: edit{fenceProgress, " && gap <= maxProgressGap", ""},
	},
	{
		name: "fencing is continued among other members", test: fenceProgressTest,
		rule: "A restarted CRM continues a fencing only if no node has come or gone since.",
		edit: edit{fenceProgress, " && first.Version.MembersVersion == p.Version", ""},
	},
	{
		name: "fencing is continued after a boot", test: fenceProgressTest,
		rule: "The times of another boot mean nothing.",
		edit: edit{fenceProgress, " && p.Boot == boot", ""},
	},
	{
		name: "successor forgets the stamps", test: "./crm/fence TestSuccessorEqualsASuspendedCRM",
		rule: "A restarted CRM notices that a lock was refreshed while no CRM was watching.",
		edit: edit{fenceProgress, "known: s.Known, changed: s.Changed}", "changed: s.Changed}"},
	},
	{
		name: "successor forgets a longer hang", test: "./crm/fence TestSuccessorEqualsASuspendedCRM",
		rule: "A restarted CRM allows for the timeouts of a corosync.conf that has just been replaced.",
		edit: edit{fenceProgress, "d.inheritedHang = p.RecentHang", ""},
	},
	{
		name: "fencing outlasts a loss of quorum", test: "./crm TestAbsenceAfterARestart",
		rule: "A CRM that finds no quorum withdraws the progress of its fencings.",
		edit: edit{"crm/watch.go", "c.monitor.saved.withdraw()", ""},
	},
	{
		name: "wait outlasts a restart of pmxcfs", test: progressTest,
		rule: "The version of the membership shows that no node has come or gone only while pmxcfs keeps running.",
		edit: edit{barrierProgress, "start != p.StoreStart", "start < 0"},
	},
	{
		name: "exit is not announced", scenario: "start-while-a-drained-node-boots", breaks: []string{invariants.Runs},
		rule: "An LRM that ends in maintenance says so.",
		edit: edit{"lrm/statemachine.go", "l.file.setExited()", ""},
	},
}
