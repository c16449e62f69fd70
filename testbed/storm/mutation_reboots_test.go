package storm

import "pveha/testbed/storm/invariants"

// rebootMutations are the checks before "cluster reboot" takes a node down.
var rebootMutations = []mutation{
	{
		name: "a reboot ignores the quorum", scenario: "cluster-reboot-without-a-spare-vote", breaks: []string{invariants.SafeReboot},
		rule: "A node is rebooted only if the others keep the quorum.",
		edit: edit{"hactl/whatif/downtime.go", "if err != nil || without.Quorate {", "if err != nil || without != nil {"},
	},
	{
		name: "a reboot counts a node that shuts down", scenario: "cluster-reboot-while-another-node-shuts-down", breaks: []string{invariants.SafeReboot},
		rule: "The vote of a node that is shutting down is not counted.",
		edit: edit{"hactl/drain/reboot.go", "absence.Leaving = s.leavingNodes()", ""},
	},
	{
		name: "a reboot ignores a guest that was started", test: "./hactl/drain TestHalt",
		rule: "No node is rebooted while a guest runs on it.",
		edit: edit{"hactl/drain/reboot.go", "len(running) > 0 {", "len(running) < 0 {"},
	},
	{
		name: "a reboot ignores a lost uplink", scenario: "cluster-reboot-of-a-node-that-returns-broken", breaks: []string{invariants.NoGuestWorseOff},
		rule: "A node gets its guests back only if it works as before.",
		edit: edit{"hactl/drain/compare.go", "case now[part] >= had:", "case now[part] >= 0:"},
	},
	{
		name: "a reboot ignores a restarted VM", scenario: "cluster-reboot-crashes-a-vm", breaks: []string{invariants.NoGuestWorseOff},
		rule: "A run halts when a live migration has crashed a VM, even if HA has started it again.",
		edit: edit{"hactl/drain/tasks.go", "restarts[sid] = node", "_ = restarts"},
	},
	{
		name: "a driver continues a run that has lapsed", scenario: "halted-reboot-stays-halted", breaks: []string{invariants.HaltHolds},
		rule: "A run that has been shown as halted continues only by a command.",
		edit: edit{"hactl/drain/store.go", "written.Lapse(e.now().Sub(written.Driver.Seen))", "written.Lapse(0)"},
	},
	{
		name: "a run ignores the crash of an updated node", scenario: "updated-node-crashes-later", breaks: []string{invariants.HarmStops},
		rule: "A run halts when a node that it has updated boots without an order.",
		edit: edit{"hactl/drain/canary.go", "s.run.harms = append(s.run.harms, reboot)", "_ = reboot"},
	},
	{
		name: "a run takes the current boot for the first", scenario: "updated-node-crashes-before-it-is-seen", breaks: []string{invariants.HarmStops},
		rule: "A run watches a node from the boot that follows the one that it has ended.",
		edit: edit{"hactl/drain/reboot.go", "cmp.Or(s.NextBoot.Value, current.ID)", "cmp.Or(current.ID)"},
	},
	{
		name: "a run ignores that an updated node refuses VMs", scenario: "updated-node-refuses-vms", breaks: []string{invariants.HarmStops},
		rule: "A run halts when a move to a node that it has updated fails.",
		edit: edit{"hactl/drain/guests.go", "case s.isWatched(target) && !s.accepts(refusal):", "case false:"},
	},
	{
		name: "a run does without the clean stop", scenario: "update-reaches-all-nodes", breaks: []string{invariants.StaysInHA},
		rule: "A guest stays in HA for its shutdown wherever the daemons can do that without force.",
		edit: edit{"internal/ha/steering.go", "return l != nil && l.CleanStop", "return false"},
	},
}
