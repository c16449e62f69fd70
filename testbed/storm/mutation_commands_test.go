package storm

import "pveha/testbed/storm/invariants"

const (
	decideStep = "crm/decide/step.go"
	guestSteal = "internal/guest/recovery.go"
	lrmQueue   = "lrm/internal/queue/queue.go"
)

// commandMutations are the rules for the master's commands, their workers and their results.
var commandMutations = []mutation{
	{
		name: "request to stop is ignored", scenario: "one-worker-at-a-time", breaks: []string{invariants.StopsOnDemand},
		rule: "The master orders the stop of a service whose requested state is stopped.",
		edit: edit{"crm/decide/step_started.go", "\t\treturn s.move(ha.RequestStop)\n", "\t\treturn nil\n"},
	},
	{
		name: "failed stop counts", scenario: "stop-fails-and-lrm-ends", breaks: []string{invariants.StopsOnDemand},
		rule: "A service becomes stopped only if its stop has succeeded.",
		edit: edit{decideStep, "if s.result.ExitCode == ha.ExitSuccess {\n\t\t\treturn s.move(ha.Stopped)", "if true {\n\t\t\treturn s.move(ha.Stopped)"},
	},
	{
		name: "failed migration counts", profile: severe, seed: 3, breaks: []string{invariants.StatusIsTrue},
		rule: "After a failed migration, the service stays on its node.",
		edit: edit{decideStep, "s.sid, s.result.ExitCode)\n\t\t\treturn s.moveFailed()", "s.sid, s.result.ExitCode)\n\t\t\treturn s.place(s.Target)"},
	},
	{
		name: "worker limit is ignored", scenario: "one-worker-at-a-time", breaks: []string{invariants.OneWorker},
		rule: "No more workers run than max_workers allows.",
		edit: edit{"lrm/runner.go", "if running >= limit {", "if false {"},
	},
	{
		name: "service gets a second worker", profile: severe, seed: 1, breaks: []string{invariants.OneWorker},
		rule: "A command does not replace one that is running.",
		edit: edit{lrmQueue, "!waiting.Running && ", ""},
	},
	{
		name: "finished command is repeated", profile: severe, seed: 1, breaks: []string{invariants.OneWorker},
		rule: "A command that has a result is not executed again.",
		edit: edit{lrmQueue, "!q.HasResult(cmd) ||", "true ||"},
	},
	{
		name: "watchdog is closed while a worker runs", profile: severe, seed: 4, breaks: []string{invariants.Watched},
		rule: "The LRM keeps its watchdog until all workers have finished.",
		edit: edit{"lrm/daemon.go", "return l.queue.Len(), err", "return 0, err"},
	},
	{
		name: "missing result is used", profile: severe, seed: 2, breaks: []string{invariants.NoDefect},
		rule: "The master waits for the result of a stop.",
		edit: edit{decideStep, "if s.result != nil {\n\t\tif s.result.ExitCode == ha.ExitSuccess {", "if true {\n\t\tif s.result.ExitCode == ha.ExitSuccess {"},
	},
	{
		name: "configuration is lost", profile: severe, seed: 1, breaks: []string{invariants.OnePlace},
		rule: "A recovery moves the configuration of the guest to its new node.",
		edit: edit{guestSteal, "return files.Rename(ctx, source, target)", `return files.Rename(ctx, source, target+".old")`},
	},
	{
		name: "status is not valid JSON", scenario: "fast-node-fails", breaks: []string{invariants.Readable},
		rule: "The manager status is a complete JSON object.",
		edit: edit{"internal/ha/statuswrite.go", "writeWatchdog(w, m.Watchdog)\n\tw.Close()\n", "writeWatchdog(w, m.Watchdog)\n"},
	},
	{
		name: "maintenance is recorded as a rule", profile: severe, seed: 2, breaks: []string{invariants.TrueCauses},
		rule: "The master records the true cause of each move.",
		edit: edit{"crm/placement/reason.go", "why.Cause = history.CauseMaintenance", "why.Cause = history.CauseRule"},
	},
	{
		name: "failback is recorded as a rule", scenario: "guest-fails-back-to-its-preferred-node", breaks: []string{invariants.TrueCauses},
		rule: "A move to a preferred node is a failback, unless the rules have just been edited.",
		edit: edit{"crm/placement/reason.go", "if priority && !newRules {", "if priority && !newRules && false {"},
	},
	{
		name: "edited rule is recorded as a failback", scenario: "move-to-lrm-that-restarts", breaks: []string{invariants.TrueCauses},
		rule: "A move that follows an edit of the rules is recorded with the cause rule.",
		edit: edit{"crm/placement/reason.go", "if priority && !newRules {", "if priority {"},
	},
	{
		name: "undone migration counts", scenario: "join-undoes-a-migration", breaks: []string{invariants.StatusIsTrue},
		rule: "A migration that a join has undone leaves the service on its source, unless the guest may run on the target.",
		edit: edit{"crm/decide/step.go", "return target.Guests[s.sid].State == ha.RunStateRunning", "return true"},
	},
}
