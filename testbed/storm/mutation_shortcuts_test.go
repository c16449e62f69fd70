package storm

import "pveha/testbed/storm/invariants"

const (
	barrierSilent   = "node/barrier/silent.go"
	barrierSurvivor = "node/barrier/survivor.go"
)

// shortcutMutations are the conditions under which a wait may be left out.
var shortcutMutations = []mutation{
	{
		name: "every list is intact", scenario: "stale-copy-wins-beside-a-witness", breaks: []string{invariants.NotTwice},
		rule: "A silent node is waited for unless its list is known to be intact.",
		edit: edit{barrierSilent, "if !intact {", "if !intact && false {"},
	},
	{
		name: "ended LRM is believed", scenario: "stale-copy-shows-a-stopped-lrm", breaks: []string{invariants.NotTwice},
		rule: "A list is intact only if it has the version of the latest report.",
		edit: edit{barrierSilent, " || status.Answer.Report != latest", ""},
	},
	{
		name: "every absence is short", scenario: "overruled-survivor-returns-alone", breaks: []string{invariants.NotTwice},
		rule: "After a long absence the survivor gives the other node the time to fence itself.",
		edit: edit{barrierSurvivor, " || absence > shortAbsence", ""},
	},
	{
		name: "survivor uses no device", scenario: "qdevice-both-have-gone-on-alone", breaks: []string{invariants.NotTwice},
		rule: "After a boot the survivor switches the other node off if it can.",
		edit: edit{"crm/takeover.go", "slices.Concat(t.env.Awaited(), unverified)", "t.env.Awaited()"},
	},
	{
		name: "record outlasts a return", test: "./node/barrier TestRecordEndsEvenIfNoDaemonSeesTheReturn",
		rule: "The record of a survivor ends when the other node has written again.",
		edit: edit{barrierSurvivor, "err == nil && current != b.record.Fingerprint", "err == nil && current == \"\""},
	},
	{
		name: "restored record counts", test: "./node/barrier TestRestoredDatabaseMakesNoSurvivor",
		rule: "The record of an earlier boot counts only if the local disk has it too.",
		edit: edit{barrierSurvivor, "last.Boot == b.boot || keptNoFile", "true || keptNoFile"},
	},
	{
		name: "refused record returns", test: "./node/barrier TestRestoredDatabaseMakesNoSurvivor",
		rule: "The manager status does not replace a record that the LRM has refused.",
		edit: edit{barrierSurvivor, "if refused || ", "if refused && false || "},
	},
	{
		name: "announced reset is a return", test: "./crm TestNodeThatReturnsWithoutItsGuestsIsFencedAtOnce",
		rule: "The lock of a returned node is broken only if its guests are gone.",
		edit: edit{"crm/fence/rejoin.go", "ack.ResetIn == 0", "ack.ResetIn >= 0"},
	},
}
