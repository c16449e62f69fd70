package storm

import "pveha/testbed/storm/invariants"

const (
	fenceAttempt  = "crm/fence/attempt.go"
	fenceGuard    = "crm/fence/guard.go"
	fenceUnproven = "crm/fence/unproven.go"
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
		edit: edit{"crm/fencestate/suspension.go", "s.Suspend(harm)", ""},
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
	{
		name: "unproven device is used", scenario: "unproven-address-leads-outside", breaks: []string{invariants.LastResort},
		rule: "An unproven connection is used only where self-fencing cannot recover the guests.",
		edit: edit{fenceUnproven, "if c.lastResort {", "if true {"},
	},
	{
		name: "off of an unproven device counts", scenario: "unproven-address-leads-to-an-offline-node",
		breaks: []string{invariants.NotTwice, invariants.HolderDead},
		rule:   "An unproven connection is not even asked, because it may lead to a machine that is off.",
		edit:   edit{fenceUnproven, "c.Wiring.IsUnproven(node, level)", "false"},
	},
	{
		name: "last resort completes a fencing", scenario: "unproven-last-resort-leads-outside",
		breaks: []string{invariants.NotTwice, invariants.HolderDead},
		rule:   "The protected guests of a node wait for its watchdog, even if an unproven connection has reported it as off.",
		edit:   edit{fenceTerm, "case GoalPowerOff:\n\t\ts.Plan = t.plan(c, s, true)\n\tcase GoalAgentLock:", "case GoalPowerOff, GoalAgentLock:\n\t\ts.Plan = t.plan(c, s, true)"},
	},
	{
		name: "off of a drilled device counts despite harm", scenario: "drilled-bmcs-are-swapped-later",
		breaks: []string{invariants.NotTwice, invariants.HolderDead},
		rule:   "A connection that has passed a drill is not suspended, but its report does not count if a member has vanished.",
		edit:   edit{fenceGuard, "doubt != nil {", "doubt != nil && false {"},
	},
}
