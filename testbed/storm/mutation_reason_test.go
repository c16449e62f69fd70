package storm

import "pveha/testbed/storm/invariants"

// reasonMutations make waits silent, or their reasons untrue.
var reasonMutations = []mutation{
	{
		name: "LRM waits silently", profile: severe, seed: 1, breaks: []string{invariants.Explained},
		rule: "An LRM publishes why it delays a start.",
		edit: edit{"lrm/waits.go", "{ return w.of }", "{ return nil }"},
	},
	{
		name: "LRM stays silent after a stall", scenario: "start-fails-after-a-stall", breaks: []string{invariants.Explained},
		rule: "An LRM publishes why a guest is down as soon as its pmxcfs answers again.",
		edit: edit{"lrm/waits.go", "{ return w.of }", "{ return nil }"},
	},
	{
		name: "stop waits silently", scenario: "stop-waits-for-the-lock-of-a-migration", breaks: []string{invariants.Explained},
		rule: "An LRM publishes why it delays a stop, because the guest may be paused and wanted again.",
		edit: edit{"lrm/waits.go", "(s.State.Moves() || s.State == ha.RequestStop) && wait", "s.State.Moves() && wait"},
	},
	{
		name: "exiting LRM keeps a reason", scenario: "restarting-lrm-checks-no-obstacle", breaks: []string{invariants.Explained},
		rule: "An LRM that is about to exit withdraws the obstacles to starts, which it no longer checks.",
		edit: edit{"lrm/waits.go", "return mode == ha.ModeRestart || mode == ha.ModeShutdown", "return mode == ha.ModeShutdown"},
	},
	{
		name: "fencing has no deadline", profile: severe, seed: 2, breaks: []string{invariants.Explained},
		rule: "The master publishes by when it expects a lost node to be fenced.",
		edit: edit{"crm/statusfile.go", "f.withWaits(fitted)", "fitted"},
	},
	{
		name: "announcement has no deadline", scenario: "crashing-masters-publish-a-deadline", breaks: []string{invariants.Explained},
		rule: "Already the status that announces a fencing has its deadline.",
		edit: edit{"crm/waits.go", "!f.file.waits[sid].Holds() {", "false {"},
	},
	{
		name: "reason is untrue", profile: severe, seed: 2, breaks: []string{invariants.Explained},
		rule: "The reason that is shown is what really delays the guest.",
		edit: edit{"crm/waits.go", "ha.WaitFencing.Until(", "ha.WaitMaster.Until("},
	},
	{
		name: "own stop has no reason", scenario: "health-restart-hangs", breaks: []string{invariants.Explained},
		rule: "A stop that the LRM has begun by itself is published like any other task.",
		edit: edit{"lrm/runner_waits.go", "case j.Running:", `case j.Running && j.Command.UID != "":`},
	},
}
