package storm

import "pveha/testbed/storm/invariants"

const (
	fenceAttempt = "crm/fence/attempt.go"
	fenceGuard   = "crm/fence/guard.go"
)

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
	{
		name: "suspended device is used", scenario: "swapped-bmcs-cost-the-quorum", breaks: []string{invariants.HarmsOnce},
		rule: "A device is suspended if another member vanishes after its power-off.",
		edit: edit{"crm/fence/guard_settle.go", "s.Suspend(suspension)", ""},
	},
	{
		name: "power-off is not recorded", scenario: "swapped-bmcs-hit-the-master", breaks: []string{invariants.HarmsOnce},
		rule: "A power-off is in the cluster's files before the device gets the order.",
		edit: edit{fenceGuard, "{ s.Record(record) }", "{}"},
	},
	{
		name: "off counts although a member has vanished", scenario: "swapped-bmcs-confirm-a-running-node",
		breaks: []string{invariants.NotTwice, invariants.HolderDead},
		rule:   "A device's report counts only if all members have survived its power-off.",
		edit:   edit{fenceGuard, "s.Covers(g.config.Devices, device, node)", "false"},
	},
}
