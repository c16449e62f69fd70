package storm

import "pveha/testbed/storm/invariants"

// obstacleMutations are the rules by which a guest that can run does run.
var obstacleMutations = []mutation{
	{
		name: "crashing master keeps its lock", scenario: "master-in-a-crash-loop", breaks: []string{invariants.RunsIfItCan},
		rule: "A CRM that crashes repeatedly leaves the manager lock to another node.",
		edit: edit{"crm/stepdown.go", "if c.declineAt == 0 {", "if true {"},
	},
}
