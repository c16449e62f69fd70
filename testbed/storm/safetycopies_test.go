package storm

const rollcallRoll = "node/rollcall/roll.go"

// copyDamages are the rules for files that are a copy on each node.
var copyDamages = []damage{
	{
		name: "files need no proof", history: "confirmed-node-boots-with-quorum-of-its-own",
		rule: "After a start or a loss of quorum no daemon acts until it has proof that its files are current.",
		edit: edit{rollcallRoll, "v.alike() || r.prove(v)", "true || r.prove(v)"},
	},
}
