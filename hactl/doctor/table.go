package doctor

import (
	"pveha/cfgparse/policy"
	"pveha/cfgparse/risks"
	"pveha/crm/feasible"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

// Command is a set of the commands that run checks.
type Command uint8

// The commands.
const (
	Doctor  Command = 1 << iota // ha-manager doctor
	Lint                        // ha-manager lint
	Switch                      // pve-ha-switch check, which also shows the first finding of Lint
	Status                      // ha-manager status --check; see [Check.Commands]
	Metrics                     // ha-manager metrics, and through them the supplied alerts
)

// Need is a set of conditions of a check.
type Need uint8

// The conditions.
const (
	Quorum    Need = 1 << iota // without it the status files are old, and the check is left out
	Resources                  // without any, the findings are only notes
	Local                      // it needs to run on the machine that it examines; see [ExamineMachine]
)

// Check is a row of the table.
type Check struct {
	Name     string // never changes: scripts rely on it
	Severity Severity
	By       Command
	Needs    Need
	run      func(*checkRun)
	Finds    string        // for the documentation
	Advice   remedy.Remedy // unless a finding has its own; zero if each has, or says it in its text

	// These are for monitoring, and a new check needs none of them.
	Except Exception
	Alert  string // its own rule in alerts.yml, without the prefix
	Rated  Rating
	words  wording
}

// The names of the checks that other code relies on.
const (
	NoQuorum       = "quorum"
	RunsTwice      = "runs-twice"
	StrayGuest     = "stray-guest"
	NodeAwaited    = "node-awaited"
	TimedWait      = risks.TimedWait
	Contested      = "survivor-contested"
	NodeOffline    = risks.NodeOffline
	NodeFenced     = "node-fenced"
	FenceUnproven  = "fence-unproven"
	NoMaster       = "master"
	IdleMaster     = "master-idle"
	LostLock       = "lrm-lock"
	LinkDown       = "link-down"
	OldNode        = "old-node"
	UnknownRelease = "release-unknown"
	NewerStack     = "newer-stack"
	misleadingLine = "misleading-line"
)

// The names of the checks that the [evidence] refers to.
const (
	CheckNotProtected    = "not-protected"
	checkNotExamined     = risks.NotExamined
	checkUnfit           = "node-unfit"
	checkCannotLead      = "cannot-lead"
	checkSilentLRM       = "lrm"
	checkStarting        = "cluster-starting"
	checkWatchdogPromise = "watchdog-promise"
	checkToken           = "token-timeout"
	checkTokenElsewhere  = "token-timeout-others"
	checkFileMissing     = "file-missing"
	checkNoAnswer        = "no-answer"
)

// The names of the warnings about the loss of a node.
const (
	checkQuorumMargin = "quorum-margin"
	checkCannotStart  = "cannot-start"
	checkStartAtRisk  = "start-at-risk"
	checkStorageLost  = "storage-lost"
	checkNoMemory     = "no-memory"
	checkNotSurvived  = "not-survived"
)

const (
	files        = Doctor | Lint
	shared       = Doctor | Switch
	clusterWide  = Doctor | Status | Metrics // the commands that show what other nodes have found
	editLine     = "Correct or remove it"
	fewer        = "Remove those that need no HA, or set them to 'ignored'"
	upgradeThere = "{Upgrade pve-ha-go there, or run 'pve-ha-switch go'|Upgrade pve-ha-go-etcd there|Install or upgrade pve-ha-go there}"
	otherData    = "If a node has a newer release, upgrade {pve-ha-go}"
)

// Checks lists all checks. Their order determines the order of the output of lint.
var Checks = []Check{
	{
		Name: unattendedCheck, Severity: Critical, By: Doctor, Needs: Local, run: unattendedWatchdogs,
		Finds: "a daemon of this node has died with an open watchdog, and is not being restarted",
	},
	{
		Name: storeCheck, Severity: Critical, By: Doctor, run: storeFaults, words: storeWords,
		Finds: "on Proxmox VE, [{the cluster file system} of a member hangs](../tasks/hung-member.md), no longer receives changes, or lists every node as offline",
	},
	{
		Name: "unreadable", Severity: Critical, By: Doctor, run: unreadable, words: ownText,
		Finds:  "a file or list of {pmxcfs} cannot be read",
		Advice: remedy.New("See 'journalctl {-u pve-cluster}'"),
	},
	{
		Name: NoQuorum, Severity: Critical, By: shared, run: quorum,
		Alert: "NoQuorum", words: quorumWords,
		Finds:  "this node has no quorum",
		Advice: remedy.New("See '{pvecm status}', and ask a node that has quorum"),
	},
	{
		Name: "isolated", Severity: Critical, By: Doctor, run: isolated,
		Finds:  "this node has stopped its {guests} instead of being reset, and has not rejoined the cluster",
		Advice: remedy.New("Repair the network of the cluster; see '{pvecm status}'. The node then comes back by itself"),
	},
	{
		Name: RunsTwice, Severity: Critical, By: shared, Needs: Quorum, run: misplacedGuests(true),
		Alert: "GuestRunsTwice", words: ownPhrase,
		Finds: "two online nodes run the same {guest}",
		Advice: remedy.New("The LRM stops the copy that lacks the configuration; if it does not, kill that process yourself now. Then check the" +
			" {disks} of the {guest}"),
	},
	{
		Name: StrayGuest, Severity: Critical, By: shared, Needs: Quorum, run: misplacedGuests(false),
		Alert: "StrayGuest", words: ownPhrase,
		Finds: "a {guest} runs on a node that does not have its configuration",
		Advice: remedy.New("Do not start or migrate it. The LRM there takes the configuration once no other node can run the {guest}; if this" +
			" persists, see 'journalctl -u pve-ha-lrm' there"),
	},
	{
		Name: NodeAwaited, Severity: Critical, By: shared, Needs: Quorum | Resources, run: waitingNodes(false),
		Alert: "NodeAwaited", words: waitWords,
		Finds: "no {guest} is started, because an offline node may have newer cluster files (stale replica)",
	},
	{
		Name: TimedWait, Severity: Warning, By: shared, Needs: Quorum | Resources, run: waitingNodes(true),
		Alert: "NodeAwaited", words: waitWords,
		Finds: "starts are delayed by a possibly stale replica, but the wait has a timeout",
	},
	{
		Name: Contested, Severity: Warning, By: shared, Needs: Quorum, run: contestedSurvivors,
		Finds: "the LRM cannot be stopped, because its absent peer [may still continue alone](../design/sync-barrier.md#a-short-loss-of-quorum)",
	},
	{
		Name: "minority", Severity: Critical, By: Doctor, Needs: Quorum | Resources, run: minority, words: fixedPhrase("a minority has quorum"),
		Finds:  "a minority has quorum, which is a split-brain risk",
		Advice: remedy.New("Bring the offline nodes back, or remove them from the cluster"),
	},
	{
		Name: NoMaster, Severity: Critical, By: shared, Needs: Quorum, run: noMaster,
		Alert: "NoMaster", Rated: warningWhileDisarmed, words: masterWords,
		Finds:  "there are resources, and no master has written its status for 30 s",
		Advice: remedy.New("Unless another takes over within two minutes, see 'journalctl -u pve-ha-crm' and compare the clocks"),
	},
	{
		Name: "stuck-lock", Severity: Warning, By: Doctor, Needs: Quorum, run: stuckLock, words: ownPhrase,
		Finds: "the [lock of the HA configuration](../tasks/troubleshooting.md#the-configuration-lock-is-stuck) has been held for 15 s",
	},
	{
		Name: "drain-halted", Severity: Warning, By: Doctor, Needs: Quorum, run: haltedDrain, words: haltWords,
		Finds: "a [drain or a reboot of the cluster](../tasks/reboot.md#if-it-halts) has halted",
	},
	{
		Name: "drain-file", Severity: Warning, By: Doctor | Lint, Needs: Quorum, run: drainFile,
		Rated: alwaysUnknown, words: ownPhrase,
		Finds: "the record of a drain or a reboot cannot be parsed, so that no node may go down",
	},
	{
		Name: "drain", Severity: Note, By: Doctor, Needs: Quorum, run: activeDrain,
		Finds: "a node is drained, or the cluster is being rebooted",
	},
	{
		Name: IdleMaster, Severity: Note, By: Switch, Needs: Quorum, run: idleMaster,
		Finds: "the master's status is outdated, but there are no resources",
	},
	{
		Name: NodeFenced, Severity: Critical, By: shared, Needs: Quorum, run: fencedNodes,
		Alert: "RecoveryStuck", words: fencingWords,
		Finds:  "a node is being fenced",
		Advice: remedy.New("%s shows how far that is", remedy.FencingProgress()),
	},
	{
		Name: checkSilentLRM, Severity: Critical, By: Doctor, Needs: Quorum | Resources, run: silentLRMs,
		Alert: "LrmSilent", Rated: warningWithoutServices, words: fixedPhrase("LRM is silent"),
		Finds:  "the LRM of an online node has not written its status for 30 s",
		Advice: remedy.New("See 'systemctl status pve-ha-lrm' there, and compare the clocks"),
	},
	{
		Name: checkUnfit, Severity: Warning, By: Doctor, Needs: Quorum | Resources, run: unfitNodes, words: fixedPhrase("cannot run services"),
		Finds:  "a node says that it cannot open a watchdog, or that its LRM does not complete its rounds",
		Advice: remedy.New("See 'journalctl -u watchdog-mux -u pve-ha-lrm' there. The node gets {guests} again when that is repaired"),
	},
	{
		Name: checkCannotLead, Severity: Warning, By: Doctor, Needs: Quorum | Resources, run: nodesThatCannotLead, words: fixedPhrase("cannot become master"),
		Finds:  "a node says that its CRM has not worked for 30 s",
		Advice: remedy.New("See 'systemctl status pve-ha-crm' there. If it has crashed, restart it when the cause is repaired"),
	},
	{
		Name: NodeOffline, Severity: Warning, By: shared, run: offlineNodes,
		Alert: "NodeOffline", Rated: criticalWithServices, words: offlineWords,
		Finds: "a node is offline",
	},
	{
		Name: LostLock, Severity: Critical, By: shared, Needs: Quorum, run: lostLocks, words: fixedPhrase("LRM has lost its lock"),
		Finds:  "an LRM has lost its lock",
		Advice: remedy.New("See 'journalctl -u pve-ha-lrm {-u pve-cluster}' there"),
	},
	{
		Name: "lrm-leaving", Severity: Note, By: Doctor, Needs: Quorum, run: leavingLRMs,
		Finds:  "an LRM restarts, or its node shuts down",
		Advice: remedy.New("Wait until that is over"),
	},
	{
		Name: "maintenance", Severity: Note, By: Doctor, Needs: Quorum, run: maintenance,
		Finds: "a node is in maintenance",
	},
	{
		Name: risks.Disarmed, Severity: Warning, By: Doctor, run: disarmed,
		Alert: "Disarmed", Rated: unknownIfNewer, words: disarmWords,
		Finds:  "HA is disarmed",
		Advice: remedy.New("When the work is done, {run} %s", remedy.ArmHA()),
	},
	{
		Name: checkStarting, Severity: Warning, By: Doctor, Needs: Quorum, run: startingCluster,
		Except: plannedStep, Alert: "Disarmed", words: ownText,
		Finds: "the cluster is starting after a shutdown",
	},
	{
		Name: risks.Clocks, Severity: Warning, By: Doctor, run: clocks,
		Alert: "ClocksDiffer", Rated: onlyInUse, words: clockWords,
		Finds:  "a status is dated more than 2 s ahead, or the clock of a node is more than five minutes behind",
		Advice: remedy.New("Compare 'chronyc tracking' on the nodes"),
	},
	{
		Name: "waiting-for-proof", Severity: Critical, By: Doctor, Needs: Quorum, run: awaitingConfirmation,
		Alert: "WaitingForProof", words: fixedPhrase("waiting for proof"),
		Finds: "{guests} of a lost node wait for a fencing confirmation from a fence device or the administrator",
	},
	{
		Name: "guest-down", Severity: Critical, By: Doctor, Needs: Quorum, run: waitingGuests(true),
		Alert: "GuestWaits", words: fixedPhrase("down and waiting"),
		Finds: "a started {guest} is [down, and has waited](../tasks/troubleshooting.md#a-guest-is-down-and-waits) for five minutes",
	},
	{
		Name: "guest-waits", Severity: Warning, By: Doctor, Needs: Quorum, run: waitingGuests(false), Except: shortWait,
		Finds: "a started {guest} is down, and has waited for less than five minutes",
	},
	{
		Name: "delayed", Severity: Note, By: Doctor, Needs: Quorum, run: delayedServices,
		Finds: "a start, a move or a recovery waits for another reason, such as the fencing of a node",
	},
	{
		Name: "frozen", Severity: Warning, By: Doctor, Needs: Quorum, run: frozenServices,
		Except: plannedStep, Alert: "ServiceStuck", words: fixedPhrase("freeze"),
		Finds: "a service is frozen although HA is armed",
	},
	{
		Name: risks.HealthFails, Severity: Warning, By: Doctor, Needs: Quorum, run: unhealthyServices, words: fixedPhrase("health check fails"),
		Finds:  "a unit or a {guest} fails the check of its health policy",
		Advice: remedy.New("%s shows the policy, and 'journalctl -u pve-ha-lrm' on that node what the LRM does", remedy.ExplainService("")),
	},
	{
		Name: string(feasible.Halted), Severity: Critical, By: Doctor, Needs: Quorum, run: faultsOf(feasible.Halted),
		Alert: "GuestHalted", words: faultWords,
		Finds:  "QEMU has stopped a started {VM} [because of an error](#paused-vms), such as `io-error`",
		Advice: remedy.New("After 'io-error', repair the storage or free some space, and run 'qm resume'. Otherwise see the journal of that node, and stop and start the {VM}"),
	},
	{
		Name: string(feasible.Paused), Severity: Warning, By: Doctor, Needs: Quorum, run: faultsOf(feasible.Paused),
		Alert: "GuestPaused", words: faultWords,
		Finds:  "a started {VM} is paused or asleep, and no task has locked it",
		Advice: remedy.New("Run 'qm resume' there, or stop and start the {VM}"),
	},
	{
		Name: string(feasible.NoLink), Severity: Critical, By: Doctor, Needs: Quorum, run: faultsOf(feasible.NoLink),
		Alert: "NodeCannotServe", words: faultWords,
		Finds: "all [network links](../design/partial-failures.md) of a started {guest} are down on its node",
	},
	{
		Name: string(feasible.SomeLinksDown), Severity: Warning, By: Doctor, Needs: Quorum, run: faultsOf(feasible.SomeLinksDown),
		Alert: "NodeDegraded", words: faultWords,
		Finds:  "one of several network links of a started {guest} is down",
		Advice: remedy.New("Check the cable and the switch port"),
	},
	{
		Name: string(feasible.StandbyNoLink), Severity: Warning, By: Doctor, Needs: Quorum, run: faultsOf(feasible.StandbyNoLink),
		Alert: "NodeDegraded", words: faultWords,
		Finds:  "a network link that a started {guest} needs is down on a node to which it could be recovered",
		Advice: remedy.New("Repair the link before a failover needs it; see 'ip link' there"),
	},
	{
		Name: string(feasible.StorageFailed), Severity: Critical, By: Doctor, Needs: Quorum, run: faultsOf(feasible.StorageFailed),
		Alert: "NodeCannotServe", words: faultWords,
		Finds: "the LRM finds that a storage of a started {guest} has failed",
	},
	{
		Name: string(feasible.StandbyNoStorage), Severity: Warning, By: Doctor, Needs: Quorum, run: faultsOf(feasible.StandbyNoStorage),
		Alert: "NodeDegraded", words: faultWords,
		Finds:  "a shared storage of a started {guest} has failed or is inactive on a node to which it could be recovered",
		Advice: remedy.New("Restore the connection to the storage before a failover needs it; see 'pvesm status' there"),
	},
	{
		Name: string(feasible.StorageInactive), Severity: Warning, By: Doctor, Needs: Quorum, run: faultsOf(feasible.StorageInactive),
		Alert: "NodeDegraded", words: faultWords,
		Finds:  "pvestatd has stopped reporting a storage of a started {guest}",
		Advice: remedy.New("See 'pvesm status' there"),
	},
	{
		Name: string(feasible.StorageFull), Severity: Warning, By: Doctor, Needs: Quorum, run: faultsOf(feasible.StorageFull),
		Alert: "NodeDegraded", words: faultWords,
		Finds:  "a storage of a started {guest} has less than 1 % and less than 10 GiB free",
		Advice: remedy.New("Free some space, or enlarge the storage"),
	},
	{
		Name: "stranded", Severity: Critical, By: Doctor, Needs: Quorum, run: strandedServices,
		Alert: "RecoveryStuck", words: fixedPhrase("recovery"),
		Finds: "{guests} of a fenced node have no recovery node",
	},
	{
		Name: risks.Unprotected, Severity: Warning, By: Doctor, Needs: Quorum, run: unprotectedServices,
		Alert: "Unguarded", Rated: whileShownAs(ha.Started), words: fixedPhrase("not covered by the watchdog"),
		Finds:  "started or frozen {guests} are not known to run under an active watchdog",
		Advice: remedy.New("This is normal for a few seconds after a change; if it persists, see 'journalctl -u pve-ha-lrm' there"),
	},

	{
		Name: "corosync-file", Severity: Warning, By: Doctor, run: damagedCorosync, Except: setUp,
		Finds:  "{corosync.conf} does not list a member",
		Advice: remedy.New("Compare it with 'corosync-cmapctl nodelist' before {corosync} restarts"),
	},
	{
		Name: checkQuorumMargin, Severity: Warning, By: Doctor, Needs: Quorum | Resources, run: quorumMargin,
		Except: prediction, Alert: "WouldNotSurvive",
		Finds:  "the loss of one node would end the quorum",
		Advice: remedy.New("Bring back what is offline, or add a node or a {QDevice}"),
	},
	{
		Name: risks.MemberDown, Severity: Warning, By: Doctor, Needs: Quorum, run: failedMembers,
		Alert: "MemberDown", words: ownPhrase,
		Finds:  "[on etcd](../tasks/etcd-repair.md#a-member-is-down), the member of an online machine is down, or a witness is offline",
		Advice: remedy.New("See 'systemctl status pve-ha-member' there, and shut down no other machine until it is back"),
	},
	{
		Name: risks.MemberDisk, Severity: Warning, By: Doctor, Needs: Quorum, run: memberDisks,
		Alert: "MemberDiskLow", words: ownPhrase,
		Finds:  "on etcd, the disk of a member is full or nearly full",
		Advice: remedy.New("See 'df /var/lib/pve-ha-etcd' and 'df -i' there, and free some space"),
	},
	{
		Name: "qdevice-silent", Severity: Warning, By: Doctor, Needs: Quorum | Resources, run: qdeviceSilent,
		Finds:  "the QDevice does not vote",
		Advice: remedy.New("See 'systemctl status corosync-qdevice' here, and corosync-qnetd on its server"),
	},
	{
		Name: "qdevice-odd", Severity: Warning, By: Doctor, Needs: Resources, run: qdeviceOdd, Except: setUp,
		Finds:  "a cluster with an odd number of votes has a QDevice",
		Advice: remedy.New("Run 'pvecm qdevice remove'"),
	},
	{
		Name: StartAlone, Severity: Note, By: shared, run: startAlone,
		Finds: "a node that boots alone can have quorum: whether it waits, and what `start-alone` changes. It recommends that option unless an HA {guest} is replicated. With a QDevice it is always shown until [you have chosen](../tasks/switch.md#two-nodes-with-a-qdevice)",
	},
	{
		Name: "start-alone-unsafe", Severity: Warning, By: Doctor, Needs: Resources, run: unsafeStartAlone, Except: setUp,
		Finds:  "`start-alone` is set with `two_node` or a low `expected_votes`",
		Advice: remedy.New("Remove 'start-alone', or use a QDevice"),
	},
	{
		Name: "even-votes", Severity: Note, By: Doctor, run: evenVotes,
		Finds:  "the votes can split into equal halves",
		Advice: remedy.New("A {QDevice} breaks such a tie"),
	},
	{
		Name: "one-link", Severity: Warning, By: Doctor, Needs: Resources, run: oneLink, Except: setUp,
		Finds:  "{corosync} has one link",
		Advice: remedy.New("Add a ring1_addr on another switch for each node"),
	},
	{
		Name: "isolation-reset", Severity: Note, By: Doctor, run: resetsOnIsolation,
		Finds:  "the failure of the only link would reset every node",
		Advice: remedy.New("To stop only the HA resources, {run} %s", remedy.SetFenceOption("on-isolation", "stop")),
	},
	{
		Name: "isolation-ignored", Severity: Warning, By: Doctor, Needs: Quorum | Resources, run: isolationIgnored, Except: setUp,
		Finds:  "an LRM does not support `on-isolation: stop`",
		Advice: remedy.New(upgradeThere),
	},
	{
		Name: "isolation-no-time", Severity: Warning, By: Doctor, Needs: Quorum | Resources, run: isolationWithoutTime, Except: setUp,
		Finds:  "the watchdog's timeouts leave no time for `on-isolation: stop`",
		Advice: remedy.New("Use the default timeouts of the watchdog, and shorten those of {corosync}"),
	},
	{
		Name: "isolation-limit", Severity: Note, By: Doctor, run: isolationLimits,
		Finds:  "`on-isolation: stop` is limited by {guests} on shared storage, fence devices or a master of the Perl stack",
		Advice: remedy.New("Give the storage and {corosync} different switches"),
	},
	{
		Name: LinkDown, Severity: Warning, By: shared, Needs: Local, run: linksDown,
		Finds:  "a link to an online node is down",
		Advice: remedy.New("Repair it before the next one fails; see 'corosync-cfgtool -s'"),
	},

	{
		Name: checkCannotStart, Severity: Warning, By: Doctor, run: lossWith(whatif.CannotStart),
		Except: prediction, Alert: "WouldNotSurvive",
		Finds:  "a {guest} could not start where it would be recovered",
		Advice: remedy.New("Correct a mistake in its configuration, give the other nodes what it needs, or bind it to those that have it with a strict rule"),
	},
	{
		Name: "start-detour", Severity: Warning, By: Doctor, run: lossWith(whatif.Detour), Except: prediction,
		Finds:  "a {guest} could not start on its first recovery node, but would on the next",
		Advice: remedy.New("Bind it to the nodes that have what it needs with a strict rule"),
	},
	{
		Name: checkStartAtRisk, Severity: Warning, By: Doctor, run: lossWith(whatif.AtRisk),
		Except: prediction, Alert: "WouldNotSurvive",
		Finds:  "the configuration suggests that a {guest} would not start on its recovery node, or its replication cannot run",
		Advice: remedy.New("Correct what is named; %s has the details", remedy.SimulateEach()),
	},
	{
		Name: checkStorageLost, Severity: Warning, By: Doctor, run: lossWith(whatif.NoStorage),
		Except: prediction, Alert: "WouldNotSurvive",
		Finds:  "a shared storage would fail with a node that serves it",
		Advice: remedy.New("Serve the storage from outside the cluster, or move the disks to another; give Ceph three monitors"),
	},
	{
		Name: "cannot-move", Severity: Warning, By: Doctor, run: notEmptied, Except: costly,
		Finds:  "a {guest} could not leave its node for maintenance",
		Advice: remedy.New("Remove what is named, such as the CD image or the snapshot; %s has the details", remedy.SimulateMaintenance()),
	},
	{
		Name: string(feasible.Replication), Severity: Warning, By: Doctor, Needs: Quorum, run: faultsOf(feasible.Replication),
		Alert: "ReplicationFails", words: faultWords,
		Finds: "a replication job fails, cannot run, has never run, or is overdue",
	},
	{
		Name: checkFileMissing, Severity: Warning, By: Doctor, run: missingFiles, Except: prediction,
		Finds:  "an ISO image or a snippet of a {guest} is missing on shared storage",
		Advice: remedy.New("Restore the file, or take it out of the {guest}'s configuration"),
	},
	{
		Name: checkNoMemory, Severity: Warning, By: Doctor, run: lossWith(whatif.Memory),
		Except: prediction, Alert: "WouldNotSurvive",
		Finds:  "the recovered {guests} would not fit",
		Advice: remedy.New("Add memory or a node, or give the {guests} less; %s has the details", remedy.SimulateEach()),
	},
	{
		Name: checkNotSurvived, Severity: Warning, By: Doctor, run: notSurvived,
		Except: prediction, Alert: "WouldNotSurvive",
		Finds:  "a {guest} would not be recovered for another reason, such as a strict rule",
		Advice: remedy.New("If a rule forbids the other nodes, allow one more in it; %s shows the rules of a {guest}", remedy.ExplainService("")),
	},
	{
		Name: CheckNotProtected, Severity: Warning, By: Doctor, Needs: Quorum, run: impairedProtection,
		Alert: "NotProtected", words: ownPhrase,
		Finds:  "[the answer](#the-answer) is `partial` or `unprotected`, and that is not accepted. It is left out beside a critical finding, and in `doctor` also beside its cause",
		Advice: remedy.New("%s has the details", remedy.SimulateEach()),
	},
	{
		Name: "spread-shared", Severity: Note, By: Doctor, Needs: Quorum, run: sharedNodes,
		Finds: "members of a [spread policy](policies.md#spread) run on the same node",
	},
	{
		Name: "bound", Severity: Note, By: Doctor, run: boundGuests,
		Finds:  "a strict rule binds a {guest} to the only node on which it can start",
		Advice: remedy.New("It can start only on that node. To have it recovered, give another node what it needs, and allow that in the rule"),
	},
	{
		Name: checkUnsure, Severity: Note, By: Doctor, run: unknownStarts,
		Finds: "the files do not show whether a {guest} could start or fit on its recovery node",
	},
	{
		Name: "replica", Severity: Note, By: Doctor, run: lossWith(whatif.Replica),
		Finds:  "a {guest} would start from a replica",
		Advice: remedy.New("To lose nothing, move its disks to shared storage"),
	},

	{
		Name: "resources-file", Severity: Warning, By: files, run: syntax(store.ResourcesFile), Except: setUp,
		Finds:  "a line of resources.cfg is not understood",
		Advice: remedy.New(editLine),
	},
	{
		Name: risks.NoGuest, Severity: Warning, By: files, run: missingGuests,
		Alert: "ServiceStuck", words: fixedPhrase("not found"),
		Finds:  "a resource has no {guest} of its type",
		Advice: remedy.New("Restore the {guest}, or {run} %s for the resource", remedy.Remove()),
	},
	{
		Name: "groups-file", Severity: Warning, By: files, run: syntax(store.GroupsFile), Except: setUp,
		Finds:  "a line of groups.cfg is not understood",
		Advice: remedy.New(editLine),
	},
	{
		Name: "group-names", Severity: Warning, By: files, run: groupNames, Except: setUp,
		Finds:  "a group or its node does not exist",
		Advice: remedy.New("Correct or remove the name"),
	},
	{
		Name: risks.RulesFile, Severity: Warning, By: files, run: rulesSyntax,
		Alert: "RulesIgnored", words: ruleWords,
		Finds:  "a line of rules.cfg is not understood",
		Advice: remedy.New(editLine),
	},
	{
		Name: "rule-names", Severity: Warning, By: files, run: ruleNames, Except: setUp,
		Finds:  "a resource or node of a rule does not exist",
		Advice: remedy.New("Correct the rule with %s", remedy.Rules("set")),
	},
	{
		Name: risks.RuleNotUnderstood, Severity: Warning, By: files, run: ruleNotUnderstood,
		Alert: "RulesIgnored", words: ruleWords,
		Finds:  "a rule is not applied because of a line that is not understood",
		Advice: remedy.New("Correct that line"),
	},
	{
		Name: "rule-conflict", Severity: Warning, By: files, run: ruleConflicts, Except: setUp,
		Finds:  "a rule is not applied because it cannot be met",
		Advice: remedy.New("Change or disable one of the rules"),
	},
	{
		Name: "policies-file", Severity: Warning, By: files, run: syntax(store.PoliciesFile), Except: setUp,
		Finds:  "a line of go-policies.cfg is not understood",
		Advice: remedy.New(editLine),
	},
	{
		Name: "policy-not-applied", Severity: Warning, By: files, run: policyNotes(policy.Unusable, policy.Unregistered, policy.Circle), Except: costly,
		Finds: "a policy is not applied because of an invalid line, a tag that is not registered, or a dependency cycle",
	},
	{
		Name: "policy-names", Severity: Warning, By: files, run: policyNotes(policy.Missing, policy.Replaced), Except: costly,
		Finds:  "a service of a policy does not exist, or is another {guest} now",
		Advice: remedy.New("Set the list again with %s", remedy.Policy("set")),
	},
	{
		Name: "policy-unmarked", Severity: Note, By: files, run: policyNotes(policy.Unmarked),
		Finds:  "a policy names a service by its ID alone, so that a later {guest} with that ID would get it",
		Advice: remedy.New("Set the list again with %s", remedy.Policy("set")),
	},
	{
		Name: "policy-startup", Severity: Warning, By: files, run: policyNotes(policy.BadStartup), Except: costly,
		Finds:  "a {guest} with an order policy has an invalid `startup`",
		Advice: remedy.New("Set its start order again"),
	},
	{
		Name: "policy-spelling", Severity: Warning, By: files, run: policyNotes(policy.Misspelled), Except: costly,
		Finds:  "a tag differs from that of a policy only in case, or a `command` is in quotes",
		Advice: remedy.New("Correct it"),
	},
	{
		Name: "policy-idle", Severity: Note, By: Doctor, run: policyNotes(policy.Idle, policy.Futile, policy.Markless),
		Finds: "a policy has only a partial effect, for example for a {VM} without an agent",
	},
	{
		Name: "policy-rests", Severity: Warning, By: Doctor, Needs: Quorum, run: inactivePolicies, Except: costly,
		Finds:  "an LRM or the master does not support policies, or a node is too old for a setting of one",
		Advice: remedy.New(upgradeThere),
	},
	{
		Name: risks.MoveAfterLimited, Severity: Warning, By: Doctor, run: moveAfterLimits(feasible.No), Except: costly,
		Finds:  "`move-after` [cannot move](policies.md#where-move-after-cannot-work) a {guest} after the loss of a link or a storage",
		Advice: remedy.New("Change where its volumes are, or accept this if the policy is meant for its other faults"),
	},
	{
		Name: checkMoveUnsure, Severity: Note, By: Doctor, run: moveAfterLimits(feasible.Unknown),
		Finds: "the files do not show whether `move-after` can move a {guest}",
	},
	{
		Name: "guest-files", Severity: Warning, By: files, run: oddLines(false), Except: costly,
		Finds:  "Proxmox VE does not read a line of storage.cfg, replication.cfg, a mapping or an HA {guest} as it was meant",
		Advice: remedy.New(editLine),
	},
	{
		Name: checkForeign, Severity: Note, By: files, run: oddLines(true),
		Finds:  "one of those files has an unknown keyword, which makes a prediction uncertain",
		Advice: remedy.New("Correct a typing error, or mark a storage that all nodes reach with 'shared 1'; otherwise upgrade {pve-ha-go}"),
	},
	{
		Name: "line-ends", Severity: Note, By: files, run: harmlessLineEnds,
		Finds: "a file without sections has Windows line ends, which do no harm there",
	},
	{
		Name: "two-quorums", Severity: Critical, By: files, run: twoQuorums, Except: setUp,
		Finds: "there are resources, and `two_node` or a low `expected_votes` allows a split-brain",
	},
	{
		Name: "fence-delay", Severity: Warning, By: files, run: fenceDelay, Except: setUp,
		Finds:  "`delay` is shorter than a restart of {corosync}",
		Advice: remedy.New("Raise or remove 'delay'"),
	},
	{
		Name: "watchdog-timeouts", Severity: Warning, By: files, Needs: Local, run: refusedTimeouts, Except: setUp,
		Finds:  "the timeouts of the watchdog are refused",
		Advice: remedy.New("Correct them before the next boot"),
	},
	{
		Name: checkToken, Severity: Warning, By: files, run: tokenTimeout, Except: setUp,
		Finds: "{corosync} is too slow for this node's watchdog",
	},
	{
		Name: checkTokenElsewhere, Severity: Warning, By: Doctor, Needs: Resources, run: tokenTimeoutElsewhere, Except: setUp,
		Finds:  "{corosync} is too slow for the watchdog of another node{, or one with the Perl stack|}",
		Advice: remedy.New("{Lower 'token' or 'token_coefficient' in corosync.conf|Raise WATCHDOG_CLIENT_TIMEOUT there}"),
	},
	{
		Name: "fence-file", Severity: Warning, By: files, run: fenceLines, Except: setUp,
		Finds:  "a line of fence.cfg is not understood",
		Advice: remedy.New(editLine),
	},
	{
		Name: "fence-coverage", Severity: Warning, By: files, run: fenceCoverage, Except: setUp,
		Finds:  "the devices do not fit the fencing mode, the votes or the nodes",
		Advice: remedy.New("%s shows how each node would be fenced", remedy.FenceStatus()),
	},
	{
		Name: "fence-unusable", Severity: Warning, By: files, run: unusableDevices, Except: setUp,
		Finds:  "a fence device cannot be used",
		Advice: remedy.New("Correct it with %s, then {run} %s", remedy.FenceDevice("set"), remedy.FenceTest("")),
	},
	{
		Name: "fence-device", Severity: Warning, By: files, run: oddDevices, Except: setUp,
		Finds:  "a usable device has a suspicious argument or node",
		Advice: remedy.New("Correct it, then {run} %s", remedy.FenceTest("")),
	},
	{
		Name: "fence-suspended", Severity: Warning, By: Doctor, run: suspendedDevices,
		Finds: "a device is not used, because it may be wired to the wrong node",
	},
	{
		Name: "fence-failing", Severity: Warning, By: Doctor, run: failingDevices,
		Finds: "a device has failed its hourly check or a test, from any node",
	},
	{
		Name: "fence-unchecked", Severity: Note, By: Doctor, run: uncheckedDevices,
		Finds: "a device in use has no recent result of a check",
	},
	{
		Name: FenceUnproven, Severity: Warning, By: Doctor, run: unprovenDevices, Except: setUp,
		Finds: "the mode uses devices, but the wiring of one is neither proven nor trusted with its present settings",
	},
	{
		Name: "fence-failed", Severity: Note, By: Doctor, run: failedDevices,
		Finds: "a device failed when it was last used, and has not been checked since",
	},
	{
		Name: "fence-options-file", Severity: Warning, By: files, run: syntax(store.FenceOptionsFile), Except: setUp,
		Finds:  "a line of fence-options.cfg is not understood",
		Advice: remedy.New(editLine),
	},
	{
		Name: "datacenter-file", Severity: Warning, By: files, run: syntax(store.DatacenterFile), Except: setUp,
		Finds:  "a line of datacenter.cfg is not understood",
		Advice: remedy.New(editLine),
	},
	{
		Name: "risks-file", Severity: Warning, By: files, run: acceptedRisks, Except: setUp,
		Finds:  "a line of go-risks.cfg is not understood, or its {guest} or node is gone",
		Advice: remedy.New(editLine),
	},
	{
		Name: "old-node-setting", Severity: Warning, By: files, run: oldNodeSettings, Except: setUp,
		Finds:  "a node is too old for a setting",
		Advice: remedy.New("Upgrade the node, or remove the setting"),
	},
	{
		Name: misleadingLine, Severity: Warning, By: files, run: misleading, Except: setUp,
		Finds: "a line [does not do what it appears to](#misleading-lines)",
	},
	{
		Name: "no-effect", Severity: Warning, By: Doctor, run: noEffect, Except: setUp,
		Finds: "balancing or options of devices are set, and cannot work",
	},

	{
		Name: "manager-damaged", Severity: Critical, By: files, run: damagedManager,
		Rated: unknownIfUnparsed, words: statusFileWords,
		Finds:  "manager_status cannot be parsed",
		Advice: remedy.New("See 'journalctl -u pve-ha-crm', and keep a copy of the file"),
	},
	{
		Name: NewerStack, Severity: Critical, By: files | Switch, run: newerStack,
		Rated: alwaysUnknown, words: unknownStateWords,
		Finds:  "a state in manager_status is not known",
		Advice: remedy.New(otherData),
	},
	{
		Name: "manager-values", Severity: Warning, By: files, run: managerValues,
		Rated: unknownIfUnparsed, words: statusFileWords,
		Finds:  "another value in manager_status is not understood",
		Advice: remedy.New(otherData),
	},
	{
		Name: "service-error", Severity: Critical, By: files, run: failedServices,
		Alert: "ServiceInError", Rated: whileShownAs(ha.Error), words: fixedPhrase("error"),
		Finds:  "a service is in the state `error`",
		Advice: remedy.New("Set its state to 'disabled' with %s, repair the cause, and set it to 'started'", remedy.Set()),
	},
	{
		Name: "commands-file", Severity: Warning, By: files, run: queuedCommands,
		Finds:  "a queued command is not understood",
		Advice: remedy.New("The master drops it: give the command again"),
	},
	{
		Name: "lrm-file", Severity: Warning, By: files, run: lrmFiles,
		Rated: unknownIfUnparsed, words: statusFileWords,
		Finds:  "an lrm_status is damaged or not understood",
		Advice: remedy.New("A running LRM rewrites it: see 'systemctl status pve-ha-lrm' there"),
	},

	{
		Name: "watchdog-file", Severity: Warning, By: files, Needs: Local, run: watchdogLines, Except: setUp,
		Finds:  "a line of /etc/default/pve-ha-manager is not read",
		Advice: remedy.New("Correct it before the next boot"),
	},
	{
		Name: checkWatchdogPromise, Severity: Warning, By: files, Needs: Local, run: unreliableWatchdog, Except: setUp,
		Finds:  "this node's watchdog cannot be relied on",
		Advice: remedy.New("See {'ha-manager watchdog status'}"),
	},
	{
		Name: "watchdog-drill", Severity: Critical, By: Doctor, Needs: Local, run: failedDrill,
		Finds:  "the watchdog did not reset the node in `ha-manager watchdog drill`",
		Advice: remedy.New("Choose another WATCHDOG_MODULE, and reboot before {guests} run here. If you repair this one instead, repeat the drill with --repaired"),
	},
	{
		Name: checkNoReset, Severity: Critical, By: Doctor, Needs: Resources | Local, run: harmlessSoftdog,
		Finds:  "softdog has the parameter `soft_noboot`, with which it does not reset the node",
		Advice: remedy.New("Remove that parameter, and reboot the node"),
	},
	{
		Name: risks.UnplannedBoot, Severity: Warning, By: Doctor, Needs: Resources, run: unplannedBoots, Except: pastEvent,
		Finds:  "a node has booted in the last 24 hours after it went down without a shutdown",
		Advice: remedy.New("Find the cause with %s, and then acknowledge the boot with %s. That hides no later boot", remedy.History(""), remedy.Accept(risks.UnplannedBoot)),
	},
	{
		Name: risks.NearMiss, Severity: Warning, By: Doctor, Needs: Resources | Local, run: nearMisses,
		Except: pastEvent, Alert: "NearMiss",
		Finds:  "in the last 24 hours, a daemon of this node went half of its client timeout without a lock refresh or a watchdog update",
		Advice: remedy.New("Look in the journal of that time for a slow disk, a network outage, an overload or crashes of the daemon. This warning ends after a day"),
	},
	{
		Name: "earlier-incident", Severity: Note, By: Doctor, run: earlierIncidents,
		Finds:  "an unplanned boot or a near miss was more than a day and less than a week ago",
		Advice: remedy.New("%s has the details. This note ends after a week", remedy.History("")),
	},
	{
		Name: "watchdog-module", Severity: Warning, By: Doctor, Needs: Resources | Local, run: watchdogModule, Except: setUp,
		Finds:  "softdog runs although another module is set",
		Advice: remedy.New("Reboot the node. If softdog is in use again, something else loads it first"),
	},
	{
		Name: "watchdog-profile-file", Severity: Warning, By: files, run: damagedProfile, Except: setUp,
		Finds:  "the file with the cluster's watchdog profile is not understood",
		Advice: remedy.New("%s replaces it", remedy.WatchdogProfile("fast|default")),
	},
	{
		Name: "watchdog-profile", Severity: Warning, By: Doctor, Needs: Quorum, run: laggingNodes, Except: setUp,
		Finds:  "a node does not use [the cluster's watchdog profile](../tasks/watchdog.md#shorten-the-timeouts) yet, or cannot follow it",
		Advice: remedy.New("Remove the cause, and reboot the node"),
	},
	{
		Name: "watchdog-too-long", Severity: Warning, By: Doctor, Needs: Quorum, run: longTimeouts, Except: setUp,
		Finds:  "daemons keep the timeouts that an earlier {corosync.conf} needed",
		Advice: remedy.New("Run 'systemctl restart pve-ha-lrm pve-ha-crm' there"),
	},
	{
		Name: "fast-profile", Severity: Note, By: Doctor, Needs: Quorum | Resources, run: fastProfileAllowed,
		Finds:  "no watchdog profile has been chosen, and the forecasts of all nodes allow the fast one",
		Advice: remedy.New("%s shows the times. Choosing either profile ends this note", remedy.WatchdogProfile("fast --dry-run")),
	},
	{
		Name: "watchdog-pending", Severity: Note, By: Doctor, run: pendingTimeouts,
		Finds:  "changed timeouts take effect only after a reboot",
		Advice: remedy.New("They apply from the next boot on"),
	},
	{
		Name: "softdog", Severity: Note, By: Doctor, run: softdog,
		Finds:  "this node has softdog",
		Advice: remedy.New("If the mainboard has a watchdog, set WATCHDOG_MODULE in /etc/default/pve-ha-manager"),
	},
	{
		Name: "no-promise", Severity: Note, By: Doctor, Needs: Quorum, run: noSelfFenceTimeout,
		Finds:  "an active pve-ha-go LRM publishes no self-fencing timeout",
		Advice: remedy.New("See {'ha-manager watchdog status'} there"),
	},

	{
		Name: "daemon-down", Severity: Critical, By: Doctor, Needs: Resources | Local, run: daemonsDown,
		Finds: "a daemon of this node does not run",
	},
	{
		Name: "daemon-rounds", Severity: Critical, By: Doctor, Needs: Resources | Local, run: failingRounds,
		Finds: "the rounds of a daemon of this node have kept failing within the last ten minutes",
	},
	{
		Name: "daemon-crashed", Severity: Warning, By: Doctor, Needs: Local, run: crashedDaemons, Except: pastEvent,
		Finds: "a daemon of this node has crashed or was killed within the last day",
	},
	{
		Name: "daemon-crash-loop", Severity: Warning, By: Doctor, Needs: Local, run: crashLoops,
		Finds: "a daemon of this node has crashed or was killed three times within the last ten minutes",
	},
	{
		Name: "daemon-part", Severity: Warning, By: Doctor, Needs: Local, run: failedParts,
		Finds: "an optional part of a daemon of this node has failed, hangs or is switched off",
	},
	{
		Name: "daemon-disabled", Severity: Warning, By: Doctor, Needs: Resources | Local, run: daemonsDisabled, Except: setUp,
		Finds: "a daemon of this node would not start at boot",
	},
	{
		Name: "address-conflict", Severity: Warning, By: Doctor, run: addressConflicts, Except: costly,
		Finds: "[on etcd](../etcd.md#address-conflicts), a machine outside the cluster answers for a floating address",
	},
	{
		Name: checkUnitRefused, Severity: Warning, By: Doctor, run: refusedUnits, Except: costly,
		Finds: "[on etcd](../etcd.md#units), a unit is enabled at boot on this node, or cannot be started here",
	},
	{
		Name: checkUnitOutdated, Severity: Warning, By: Doctor, run: outdatedUnits, Except: costly,
		Finds:  "[on etcd](../etcd.md#upgrading-a-managed-service), a unit on this node runs a program that was replaced or deleted",
		Advice: remedy.New("Restart the unit, for example with 'ha-manager relocate' to a node that is upgraded"),
	},
	{
		Name: "old-daemon", Severity: Warning, By: Doctor, Needs: Local, run: oldDaemons, Except: setUp,
		Finds:  "the running CRM or LRM is not the installed one",
		Advice: remedy.New("{Run 'pve-ha-switch go', which restarts it|Restart it with systemctl|Restart it with systemctl}; {guests} keep running"),
	},
	{
		Name: "old-multiplexer", Severity: Note, By: Doctor, run: oldMultiplexer,
		Finds:  "the running watchdog-mux is not the installed one",
		Advice: remedy.New("The next boot changes that. Never restart it: the node would be reset"),
	},
	{
		Name: "other-stack", Severity: Note, By: Doctor, run: otherStacks,
		Finds:  "nodes run {the Perl stack, or an older release of pve-ha-go|an older release}",
		Advice: remedy.New("{'pve-ha-switch go' switches a node|Upgrade pve-ha-go-etcd there|'pve-ha-observer report' shows whether this node could switch}"),
	},
	{
		Name: checkNotExamined, Severity: Note, By: Doctor, Needs: Quorum, run: perlNodesUnexamined,
		Finds: "a node runs the Perl stack, which publishes nothing about its machine",
		Advice: remedy.New("{Run 'pve-ha-switch go' there|Upgrade pve-ha-go-etcd there|Switch it to pve-ha-go}. If you check that node by other means, {run} %s",
			remedy.Accept(checkNotExamined)),
	},
	{
		Name: "newer-package", Severity: Warning, By: Doctor, run: newerPackage, Except: setUp,
		Finds:  "pve-ha-manager is newer than the release that pve-ha-go is compatible with",
		Advice: remedy.New("Upgrade {pve-ha-go; 'pve-ha-switch status' has the details|pve-ha-go-etcd|pve-ha-go-observer}"),
	},
	{
		Name: "web-not-loaded", Severity: Warning, By: Doctor, run: webNotLoaded, Except: setUp,
		Finds: "pve-ha-go-web is installed on this node, but [does not load](#the-web-package)",
	},
	{
		Name: OldNode, Severity: Critical, By: shared, Needs: Resources, run: oldNode,
		Finds:  "a node is older than Proxmox VE 8",
		Advice: remedy.New("Upgrade it"),
	},
	{
		Name: UnknownRelease, Severity: Note, By: Switch, run: unknownRelease,
		Finds: "a node has not published its release",
	},

	{
		Name: "status-full", Severity: Critical, By: Doctor, run: fullStatus,
		Finds:  "manager_status cannot hold all resources",
		Advice: remedy.New(fewer),
	},
	{
		Name: "status-crowded", Severity: Warning, By: Doctor, run: crowdedStatus, Except: setUp,
		Finds:  "the resources take 80 % of the capacity of manager_status",
		Advice: remedy.New(fewer),
	},
	{
		Name: "file-size", Severity: Warning, By: Doctor, run: largeFiles, Except: setUp,
		Finds:  "a file has 80 % of the size that {pmxcfs} allows",
		Advice: remedy.New("Remove resources, rules or comments that you do not need"),
	},
	{
		Name: "run-full", Severity: Warning, By: Doctor, Needs: Local, run: fullRun,
		Finds:  "/run has less than a tenth and less than 64 MiB free",
		Advice: remedy.New("See 'du -xh /run | sort -h', and free some space"),
	},
	{
		Name: risks.DiskFull, Severity: Warning, By: Doctor, Needs: Local, run: fullDatabaseDisk, words: fixedPhrase("disk is full or nearly full"),
		Finds:  "the disk with /var/lib/pve-cluster has less than a tenth and less than 1 GiB free",
		Advice: remedy.New("See 'du -xh /var | sort -h', and free some space"),
	},
	{
		Name: checkNoAnswer, Severity: Unknown, By: Doctor, Needs: Local, run: unknown, words: ownText,
		Finds:  "systemd, {corosync} or the simulation gave no answer{, or the usage data cannot be read|}",
		Advice: remedy.New("Remove the cause, and run the command again"),
	},
	{
		Name: checkNoReport, Severity: Unknown, By: Doctor, Needs: Quorum | Resources, run: missingReports,
		Finds:  "an LRM publishes no current [findings of its machine](#findings-of-other-nodes)",
		Advice: remedy.New("Run {'ha-manager doctor --local'} there, and see 'journalctl -u pve-ha-lrm'"),
	},
	{
		Name: checkNewer, Severity: Warning, By: Doctor, Needs: Quorum, run: newerFindings,
		Finds: "a node with a newer release publishes a finding of a check that this one does not have",
	},
	{
		Name: "guests-unread", Severity: Unknown, By: Doctor, Needs: Quorum, run: unreadGuests,
		Except: timeLimited, words: ownText,
		Finds: "a node has a link or storage fault, and the files of its {guests} could not be read in time",
	},
	{
		Name: checkNotChecked, Severity: Note, By: Doctor, run: notChecked,
		Finds:  "the machine lacks systemd, a tool of {corosync} or a mount, only another node has the answer, or the state of a link, a storage, a {VM} or a replication job is unknown",
		Advice: remedy.New("Run {'ha-manager doctor'} on a node that has it"),
	},
}
