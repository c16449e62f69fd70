package storm

// migrationMutations are the rules for migrations that break off.
var migrationMutations = []mutation{
	{
		name: "target of a lost source is forgotten", test: "./crm TestAVMWhoseSourceIsLostGoesToItsTarget",
		rule: "A VM whose source is lost goes to its target.",
		edit: edit{"crm/fence/protection_target.go", `return sid.Type() == "vm" &&`, "return false &&"},
	},
	{
		name: "answer of the target does not guard", history: "target-dies-after-the-switchover", breaks: []string{NoWait},
		rule: "The answer of the target guards the service there.",
		edit: edit{crmService, "s.Guarded = guarded && err == nil", "s.Guarded = guarded && false"},
	},
	{
		name: "old answer of the target guards", test: "./crm TestAnAnswerThatIsWithdrawnDuringTheRoundDoesNotGuard",
		rule: "That answer is read after the source has ended.",
		edit: edit{crmService, "fence.TargetAcknowledged(s.targetLRM(),", "fence.TargetAcknowledged(s.in.Nodes.LRMs[s.Target],"},
	},
	{
		name: "source is not resumed", history: "source-loses-pmxcfs-at-the-switchover", breaks: []string{JustifiedKill},
		rule: "A source whose guest has not run on the target is resumed.",
		edit: edit{lrmJudge, "return VerdictResume, target", "return VerdictKill, target"},
	},
	{
		name: "leftover needs no answer", history: "vm-is-added-during-a-migration", breaks: []string{JustifiedKill},
		rule: "An incoming QEMU is killed only when its source has answered.",
		edit: edit{lrmJudge, "if !e.OwnerAnswered {", "if false {"},
	},
}
