package storm

import "pveha/testbed/storm/invariants"

const (
	lrmIsolation = "lrm/isolation/isolation.go"
	lrmQuiesce   = "lrm/quiesce/quiesce.go"
	noFencing    = "./testbed/storm TestUnverifiedIsolationEndsInTheSameReset"
)

// isolationMutations are the rules for a stop in place of a reset.
var isolationMutations = []mutation{
	{
		name: "stop begins within a stall", scenario: "fast-node-stops-early-after-a-restart", breaks: []string{invariants.Survives},
		rule: "No stop begins before the longest stall that the failure of other nodes can cause.",
		edit: edit{lrmIsolation, "k.watchdog.Timeouts(), k.hang)", "k.watchdog.Timeouts(), 0)"},
	},
	{
		name: "watchdog is closed without the verified stop", scenario: "isolation-with-storage-that-hangs", breaks: []string{invariants.HolderDead, invariants.NotTwice},
		rule: "The watchdog is closed in place of a reset only with the proof that the guests are quiet.",
		edit: edit{lrmIsolation, "\tif err == nil {\n\t\terr = k.obstacle(guests, fed.Add(timeout))\n\t}\n", "\terr = nil\n"},
	},
	{
		name: "crashed guest counts as quiet", scenario: "isolation-after-a-crash", breaks: []string{invariants.NoLateWrite},
		rule: "A guest that was killed may still write.",
		edit: edit{lrmIsolation, "&& k.env.Killed(sid) {", "&& false {"},
	},
	{
		name: "guests are stopped while one may come", test: noFencing,
		rule: "A node that has answered a migration stops nothing, and is reset.",
		edit: edit{lrmIsolation, "len(coming) > 0 {", "len(coming) > 9 {"},
	},
	{
		name: "stop waits for the file system", scenario: "isolation-by-a-file-system-that-hangs", breaks: []string{invariants.NotReset},
		rule: "No call of the cluster file system outlasts the moment of the stop.",
		edit: edit{lrmIsolation, "\t\tk.env.Limit(alarm)\n", ""},
	},
	{
		name: "stop is never given up", test: "./testbed/storm TestIsolationGivesUpAStopWhenTheLockIsBack",
		rule: "A node that gets its lock back during the stop is not reset.",
		edit: edit{lrmIsolation, "\t\tk.watchdog.Confirm()\n", ""},
	},
	{
		name: "guest is forgotten before others know", test: "./lrm/internal/selffence TestGuestStaysManagedUntilOthersKnow",
		rule: "A guest that has left the status is stopped too, until enough nodes have that status.",
		edit: edit{"lrm/internal/selffence/alarm.go", "case d.env.EnsureReplicated():", "default:"},
	},
	{
		name: "tasks outlive the stop", test: "./lrm/quiesce TestEndsAllThatBelongsToTheGuestsAndNothingElse",
		rule: "Workers and tasks end with their guests.",
		edit: edit{"lrm/quiesce/members.go", "m.role == 0 || m.role == roleSpared ||", "m.role == 0 || m.role >= roleActor ||"},
	},
	{
		name: "end of a QEMU counts as its flush", test: "./lrm/quiesce TestVMThatDiesInItsStopIsNotQuiesced",
		rule: "A QEMU has to flush its disks before it ends.",
		edit: edit{lrmQuiesce, "r.quits[sid].err != nil {", "false {"},
	},
	{
		name: "page cache is not written", test: "./lrm/quiesce TestCacheThatIsNotWrittenIsNoEvidence",
		rule: "The kernel has to write its cache before the watchdog is closed.",
		edit: edit{lrmQuiesce, "\tr.Sync()\n", ""},
	},
	{
		name: "mounted volume counts as quiet", test: "./lrm/quiesce TestContainerThatIsMountedByHandIsNotQuiesced",
		rule: "No volume of a container may be mounted.",
		edit: edit{lrmQuiesce, "return r.verifyVolumes()", `return "", nil`},
	},
	{
		name: "backup job survives the stop", scenario: "backup-job-on-an-isolated-node", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "A task that names no guest may work on any, and is ended.",
		edit: edit{"lrm/quiesce/tasks.go", " || scope == namedGuests && len(ids) == 0", ""},
	},
	{
		name: "stop spares guests beside Perl", scenario: "perl-master-recovers-a-guest-added-on-a-spared-node", breaks: []string{invariants.NoWorse},
		rule: "Beside the Perl stack, a node with a guest outside HA is reset.",
		edit: edit{"lrm/isolation/perlmaster.go", "if k.noPerl {", "if true {"},
	},
}
