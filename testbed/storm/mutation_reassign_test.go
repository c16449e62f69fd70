package storm

const (
	reassignRules  = "internal/safety/reassign.go"
	yieldTest      = "./lrm TestYield"
	reassignedTest = "./crm/decide TestReassignment"
)

// reassignMutations are the conditions under which the master takes a configuration from a member.
var reassignMutations = []mutation{
	{
		name: "any answer yields a guest", test: reassignedTest,
		rule: "A guest is reassigned only after its LRM has yielded the current command.",
		edit: edit{reassignRules, " || r.LRM.Yielded[r.SID] != s.UID", ""},
	},
	{
		name: "inherited reassignment keeps its answer", test: reassignedTest,
		rule: "A new master renews the command of a reassignment.",
		edit: edit{"crm/decide/reassign.go", "r.renewCommand(s)", "_ = s"},
	},
	{
		name: "running guest is yielded", test: yieldTest,
		rule: "An LRM yields only a guest that is known to have no process.",
		edit: edit{reassignRules, "y.IsStopped && ", ""},
	},
	{
		name: "guest with a worker is yielded", test: yieldTest,
		rule: "An LRM yields no guest that a worker may still start.",
		edit: edit{reassignRules, " && !y.HasJob", ""},
	},
	{
		name: "unverified guest is yielded", test: yieldTest,
		rule: "An LRM yields no guest that has a task, or that may still write.",
		edit: edit{reassignRules, " && !y.MayStillAct", ""},
	},
}
