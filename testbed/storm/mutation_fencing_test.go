package storm

import "pveha/testbed/storm/invariants"

const fenceAttempt = "crm/fence/attempt.go"

// fencingMutations are the rules that keep a fencing confirmation from outliving what it has shown.
var fencingMutations = []mutation{
	{
		name: "lock is broken after a change of the membership", test: "./crm TestReturnDuringTheAnnouncementRestartsTheSelfFencingTimeout",
		rule: "The master checks the membership again after it has written the state fence.",
		edit: edit{fenceAttempt, " && a.detector.Watch.ConfirmStable(a.observed.Version)", ""},
	},
	{
		name: "off outlives its fencing", test: "./crm TestPowerOffIsNotReused",
		rule: "The next fencing of a node needs its own confirmation.",
		edit: edit{fenceAttempt, "a.enter(releasingDevices, StopDevices)", "a.finish(Confirmed)"},
	},
	{
		name: "agents go on when the node is back", test: "./crm TestAgentsEndWhenTheirNodeIsSeenAgain",
		rule: "When a node is seen again, its agents are killed and their answers dropped.",
		edit: edit{"crm/monitor.go", "if members[node].Online {", "if false {"},
	},
	{
		name: "device is used for a stopped guest", scenario: "device-switches-off-node-with-only-a-stopped-guest", breaks: []string{invariants.PowerKept},
		rule: "A device is used only if a guest of the node may run, or is to be started.",
		edit: edit{fenceTerm, " && !t.needsOff(c, s) {", " && false {"},
	},
}
