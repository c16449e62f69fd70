package storm

// answerTest compares the answer of doctor with the outcome. No decision of a daemon relies on that answer.
const answerTest = "./testbed/storm/protection TestAnswerAgreesWithOutcome"

// evidenceMutations each let doctor say "Protected" without one piece of evidence.
var evidenceMutations = []mutation{
	{
		name: "protected with guests down", test: answerTest,
		rule: "Every wanted guest runs.",
		edit: edit{"hactl/doctor/evidence.go", "\t(*inquiry).guestsRun,\n", ""},
	},
	{
		name: "protected without a multiplexer", test: answerTest,
		rule: "Every node can open a watchdog.",
		edit: edit{"hactl/doctor/fitness.go", `x.reportedFitness(node).Unfit().Fault; why != ""`, `x.reportedFitness(node).Unfit().Fault; false`},
	},
	{
		name: "protected with a harmless watchdog", test: answerTest,
		rule: "The watchdog of every node resets it.",
		edit: edit{"hactl/doctor/table.go", "Name: checkNoReset, Severity: Critical", "Name: checkNoReset, Severity: Note"},
	},
	{
		name: "protected without a successor", test: answerTest,
		rule: "Another node can become master.",
		edit: edit{"hactl/whatif/successor.go", "return s.lrms[node].Fitness.CannotLead().Fault", `return ""`},
	},
	{
		name: "protected without a remaining quorum", test: answerTest,
		rule: "The remaining nodes have quorum.",
		edit: edit{"hactl/whatif/fail.go", "r.Quorate = r.Votes >= r.VotesNeeded", "r.Quorate = true"},
	},
	{
		name: "protected without the storage", test: answerTest,
		rule: "The storages of a guest are active on its next node.",
		edit: edit{"crm/feasible/storage.go", `case h.omits(sent), h.conditions.Storages[s.ID].Fault != "":`, "case sent < 0:"},
	},
	{
		name: "protected without the disk", test: answerTest,
		rule: "A local disk does not follow a guest in a recovery.",
		edit: edit{"crm/feasible/replication.go", "\t\tk.refuse(diskLeftBehind, v.Storage, \" there\")\n", ""},
	},
	{
		name: "protected without the bridge", test: answerTest,
		rule: "The bridges of a guest exist on its next node.",
		edit: edit{"crm/feasible/network.go", "\t\tk.refuse(bridgeMissing, name)\n", ""},
	},
	{
		name: "protected without the link", test: answerTest,
		rule: "The links of a guest are up on its next node.",
		edit: edit{"crm/feasible/network.go", "\tif there.State == Failed {\n", "\tif false {\n"},
	},
	{
		name: "protected without the device", test: answerTest,
		rule: "The local files and devices of a guest exist on its next node.",
		edit: edit{"crm/feasible/files.go", "\t\tk.refuse(fileMissing, id, key)\n", ""},
	},
}
