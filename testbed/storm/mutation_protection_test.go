package storm

import "pveha/testbed/storm/invariants"

// Files with several clauses.
const (
	crmProtection = "internal/safety/protection.go"
	safetyChange  = "internal/safety/protection_change.go"
	crmService    = "crm/decide/service.go"
)

// protectionMutations are the clauses of the rule for protected services, as in crm/model, and what it
// takes to recover at all.
var protectionMutations = []mutation{
	{
		name: "master never fences", scenario: "fast-node-fails", breaks: []string{invariants.InTime, invariants.Runs},
		rule: "The guests of a lost node are recovered.",
		edit: edit{fenceTerm, "\tswitch {\n\tcase t.Nodes.CheckFenceDelay(node, now):", "\tswitch {\n\tcase true:\n\t\treturn false\n\tcase t.Nodes.CheckFenceDelay(node, now):"},
	},
	{
		name: "master never fences after a reboot", scenario: "last-node-reboots-after-a-loss", breaks: []string{invariants.InTime},
		rule: "They are also recovered by a node that was rebooting when they were lost.",
		edit: edit{fenceTerm, "\tswitch {\n\tcase t.Nodes.CheckFenceDelay(node, now):", "\tswitch {\n\tcase true:\n\t\treturn false\n\tcase t.Nodes.CheckFenceDelay(node, now):"},
	},
	{
		name: "self-fencing timeout is not used", scenario: "fast-node-fails", breaks: []string{invariants.InTime},
		rule: "They are recovered in the time that 'fence status' gives.",
		edit: edit{"crm/fence/detector.go", "if !s.lostWithLock || s.Plan.SelfFenceTime == 0 ||", "if true ||"},
	},
	{
		name: "fencing is not withdrawn", scenario: "stale-replica-shows-a-running-node-as-fenced", breaks: []string{invariants.NoReset},
		rule: "A master withdraws a fencing that has touched nothing, if the node is online with its guests.",
		edit: edit{"crm/decide/withdraw.go", "!r.canBeSpared(node) {", "true {"},
	},
	{
		name: "fencing is withdrawn too late", scenario: "node-returns-too-late-to-be-spared", breaks: []string{invariants.Runs},
		rule: "It does not withdraw it if the reset can no longer be prevented.",
		edit: edit{"crm/decide/withdraw.go", " && !ack.TooLate", ""},
	},
	{
		name: "fencing is withdrawn after an order to a device", test: "./crm TestFencingIsWithdrawnUnlessADeviceHasItsOrder",
		rule: "Nor does it withdraw it while a fence device may still act.",
		edit: edit{"crm/fencer.go", " && !f.monitor.devices.WasOrderedOff(node)", ""},
	},
	{
		name: "announced reset outlives its fencing", test: "./crm/fence TestAnnouncedResetEndsWithItsFencing",
		rule: "An announced reset does not count for a later fencing.",
		edit: edit{fenceTerm, "acknowledges(c.Status, node, reset.ack) {", `reset.ack.Command != "" {`},
	},
	{
		name: "awaited node is switched off", scenario: "slow-device-acts-during-a-disarm", breaks: []string{invariants.Unarmed},
		rule: "A CRM that may have missed a disarm does not switch off the nodes that it waits for.",
		edit: edit{"crm/fence/takeover.go", "action.OnlyQuery = !a.suspect.lostBeforeBoot", "action.OnlyQuery = false"},
	},
	{
		name: "Perl node of a pair gets the short delay", scenario: "mixed-pair-with-devices-loses-its-master", breaks: []string{invariants.Runs},
		rule: "The Perl node of a pair enters state fence no sooner than under a Perl master.",
		edit: edit{"crm/fence/detector.go", "perlNodeOfPair := d.perlPeer &&", "perlNodeOfPair := false &&"},
	},
	{
		name: "new master judges an LRM by its clock", scenario: "next-master-finds-a-clock-that-is-behind", breaks: []string{invariants.InTime},
		rule: "A CRM that replaces a lost master knows which LRMs it has seen write.",
		edit: edit{"crm/standby.go", "\t\tto.InheritLRMs(w.tracker)\n", ""},
	},
	{
		name: "protection is not checked", scenario: "added-on-cut-off-node", breaks: []string{invariants.NotTwice},
		rule: "Only a guarded service is fenced and recovered.",
		edit: edit{crmProtection, "\tif !s.Guarded {\n\t\treturn false\n\t}\n", ""},
	},
	{
		name: "new service is protected", scenario: "added-on-cut-off-node", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "A new service is not guarded.",
		edit: edit{"crm/decide/round.go", "State: state, Node: cfg.Node}", "State: state, Node: cfg.Node, Guarded: true}"},
	},
	{
		// No scenario shows harm from this alone: UpdateProtection clears the flag one round later, and
		// the LRM keeps its watchdog open until then.
		name: "frozen service stays protected", test: "./crm TestProtectionWhatEndsIt",
		rule: "State freeze ends the guard.",
		edit: edit{safetyChange, "\tcase next.State == ha.Freeze:\n\t\treturn false\n", ""},
	},
	{
		name: "failed service stays protected", test: "./crm TestProtectionWhatEndsIt",
		rule: "State error ends the guard, unless the guest is known to be stopped.",
		edit: edit{crmProtection, "return !MayHaveGuest(lrm, sid)", "return true"},
	},
	{
		name: "migrated service stays protected", scenario: "migrated-to-perl-lrm-that-hangs", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "The guard of its source does not follow a guest in a live migration.",
		edit: edit{safetyChange, "isProtected: canBeProtected &&", "isProtected: s.Guarded || canBeProtected &&"},
	},
	{
		name: "service that is elsewhere stays protected", test: "./crm TestProtectionWhatEndsIt",
		rule: "A guest that is found on another node is not guarded there.",
		edit: edit{safetyChange, "s.Node = node\n\ts.Guarded = false", "s.Node = node"},
	},
	{
		name: "guest is relocated to where it runs", test: "./crm TestGuestIsNotRelocatedToWhereItRuns",
		rule: "A relocation is ordered only from the node that has the guest.",
		edit: edit{"crm/decide/step_started.go", "if s.config.Node != s.Node {", "if false {"},
	},
	{
		name: "disarmed service stays protected", scenario: "started-by-hand-while-fenced", breaks: []string{invariants.HolderDead, invariants.NotTwice},
		rule: "A disarm ends the guard.",
		edit: edit{crmProtection, "func DropProtection(status *ha.ManagerStatus, nodes Nodes) {\n", "func DropProtection(status *ha.ManagerStatus, nodes Nodes) {\n\treturn\n"},
	},
	{
		name: "service that can be started by hand stays protected", scenario: "started-by-hand-while-fenced", breaks: []string{invariants.HolderDead, invariants.NotTwice},
		rule: "A disarm ends it even in state fence, if an administrator could start the guest.",
		edit: edit{crmProtection, "return !adminCanStart", "return !adminCanStart || true"},
	},
	{
		name: "arming keeps the orders", test: "./crm TestProtectionWhatEndsIt",
		rule: "Arming renews every order.",
		edit: edit{"crm/decide/disarm.go", "s.Raw == nil {\n\t\t\tr.renewCommand(s)", "false {\n\t\t\tr.renewCommand(s)"},
	},
	{
		name: "any answer protects", scenario: "added-on-cut-off-node", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "Only the answer to the current order counts.",
		edit: edit{crmProtection, "if lrm.HasAcknowledged(s.UID) {", "if lrm.HasAcknowledged(s.UID) || lrm.AcknowledgesCommands() {"},
	},
	{
		name: "confirmation holds for ever", scenario: "confirmed-and-back", breaks: []string{invariants.HolderDead, invariants.NotTwice},
		rule: "A confirmation ends when the node is back.",
		edit: edit{crmFencing, "return !r.confirmationHolds(node, c) })", "return false })"},
	},
	{
		name: "protection is not written", profile: severe, seed: 3, breaks: []string{invariants.InTime},
		rule: "The flag is in manager_status.",
		edit: edit{"internal/ha/statuswrite.go", "\tw.Flag(\"guarded\", s.Guarded)\n", ""},
	},
	{
		name: "answer does not protect", profile: severe, seed: 3, breaks: []string{invariants.NoWait, invariants.InTime},
		rule: "An answer makes the service protected.",
		edit: edit{crmProtection, "case !s.Guarded:\n\t\t\ts.Guarded = acknowledged(lrm, s)", "default:\n\t\t\ts.Guarded = s.Guarded && acknowledged(lrm, s)"},
	},
	{
		name: "flags of another master are believed", test: "./crm TestEntriesOfOtherMasters",
		rule: "A flag counts only if the last master has kept it.",
		edit: edit{crmProtection, "\t\tif !wasProtected(lrm, s) {", "\t\tif s.Guarded {\n\t\t\tcontinue\n\t\t}\n\t\tif !wasProtected(lrm, s) {"},
	},
	{
		name: "device is only for protected services", scenario: "dies-while-disarmed", breaks: []string{invariants.Runs},
		rule: "Fence devices are used for every lost node that has services.",
		edit: edit{"crm/fence/poweroff.go", "if a.term.devicesPaused(a.suspect.Node, a.observed.At) {", "if true {"},
	},
	{
		name: "both believes a device that did nothing", scenario: "both-and-a-liar-after-a-disarm", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "With 'fencing: both', a device is the only witness only if it was seen to switch.",
		edit: edit{"crm/fence/poweroff.go", "a.suspect.Plan.NeedsBoth() && !devices.FoundOn", "false"},
	},
	{
		name: "both believes a device of which one part switched", scenario: "both-and-one-outlet-that-lies", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "That holds for each of its parts.",
		edit: edit{fenceJob, "j.foundOn = !slices.ContainsFunc(answers, func(a Answer) bool { return a.Off })", "j.foundOn = !answers[len(answers)-1].Off"},
	},
	{
		name: "device has no delay", scenario: "away-for-less-than-the-delay", breaks: []string{invariants.NoReset},
		rule: "A device switches a node off only when it has been away for the delay.",
		edit: edit{"crm/fence/plan.go", "\treturn delay\n", "\treturn 0\n"},
	},
	{
		name: "earlier shutdown protects", test: "./internal/safety TestUpdateProtection",
		rule: "A frozen service is protected by the shutdown of its node only if the LRM has acknowledged its current command.",
		edit: edit{"internal/safety/protection.go", "(sid, s, lrm) && lrm.HasAcknowledged(s.UID)", "(sid, s, lrm)"},
	},
}
