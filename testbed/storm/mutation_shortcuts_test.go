package storm

import "pveha/testbed/storm/invariants"

const (
	barrierLists      = "node/barrier/lists.go"
	barrierOwnAbsence = "node/barrier/ownabsence.go"
	barrierProgress   = "node/barrier/progress.go"
	barrierStates     = "node/barrier/states.go"
	barrierSurvivor   = "node/barrier/survivor.go"
)

// shortcutMutations are the conditions under which a wait may be left out.
var shortcutMutations = []mutation{
	{
		name: "every list is intact", scenario: "stale-copy-wins-beside-a-witness", breaks: []string{invariants.NotTwice},
		rule: "A silent node is waited for unless its list is known to be intact.",
		edit: edit{barrierLists, "return stayedEnded(node)", "return true"},
	},
	{
		name: "ended LRM is believed", scenario: "stale-copy-shows-a-stopped-lrm", breaks: []string{invariants.NotTwice},
		rule: "A list is intact only if it has the version of the latest report.",
		edit: edit{barrierAbsent, "isAsRecentAs(status, latest)", "isAsRecentAs(status, 0*latest)"},
	},
	{
		name: "every absence is short", scenario: "overruled-survivor-returns-alone", breaks: []string{invariants.NotTwice},
		rule: "After a long absence the survivor gives the other node the time to fence itself.",
		edit: edit{barrierOwnAbsence, " && max(absence, c.unobserved) <= shortAbsence", ""},
	},
	{
		name: "only running guests count after a crash", scenario: "rollback-before-a-start-beside-a-perl-node", breaks: []string{invariants.NotTwice},
		rule: "Beside a Perl node, a node that has crashed also waits for guests that it had not started yet.",
		edit: edit{barrierOwnAbsence, "|| generationOf(own) == perlLike {", "|| len(own.Guests) == 0 {"},
	},
	{
		name: "fenced survivor stays off", scenario: "confirmed-survivor-is-back-at-once", breaks: []string{invariants.NotTwice},
		rule: "Neither a confirmation nor a fencing ends the wait for a node that may return from a short absence.",
		edit: edit{barrierAbsent, " && !in.mayReturnAsSurvivor(node)", ""},
	},
	{
		name: "survivor uses no device", scenario: "qdevice-both-have-gone-on-alone", breaks: []string{invariants.NotTwice},
		rule: "After a boot the survivor switches the other node off if it can.",
		edit: edit{"crm/takeover.go", "slices.Concat(t.env.Awaited(), unverified)", "t.env.Awaited()"},
	},
	{
		name: "record outlasts a return", test: "./node/barrier TestRecordEndsEvenIfNoDaemonSeesTheReturn",
		rule: "The record of a survivor ends when the other node has written again.",
		edit: edit{barrierSurvivor, "s.fingerprint != f.fingerprintOf(s.left)", "false"},
	},
	{
		name: "restored record counts", test: "./node/barrier TestRestoredDatabaseMakesNoSurvivor",
		rule: "The record of an earlier boot counts only if the local disk has it too.",
		edit: edit{barrierOwnAbsence, "last.Boot == c.boot || keptNoFile", "true || keptNoFile"},
	},
	{
		name: "refused record returns", test: "./node/barrier TestRestoredDatabaseMakesNoSurvivor",
		rule: "The manager status does not replace a record that the LRM has refused.",
		edit: edit{barrierOwnAbsence, "&& !refused && ", "&& (!refused || true) && "},
	},
	{
		name: "crash is a short absence", test: "./node/barrier TestComebackOfOneOfAPair",
		rule: "Only a clean reboot spares the survivor its wait.",
		edit: edit{barrierOwnAbsence, "|| c.sealed", "|| true"},
	},
	{
		name: "contested record closes the watchdog", test: "./node/barrier TestShortLossOfQuorumInAPair",
		rule: "A node keeps its watchdog open while its peer may continue after a timed wait.",
		edit: edit{"node/barrier/replica.go", "!published.Contested && ", ""},
	},
	{
		name: "time settles every record", test: "./node/barrier TestShortLossOfQuorumInAPair",
		rule: "Time settles a record only on a node that has kept its quorum since its peer left.",
		edit: edit{barrierStates, "cannotContest: returnedSettled},\n\treturnedStartAlone:", "cannotContest: returnedSettled, quorumKept: returnedSettled},\n\treturnedStartAlone:"},
	},
	{
		name: "time settles a record with start-alone", scenario: "start-alone-beside-stopped-daemons", breaks: []string{invariants.NotTwice},
		rule: "With start-alone, only the return of the peer or a confirmation settles a record.",
		edit: edit{barrierStates, "stayed, cannotContest: stayedSettled}", "stayed, cannotContest: stayedSettled, quorumKept: stayedSettled}"},
	},
	{
		name: "start-alone is forgotten", scenario: "start-alone-is-removed-on-the-lone-node", breaks: []string{invariants.NotTwice},
		rule: "The peer keeps the option in its files, whatever the lone node writes.",
		edit: edit{barrierSurvivor, "s.apply(optionSeen)\n\t}", "s.apply(optionSeen)\n\t} else if s.hasStartAlone() {\ns.state += returnedContested - returnedStartAlone\n}"},
	},
	{
		name: "hold ends with a boot", scenario: "contested-survivor-boots-without-a-watchdog", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "A contested survivor opens its watchdog again after a boot, also without services.",
		edit: edit{"lrm/status.go", "l.lock.InheritHold(last)", ""},
	},
	{
		name: "hold waits for the lock", scenario: "start-alone-ignored-guest-starts-during-the-wait", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "A guest that has left HA on a lone node gets the watchdog before the timed wait has ended.",
		edit: edit{lrmHold, "i >= 0 {", "i >= 0 && false {"},
	},
	{
		name: "held LRM can be stopped", scenario: "contested-survivor-keeps-its-lrm-for-ignored-guests", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "The hold outlasts the services of a node.",
		edit: edit{lrmHold, "return p.hold.active && !isOutOfService", "return p.hold.active && !isOutOfService && p.round.HasServices()"},
	},
	{
		name: "disarmed node is held", test: "./testbed/storm TestDisarmedPairIsNotReset",
		rule: "A node that was disarmed together with its peer opens no watchdog when that leaves.",
		edit: edit{lrmHold, "answer.Contested && p.hold.relied", "answer.Contested"},
	},
	{
		name: "unwatched wait is continued", test: progressTest,
		rule: "A restarted daemon continues a wait only if the last one was watching until a moment ago.",
		edit: edit{barrierProgress, " && gap <= maxProgressGap", ""},
	},
	{
		name: "wait is continued among other members", test: progressTest,
		rule: "A restarted daemon continues a wait only if no node has come or gone since.",
		edit: edit{barrierProgress, " && p.Membership == v.version", ""},
	},
	{
		name: "wait outlasts a loss of quorum", test: progressTest,
		rule: "A daemon that finds no quorum withdraws the progress of its wait.",
		edit: edit{barrierProgress, "if b.progressSaved != 0 {", "if false {"},
	},
	{
		name: "incomplete list is a view", test: "./node/barrier TestListInWhichTheLocalNodeIsOffline",
		rule: "No guarantee holds on a list of members in which the local node is offline.",
		edit: edit{"node/barrier/barrier.go", "b.pollUnless(!v.memberless)", "true"},
	},
	{
		name: "member is skipped without a quorum", test: "./node/barrier TestSkippingASilentMember",
		rule: "No node is skipped until a quorum has answered.",
		edit: edit{barrierLists, "!in.canHaveQuorum(hasNoticed)", "!hasNoticed(in.local)"},
	},
	{
		name: "announced reset is a return", test: "./crm TestNodeThatReturnsWithoutItsGuestsIsFencedAtOnce",
		rule: "The lock of a returned node is broken only if its guests are gone.",
		edit: edit{"crm/fence/rejoin.go", "ack.ResetIn == 0", "ack.ResetIn >= 0"},
	},
}

const (
	lrmHold      = "lrm/internal/selffence/hold.go"
	progressTest = "./node/barrier TestWaitOfALoneNodeAfterARestart"
)
