package storm

const (
	barrierEvidence = "node/barrier/evidence.go"
	barrierContacts = "node/barrier/contacts.go"
	coldStartTest   = "./node/barrier TestColdStartBesideAnAbsentNode"
	absenceTimeTest = "./node/barrier TestTimeOfAnAbsence"
)

// absentMutations are the conditions under which an absent node counts as down.
var absentMutations = []mutation{
	{
		name: "one record is enough", test: coldStartTest,
		rule: "The members with a record must be so many that the others cannot form a quorum.",
		edit: edit{barrierEvidence, "recorded(b.node) && b.heldQuorumSinceContact(node)", "recorded(b.node)"},
	},
	{
		name: "one expired contact is enough", test: "./node/barrier TestStaggeredReturnAfterABlackout",
		rule: "So must the members that have not met the node for the self-fencing timeout.",
		edit: edit{barrierEvidence, "absences[b.node].Expired && v.excludeQuorum(outlasts)", "absences[b.node].Expired || v.excludeQuorum(outlasts)"},
	},
	{
		name: "every booted member was off", test: "./node/barrier TestStaggeredReturnAfterABlackout",
		rule: "A node vouches only for a member that names it as a witness.",
		edit: edit{barrierEvidence, " && slices.Contains(absences[member].Witnesses, b.node)", ""},
	},
	{
		name: "evidence outlasts a contact", test: coldStartTest,
		rule: "Evidence ends when the node is seen again.",
		edit: edit{barrierContacts, "next = contact{Since: next.Since, Witnesses: online}", "next.Witnesses = online"},
	},
	{
		name: "stopped LRM keeps its record", test: coldStartTest,
		rule: "A record is void if its node could vote without the LRM.",
		edit: edit{barrierContacts, "if sameBoot || stopped {", "if sameBoot {"},
	},
	{
		name: "early contact is ignored", test: "./node/barrier TestNodeThatPmxcfsMetBeforeTheLRMStartedIsAwaited",
		rule: "It is void for a node that pmxcfs met before the LRM started.",
		edit: edit{barrierContacts, "known && !next.Met {", "known {"},
	},
	{
		name: "unseen contact is ignored", test: absenceTimeTest,
		rule: "The time of an absence starts again after a change of the membership that was not seen.",
		edit: edit{barrierContacts, "restarted || !c.accountsFor(members)", "restarted"},
	},
	{
		name: "time without quorum counts", test: absenceTimeTest,
		rule: "A node relies on its own record alone only for the time in which it had quorum.",
		edit: edit{barrierEvidence, "max(c.Since, b.contacts.QuorateSince)", "c.Since"},
	},
	{
		name: "ended LRM has no guests", test: "./node/barrier TestNodeThatEndedWithoutGuestsIsDown",
		rule: "A node whose LRM has ended is down only if it had no guest left.",
		edit: edit{barrierEvidence, "return noGuests && ", "return (noGuests || true) && "},
	},
	{
		name: "old shutdown record makes a survivor", test: "./node/barrier TestNodeThatOutlivesTheShutdownOfItsPeerIsTheSurvivor",
		rule: "The shutdown of the peer counts only if it has issued no report since.",
		edit: edit{barrierSurvivor, " || status.Answer.Report != b.reports.latest(node)", ""},
	},
	{
		name: "Perl node is down by the record", test: "./crm/fence TestHadTimeToReset",
		rule: "The master does not use the record for a node with the Perl LRM.",
		edit: edit{fenceTerm, "c.Down[node] && lrm.ListsGuests()", "c.Down[node]"},
	},
	{
		name: "silent member is stalled", test: "./crm TestStalledMember",
		rule: "A member is fenced for its silence only if it has booted.",
		edit: edit{"crm/stalled.go", "case booted && silence >=", "case silence >="},
	},
}
