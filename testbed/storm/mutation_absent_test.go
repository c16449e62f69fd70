package storm

const (
	barrierAbsent   = "node/barrier/absent.go"
	barrierSeal     = "node/barrier/seal/seal.go"
	coldStartTest   = "./node/barrier TestColdStartBesideAnAbsentNode"
	evidenceTest    = "./node/barrier TestEvidenceThatANodeIsDown"
	contactsTest    = "./node/barrier TestRecordOfContacts"
	absenceTimeTest = "./node/barrier TestTimeWithoutANode"
)

// absentMutations are the conditions under which an absent node counts as down.
var absentMutations = []mutation{
	{
		name: "one record is enough", test: coldStartTest,
		rule: "The members with a record must be so many that the others cannot form a quorum.",
		edit: edit{barrierAbsent, "isSurvivor && hasEntry(v.local)", "hasEntry(v.local)"},
	},
	{
		name: "evidence outlasts a contact", test: contactsTest,
		rule: "Evidence ends when the node is seen again.",
		edit: edit{barrierAbsent, "c.Down = false", ""},
	},
	{
		name: "hung LRM keeps its record", test: contactsTest,
		rule: "A record is void if its node could vote without the LRM.",
		edit: edit{barrierAbsent, "clear(a.contacts)", ""},
	},
	{
		name: "stopped LRM keeps its record", test: coldStartTest,
		rule: "Only a recent handover is sealed.",
		edit: edit{barrierSeal, "now.Sub(h.Stopped) < MaxGap", "true"},
	},
	{
		name: "seal outlasts a cluster", test: coldStartTest,
		rule: "A seal is void if corosync has run since.",
		edit: edit{barrierSeal, " && sealed.Ring == host.Ring", ""},
	},
	{
		name: "lowered votes are evidence", test: contactsTest,
		rule: "Only a quorum by corosync.conf adds to the record.",
		edit: edit{barrierAbsent, "current && !m.isMinority()", "current"},
	},
	{
		name: "unseen contact is ignored", test: absenceTimeTest,
		rule: "The time of an absence starts again after a change of the membership that was not seen.",
		edit: edit{barrierAbsent, "next.version-last.version != 1", "false"},
	},
	{
		name: "time without quorum counts", test: absenceTimeTest,
		rule: "A node relies on its own record alone only for the time in which it had quorum.",
		edit: edit{barrierAbsent, "c == newQuorum && !onlyRestarted", "onlyRestarted"},
	},
	{
		name: "ended LRM has no guests", test: evidenceTest,
		rule: "A node whose LRM has ended is down only if it had no guest left.",
		edit: edit{barrierAbsent, "return noGuests && ", "return (noGuests || true) && "},
	},
	{
		name: "member's LRM stays ended", test: "./node/barrier TestSkippingASilentMember",
		rule: "The status of a member's ended LRM counts only if it has the latest report.",
		edit: edit{barrierLists, " && trustedReport(status) == latest", ""},
	},
	{
		name: "old shutdown record makes a survivor", test: "./node/barrier TestNodeThatOutlivesTheShutdownOfItsPeerIsTheSurvivor",
		rule: "The shutdown of the peer counts only if it has issued no report since.",
		edit: edit{barrierSurvivor, "in.reports.table[node].Version)", "0)"},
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
