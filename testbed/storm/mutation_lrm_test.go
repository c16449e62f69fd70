package storm

import "pveha/testbed/storm/invariants"

// Files of the LRM with several rules.
const (
	lrmStates    = "lrm/statemachine.go"
	lrmServices  = "lrm/internal/view/services.go"
	lrmDisarm    = "lrm/internal/selffence/disarm.go"
	lrmProtected = "lrm/internal/selffence/protected.go"
	lrmConflicts = "lrm/internal/inventory/conflicts.go"
	lrmJudge     = "internal/safety/verdict.go"
	safetyStart  = "internal/safety/start.go"
	safetyClose  = "internal/safety/close.go"
)

// lrmMutations are the safety rules of the LRM.
var lrmMutations = []mutation{
	{
		name: "fence is not obeyed", profile: severe, seed: 5, breaks: []string{invariants.Runs},
		rule: "An LRM whose node is to be fenced refreshes neither lock nor watchdog.",
		edit: edit{lrmServices, "return r.NodeState == ha.NodeFence || ha.CountFencedServices(r.LocalServices, r.Node) > 0", "return false"},
	},
	{
		name: "maintenance does not wait for guests", test: "./lrm TestMaintenanceKeepsTheLockForAGuestThatIsDown",
		rule: "In maintenance an LRM keeps lock and watchdog until its last guest has left.",
		edit: edit{lrmStates, "\t}\n\tif l.round.ActiveServices() == 0 {", "\t}\n\tif true {"},
	},
	{
		name: "guest moves to a node without protection", scenario: "status-from-before-the-reset", breaks: []string{invariants.Watched},
		rule: "A running guest moves only to a node whose LRM has lock and watchdog.",
		edit: edit{"lrm/runner_targets.go", "case runs && holdsLock,", `case runs || holdsLock || status.State != "",`},
	},
	{
		name: "node with services rests", test: "./lrm TestCountsTheRoundsWithoutAServiceAnew",
		rule: "An LRM gives lock and watchdog back for want of work only when no service is on its node.",
		edit: edit{lrmServices, "return len(r.LocalServices) > 0", "return false"},
	},
	{
		name: "restart does not wait for the master", test: "./lrm TestRestartCarriesOutTheMovesThatTheMasterWaitsFor",
		rule: "An LRM that restarts keeps lock and watchdog until the master has frozen its services.",
		edit: edit{lrmStates, "if unfrozen > 0 && !l.shutdown.TickFreezeTimeout() {", "if unfrozen < 0 {"},
	},
	{
		name: "watchdog is closed when the lock is lost", scenario: "restart-without-the-lock", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "An LRM that has lost its lock does not close the watchdog while guests run.",
		edit: edit{
			"lrm/internal/selffence/lock.go", "UpdateInGrace() { p.lease.UpdateInGrace() }",
			"UpdateInGrace() {\n\tif p.state() == ha.LRMLostAgentLock && p.shutdown.Requested() {\n\t\tpermit, _ := p.permitClose()\n\t\t_ = p.lease.Disarm(permit)\n\t}\n\tp.lease.UpdateInGrace()\n}",
		},
		assertion: edit{safetyClose, "if !p.isGranted {", "if false {"},
	},
	{
		name: "LRM answers without its watchdog", test: "./lrm TestAcknowledgementWithoutALockOnlyStoppedGuestsAreAcknowledged",
		rule: "An LRM answers only with its watchdog open.",
		edit: edit{lrmProtected, "return protects && s.State.KeepsWatchdog()", "return s.State.KeepsWatchdog()"},
	},
	{
		name: "LRM calls a running guest stopped", scenario: "started-by-hand-while-disarmed", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "Without its watchdog, an LRM answers only for a guest that it has found stopped.",
		edit: edit{lrmProtected, "return p.round.IsStopped(sid)\n}", "return true\n}"},
	},
	{
		name: "LRM acts before it answers", scenario: "dies-with-lock-before-status", breaks: []string{invariants.Runs},
		rule: "An LRM says that it protects a guest before it acts on it.",
		edit: edit{"lrm/daemon.go", "if l.lock.HasUnpublishedProtection() {", "if false {"},
	},
	{
		name: "stopped guest with a command is acknowledged", test: "./lrm TestStoppedGuestIsNotAcknowledgedWhileItHasACommand",
		rule: "A guest does not count as stopped while an order for it waits or runs.",
		edit: edit{lrmProtected, "if p.queue.Has(sid) {", "if false {"},
	},
	{
		name: "watchdog is closed by a status that no other node has", scenario: "freeze-that-no-other-node-has", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "The watchdog is closed over a guest only when other nodes are known to have the status that allows it.",
		edit: edit{safetyClose, "!facts.IsReplicated()", "false"},
	},
	{
		name: "watchdog is closed although a stop has failed", test: "./lrm TestWatchdogStaysOpenOverAGuestWhoseStopHasFailed",
		rule: "The watchdog stays open over a guest that the master counts as guarded.",
		edit: edit{safetyClose, "return MasterRelies", "return MayClose"},
	},
	{
		name: "guests that run are not listed", scenario: "qdevice-device-answers-for-the-absent-node", breaks: []string{invariants.NotTwice},
		rule: "Each LRM lists the managed guests that have a process on its node.",
		edit: edit{"lrm/internal/inventory/scan.go", "range sids {", "range sids[:0] {"},
	},
	{
		name: "guest that another node lists is started", test: "./lrm TestStartIsHeldBack",
		rule: "No LRM starts a guest that another lists.",
		edit: edit{safetyStart, `; holder != "" {`, "; false {"},
	},
	{
		name: "empty list counts as vacant", scenario: "crashed-guest-still-writes-after-a-return", breaks: []string{invariants.NoLateWrite},
		rule: "A node reports that its guests are gone only if none has run since its boot.",
		edit: edit{"lrm/internal/inventory/vacant.go", "!inv.mayHaveWrites && ", ""},
	},
	{
		name: "start is not admitted", test: "./lrm TestDelayedStartPassesTheInventory",
		rule: "Only the commands that were admitted get a worker.",
		edit: edit{"lrm/runner.go", "r.startWorkers(due, limit,", "r.startWorkers(r.prepareDue(), limit,"},
	},
	{
		name: "start needs no permit", test: "./internal/safety TestActNeedsItsPermit",
		rule: "A guest is started only with the permit for that guest.",
		edit: edit{safetyStart, `p.sid == "" || p.sid != sid`, `p.sid == ""`},
	},
	{
		name: "recovery is not asserted", test: "./internal/safety TestRulesAssertTheirConditions",
		rule: "A configuration is taken only from the node that was fenced.",
		edit: edit{"internal/safety/take.go", "r.Entry.Node != r.Owner", "false"},
	},
	{
		name: "stray keeps no configuration", test: "./lrm TestGuestInventoryOnlyCopyGetsItsConfigurationBack",
		rule: "The only copy of a guest gets its configuration back.",
		edit: edit{lrmConflicts, "err = inv.reclaim(sid, c, evidence)", ""},
	},
	{
		name: "second copy runs on", test: "./lrm TestSecondCopyIsStopped",
		rule: "Of two copies of a guest, that without the configuration is stopped.",
		edit: edit{lrmConflicts, "err = inv.env.Kill(sid)", ""},
	},
	{
		name: "nothing is mended", scenario: "source-boots-in-a-migration", breaks: []string{invariants.Runs},
		rule: "The next order does what the task of a migration has left.",
		edit: edit{"lrm/action/repair.go", "can && err == nil {", "can && false {"},
	},
	{
		name: "empty QEMU is migrated", test: "./lrm/internal/inventory TestGuestThatHasComeKeepsItsRecordUntilItIsRepaired",
		rule: "What has come by a migration is mended before it moves on.",
		edit: edit{"lrm/internal/inventory/migrations.go", "if has && s.Node == here &&", "if false &&"},
	},
	{
		name: "restart hides a shutdown", scenario: "shutdown-behind-a-restart-without-a-master", breaks: []string{invariants.ShutdownEnds},
		rule: "An LRM that waits to restart notices that its node goes down.",
		edit: edit{"lrm/internal/shutdown/shutdown.go", "return err == nil && shutdown", "return err != nil && shutdown"},
	},
	{
		name: "shutdown never stalls", scenario: "shutdown-in-maintenance-without-a-master", breaks: []string{invariants.ShutdownEnds},
		rule: "A shutdown that makes no progress stops waiting for the cluster.",
		edit: edit{"lrm/internal/shutdown/progress.go", "s.noteProgress() >= timeout", "false"},
	},
	{
		name: "master keeps its lock to the end", scenario: "cold-start-without-the-last-master", breaks: []string{invariants.Runs},
		rule: "The master releases its lock when all members are shutting down.",
		edit: edit{"crm/allshutdown.go", "!c.manager.shutsDown ||", "true ||"},
	},
}
