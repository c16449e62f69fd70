package storm

// migrationDamages are the rules for migrations that break off.
var migrationDamages = []damage{
	{
		name: "target of a lost source is forgotten", test: "./crm TestAVMWhoseSourceIsLostGoesToItsTarget",
		rule: "A VM whose source is lost goes to its target.",
		edit: edit{"crm/migration.go", `return sid.Type() == "vm" &&`, "return false &&"},
	},
	{
		name: "answer of the target does not guard", history: "target-dies-after-the-switchover",
		rule: "The answer of the target guards the service there.",
		edit: edit{"crm/guard.go", "s.Guarded = guarded && err == nil", "s.Guarded = guarded && false"},
	},
	{
		name: "old answer of the target guards", test: "./crm TestAnAnswerThatIsWithdrawnDuringTheRoundDoesNotGuard",
		rule: "That answer is read after the source has ended.",
		edit: edit{"crm/guard.go", "askTarget(s.env, s.Target)", "target{s.statuses[s.Target]}"},
	},
	{
		name: "nothing is mended", history: "source-boots-in-a-migration",
		rule: "The next order does what the task of a migration has left.",
		edit: edit{"lrm/mend.go", "can && err == nil {", "can && false {"},
	},
	{
		name: "empty QEMU is migrated", history: "next-move-finds-an-empty-qemu",
		rule: "What has come by a migration is mended before it moves on.",
		edit: edit{"lrm/migrations.go", "if has && s.Node == here &&", "if false &&"},
	},
}
