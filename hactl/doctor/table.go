package doctor

import (
	"pveha/cfgparse/policy"
	"pveha/cfgparse/risks"
	"pveha/hactl/whatif"
	"pveha/pmxcfsio"
)

// Command is a set of the commands that run checks.
type Command uint8

// The commands.
const (
	Doctor Command = 1 << iota // ha-manager doctor
	Lint                       // ha-manager lint
	Switch                     // pve-ha-switch check, which also shows the first finding of Lint
)

// Need is a set of conditions of a check.
type Need uint8

// The conditions.
const (
	Quorum    Need = 1 << iota // without it the status files are old, and the check is left out
	Resources                  // without any, the findings are only notes
)

// Check is a row of the table.
type Check struct {
	Name     string // never changes: scripts go by it
	Severity Severity
	By       Command
	Needs    Need
	run      func(*exam)
	Finds    string // for the documentation
	Advice   string // unless a finding has its own; "" if each has, or says it in its text
}

// The names of the checks that other code goes by.
const (
	NoQuorum       = "quorum"
	RunsTwice      = "runs-twice"
	StrayGuest     = "stray-guest"
	NodeAwaited    = "node-awaited"
	TimedWait      = risks.TimedWait
	NodeOffline    = risks.NodeOffline
	NodeFenced     = "node-fenced"
	NoMaster       = "master"
	IdleMaster     = "master-idle"
	LostLock       = "lrm-lock"
	LinkDown       = "link-down"
	OldNode        = "old-node"
	UnknownRelease = "release-unknown"
	NewerStack     = "newer-stack"
	misleadingLine = "misleading-line"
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
	files     = Doctor | Lint
	shared    = Doctor | Switch
	editLine  = "Correct or remove it"
	simulate  = "'ha-manager simulate --each' has the details"
	fewer     = "Remove those that need no HA, or set them to 'ignored'"
	listAnew  = "Give the list anew with 'ha-manager policy set'"
	otherData = "If a node has a newer release, upgrade {pve-ha-go}"
)

// Checks is the table. The order of those of Lint is that of its output.
var Checks = []Check{
	{"unreadable", Critical, Doctor, 0, unreadable, "a file or list of {pmxcfs} cannot be read", "See 'journalctl {-u pve-cluster}'"},
	{NoQuorum, Critical, shared, 0, quorum, "this node has no quorum", "See '{pvecm status}', and ask a node that has quorum"},
	{
		"isolated", Critical, Doctor, 0, isolated, "this node has stopped its {guests} in place of a reset, and is not back in the cluster",
		"Repair the network of the cluster; see '{pvecm status}'. The node then comes back by itself",
	},
	{
		RunsTwice, Critical, shared, Quorum, misplacedGuests(true), "two online nodes run the same {guest}",
		"The LRM stops the copy that lacks the configuration; if it does not, end that process yourself now. Then check the {disks} of the {guest}",
	},
	{
		StrayGuest, Critical, shared, Quorum, misplacedGuests(false), "a {guest} runs on a node that does not have its configuration",
		"Do not start or migrate it. The LRM there takes the configuration once no other node can run the {guest}; if this stays, see 'journalctl -u pve-ha-lrm' there",
	},
	{NodeAwaited, Critical, shared, Quorum | Resources, waitingNodes(false), "no {guest} is started while a node is away that may have newer files", ""},
	{TimedWait, Warning, shared, Quorum | Resources, waitingNodes(true), "the same, but the wait ends by itself", ""},
	{"minority", Critical, Doctor, Quorum | Resources, minority, "a minority has quorum", "Bring the offline nodes back, or remove them from the cluster"},
	{
		NoMaster, Critical, shared, Quorum, noMaster, "there are resources, and no master has written for 30 s",
		"Unless another takes over within two minutes, see 'journalctl -u pve-ha-crm' and compare the clocks",
	},
	{IdleMaster, Note, Switch, Quorum, idleMaster, "the same without resources", ""},
	{NodeFenced, Critical, shared, Quorum, fencedNodes, "a node is being fenced", "'ha-manager fence status' shows how far that is"},
	{NodeOffline, Warning, shared, 0, offlineNodes, "a node is offline", ""},
	{
		"lrm", Critical, Doctor, Quorum | Resources, silentLRMs, "the LRM of an online node has not written for 30 s",
		"See 'systemctl status pve-ha-lrm' there, and compare the clocks",
	},
	{LostLock, Critical, shared, Quorum, lostLocks, "an LRM has lost its lock", "See 'journalctl -u pve-ha-lrm {-u pve-cluster}' there"},
	{"lrm-leaving", Note, Doctor, Quorum, leavingLRMs, "an LRM restarts, or its node shuts down", "Wait until that is over"},
	{"maintenance", Note, Doctor, Quorum, maintenance, "a node is in maintenance", ""},
	{risks.Disarmed, Warning, Doctor, 0, disarmed, "HA is disarmed", "When the work is done, run 'ha-manager crm-command arm-ha'"},
	{risks.Clocks, Warning, Doctor, 0, clocks, "a status is dated more than 2 s ahead", "Compare 'chronyc tracking' on the nodes"},
	{"waiting-for-proof", Critical, Doctor, Quorum, waitingForProof, "{guests} of a lost node wait for a device or a person", ""},
	{"guest-down", Critical, Doctor, Quorum, waitingGuests(true), "a started {guest} is [down, and has waited](../tasks/troubleshooting.md#a-guest-is-down-and-waits) for five minutes", ""},
	{"guest-waits", Warning, Doctor, Quorum, waitingGuests(false), "the same for a shorter time", ""},
	{"delayed", Note, Doctor, Quorum, delayedServices, "a start, a move or a recovery waits for another reason, such as the fencing of a node", ""},
	{
		risks.HealthFails, Warning, Doctor, Quorum, unhealthyServices, "a unit fails the check of its health policy, or a {guest} is dead inside",
		"'ha-manager explain' shows the policy, and 'journalctl -u pve-ha-lrm' on that node what the LRM does",
	},
	{"stranded", Critical, Doctor, Quorum, strandedServices, "{guests} of a fenced node have no new one", ""},
	{
		risks.Unguarded, Warning, Doctor, Quorum, unguarded, "started or frozen {guests} are not known to run under an active watchdog",
		"This is usual for some seconds after a change; if it stays, see 'journalctl -u pve-ha-lrm' there",
	},

	{"corosync-file", Warning, Doctor, 0, damagedCorosync, "{corosync.conf} does not list a member", "Compare it with 'corosync-cmapctl nodelist' before {corosync} restarts"},
	{
		checkQuorumMargin, Warning, Doctor, Quorum | Resources, quorumMargin, "the loss of one node would end the quorum",
		"Bring back what is offline, or add a node or a {QDevice}",
	},
	{
		"qdevice-silent", Warning, Doctor, Quorum | Resources, qdeviceSilent, "the QDevice does not vote",
		"See 'systemctl status corosync-qdevice' here, and corosync-qnetd on its server",
	},
	{"qdevice-odd", Warning, Doctor, Resources, qdeviceOdd, "a QDevice joins an odd number of votes", "Run 'pvecm qdevice remove'"},
	{"start-alone", Note, shared, 0, startAlone, "a node that boots alone can have quorum: whether it waits, and what `start-alone` changes. With a QDevice it is always shown until [you have chosen](../tasks/switch.md#two-nodes-with-a-qdevice)", ""},
	{
		"start-alone-unsafe", Warning, Doctor, Resources, unsafeStartAlone, "`start-alone` is set with `two_node` or a low `expected_votes`",
		"Remove 'start-alone', or use a QDevice",
	},
	{"even-votes", Note, Doctor, 0, evenVotes, "the votes can split into equal halves", "A {QDevice} decides such a tie"},
	{"one-link", Warning, Doctor, Resources, oneLink, "{corosync} has one link", "Add a ring1_addr on another switch for each node"},
	{
		"isolation-reset", Note, Doctor, 0, resetsOnIsolation, "the failure of that link would reset every node",
		"To stop only the HA resources, set 'on-isolation: stop' in fence-options.cfg",
	},
	{
		"isolation-ignored", Warning, Doctor, Quorum | Resources, isolationIgnored, "an LRM does not know `on-isolation: stop`",
		"Upgrade pve-ha-go there, or run 'pve-ha-switch go'",
	},
	{
		"isolation-limit", Note, Doctor, 0, isolationLimits, "what limits that setting: {guests} on shared storage, fence devices, a master of the Perl stack",
		"Give the storage and {corosync} different switches",
	},
	{LinkDown, Warning, shared, 0, linksDown, "a link to an online node is down", "Repair it before the next one fails; see 'corosync-cfgtool -s'"},

	{
		checkCannotStart, Warning, Doctor, 0, lossWith(whatif.CannotStart), "a {guest} could not start where it would be recovered",
		"Give the other nodes what it needs, or bind it to those that have it with a strict rule",
	},
	{
		"start-detour", Warning, Doctor, 0, lossWith(whatif.Detour), "the same, but it would start on the next node",
		"Bind it to the nodes that have what it needs with a strict rule",
	},
	{
		checkStartAtRisk, Warning, Doctor, 0, lossWith(whatif.AtRisk), "the files speak against its start there, or its replication cannot run",
		"Correct what is named; " + simulate,
	},
	{
		checkStorageLost, Warning, Doctor, 0, lossWith(whatif.NoStorage), "a shared storage would fail with a node that serves it",
		"Serve the storage from outside the cluster, or move the disks to another; give Ceph three monitors",
	},
	{
		"cannot-move", Warning, Doctor, 0, notEmptied, "a {guest} could not leave its node for maintenance",
		"Remove what is named, such as the CD image or the snapshot; 'ha-manager simulate --maintenance NODE' has the details",
	},
	{"replication", Warning, Doctor, 0, failingJobs, "a replication job of this node fails, has never run, or is overdue", ""},
	{"file-missing", Warning, Doctor, 0, missingFiles, "an ISO image or a snippet of a {guest} is missing on shared storage", "Restore the file, or take it out of the {guest}'s configuration"},
	{checkNoMemory, Warning, Doctor, 0, lossWith(whatif.Memory), "the recovered {guests} would not fit", "Add memory or a node, or give the {guests} less; " + simulate},
	{checkNotSurvived, Warning, Doctor, 0, notSurvived, "a {guest} would not be recovered for another reason, such as a strict rule", "If a rule forbids the other nodes, allow one more in it; 'ha-manager explain SID' shows the rules of a {guest}"},
	{
		"bound", Note, Doctor, 0, boundGuests, "a strict rule binds a {guest} to the only node on which it can start",
		"It can start only on that node. To have it recovered, give another node what it needs, and allow that in the rule",
	},
	{checkUnsure, Note, Doctor, 0, lossWith(whatif.Unsure), "the files do not tell whether a {guest} could start or fit there", ""},
	{"replica", Note, Doctor, 0, lossWith(whatif.Replica), "a {guest} would start from a replica", "To lose nothing, move its disks to shared storage"},

	{"resources-file", Warning, files, 0, syntax(pmxcfsio.ResourcesFile), "a line of resources.cfg is not understood", editLine},
	{risks.NoGuest, Warning, files, 0, missingGuests, "a resource has no {guest} of its type", "Restore the {guest}, or run 'ha-manager remove' for the resource"},
	{"groups-file", Warning, files, 0, syntax(pmxcfsio.GroupsFile), "a line of groups.cfg is not understood", editLine},
	{"group-names", Warning, files, 0, groupNames, "a group or its node does not exist", "Correct or remove the name"},
	{risks.RulesFile, Warning, files, 0, syntax(pmxcfsio.RulesFile), "a line of rules.cfg is not understood", editLine},
	{"rule-names", Warning, files, 0, ruleNames, "a resource or node of a rule does not exist", "Correct the rule with 'ha-manager rules set'"},
	{risks.RuleNotUnderstood, Warning, files, 0, ruleNotUnderstood, "a rule is not applied because of such a line", "Correct that line"},
	{"rule-conflict", Warning, files, 0, ruleConflicts, "a rule is not applied because it cannot be met", "Change or disable one of the rules"},
	{"policies-file", Warning, files, 0, syntax(pmxcfsio.PoliciesFile), "a line of go-policies.cfg is not understood", editLine},
	{
		"policy-not-applied", Warning, files, 0, policyNotes(policy.Unusable, policy.Unregistered, policy.Circle),
		"a policy is not applied because of such a line, a tag that is not registered, or a circle", "",
	},
	{"policy-names", Warning, files, 0, policyNotes(policy.Missing, policy.Replaced), "a service of a policy does not exist, or is another {guest} now", listAnew},
	{"policy-unmarked", Note, files, 0, policyNotes(policy.Unmarked), "a policy names a service by its ID alone, so that a later {guest} with that ID would get it", listAnew},
	{"policy-startup", Warning, files, 0, policyNotes(policy.BadStartup), "a {guest} with an order policy has an invalid `startup`", "Set its start order anew"},
	{"policy-spelling", Warning, files, 0, policyNotes(policy.Misspelled), "a tag differs from that of a policy in its capitals, or a `command` is in quotes", "Correct it"},
	{"policy-idle", Note, Doctor, 0, policyNotes(policy.Idle, policy.Futile, policy.Markless), "a policy does less than it says, as for a {VM} without an agent", ""},
	{
		"policy-rests", Warning, Doctor, Quorum, restingPolicies, "an LRM or the master knows no policies",
		"Upgrade pve-ha-go there, or run 'pve-ha-switch go'",
	},
	{"guest-files", Warning, files, 0, oddLines(false), "Proxmox VE does not read a line of storage.cfg, replication.cfg, a mapping or an HA {guest} as it was meant", editLine},
	{
		checkForeign, Note, files, 0, oddLines(true), "such a line has a word that is not known, so that an answer is unknown",
		"Correct a typing error, or mark a storage that all nodes reach with 'shared 1'; otherwise upgrade {pve-ha-go}",
	},
	{"line-ends", Note, files, 0, harmlessLineEnds, "a file without sections has Windows line ends, which do no harm there", ""},
	{"two-quorums", Critical, files, 0, twoQuorums, "`two_node` or a low `expected_votes`, with resources", ""},
	{"fence-delay", Warning, files, 0, fenceDelay, "`delay` is shorter than a restart of {corosync}", "Raise or remove 'delay'"},
	{"watchdog-timeouts", Warning, files, 0, refusedTimeouts, "the timeouts of the watchdog are refused", "Correct them before the next boot"},
	{"token-timeout", Warning, files, 0, tokenTimeout, "{corosync} is too slow for this node's watchdog", ""},
	{
		"token-timeout-others", Warning, Doctor, Resources, tokenTimeoutElsewhere, "the same for another node{, or one with the Perl stack|}",
		"{Lower 'token' or 'token_coefficient' in corosync.conf|Raise WATCHDOG_CLIENT_TIMEOUT there}",
	},
	{"fence-file", Warning, files, 0, fenceLines, "a line of fence.cfg is not understood", editLine},
	{"fence-coverage", Warning, files, 0, fenceCoverage, "the devices do not fit the fencing mode, the votes or the nodes", "'ha-manager fence status' shows how each node would be fenced"},
	{"fence-unusable", Warning, files, 0, unusableDevices, "a fence device cannot be used", "Correct it, then run 'ha-manager fence test'"},
	{"fence-device", Warning, files, 0, oddDevices, "a usable device has an odd argument or node", "Correct it, then run 'ha-manager fence test'"},
	{"fence-failed", Note, Doctor, 0, failedDevices, "a device failed when it was last used", ""},
	{"fence-options-file", Warning, files, 0, syntax(pmxcfsio.FenceOptionsFile), "a line of fence-options.cfg is not understood", editLine},
	{"datacenter-file", Warning, files, 0, syntax(pmxcfsio.DatacenterFile), "a line of datacenter.cfg is not understood", editLine},
	{"risks-file", Warning, files, 0, acceptedRisks, "a line of go-risks.cfg is not understood, or its {guest} or node is gone", editLine},
	{"old-node-setting", Warning, files, 0, oldNodeSettings, "a node is too old for a setting", "Upgrade the node, or remove the setting"},
	{misleadingLine, Warning, files, 0, misleading, "a line [does something else than it says](#misleading-lines)", ""},
	{"no-effect", Warning, Doctor, 0, noEffect, "balancing or options of devices are set, and cannot work", ""},

	{"manager-damaged", Critical, files, 0, damagedManager, "manager_status cannot be parsed", "See 'journalctl -u pve-ha-crm', and keep a copy of the file"},
	{NewerStack, Critical, files | Switch, 0, newerStack, "a state in manager_status is not known", otherData},
	{"manager-values", Warning, files, 0, managerValues, "another value there is not understood", otherData},
	{
		"service-error", Critical, files, 0, failedServices, "a service is in the state `error`",
		"Run 'ha-manager set SID --state disabled', repair the cause, and set it to 'started'",
	},
	{"commands-file", Warning, files, 0, queuedCommands, "a queued command is not understood", "The master drops it: give the command again"},
	{"lrm-file", Warning, files, 0, lrmFiles, "an lrm_status is damaged or not understood", "An LRM that runs writes it anew: see 'systemctl status pve-ha-lrm' there"},

	{"watchdog-file", Warning, files, 0, watchdogLines, "a line of /etc/default/pve-ha-manager is not read", "Correct it before the next boot"},
	{"watchdog-promise", Warning, files, 0, watchdogPromise, "this node's watchdog cannot be relied on", "See 'ha-manager watchdog status'"},
	{"watchdog-drill", Critical, Doctor, 0, failedDrill, "it has not reset the node in `ha-manager watchdog drill`", "Choose another WATCHDOG_MODULE, and reboot before {guests} run here"},
	{
		"watchdog-module", Warning, Doctor, Resources, watchdogModule, "softdog runs although another module is set",
		"It applies from the next boot on, unless something loads softdog first",
	},
	{"watchdog-pending", Note, Doctor, 0, pendingTimeouts, "changed timeouts wait for a boot", "They apply from the next boot on"},
	{"softdog", Note, Doctor, 0, softdog, "this node has softdog", "If the mainboard has a watchdog, set WATCHDOG_MODULE in /etc/default/pve-ha-manager"},
	{"no-promise", Note, Doctor, Quorum, noPromise, "an active LRM of ours does not tell how soon its watchdog resets the node", "See 'ha-manager watchdog status' there"},

	{"daemon-down", Critical, Doctor, Resources, daemonsDown, "a daemon of this node does not run", ""},
	{"daemon-disabled", Warning, Doctor, Resources, daemonsDisabled, "it would not start at boot", ""},
	{"unit-refused", Warning, Doctor, 0, refusedUnits, "[on etcd](../etcd.md#units), a unit is enabled at boot on this node, or cannot be started here", ""},
	{"old-daemon", Warning, Doctor, 0, oldDaemons, "the running CRM or LRM is not the installed one", "{Run 'pve-ha-switch go', which restarts it|Restart it with systemctl}; {guests} keep running"},
	{"old-multiplexer", Note, Doctor, 0, oldMultiplexer, "the same for watchdog-mux", "The next boot changes that. Never restart it: the node would be reset"},
	{"other-stack", Note, Doctor, 0, otherStacks, "nodes run {the Perl stack, or an older release of ours|an older release}", "{'pve-ha-switch go' switches a node|Upgrade pve-ha-go-etcd there}"},
	{"newer-package", Warning, Doctor, 0, newerPackage, "pve-ha-manager is newer than we know", "Upgrade pve-ha-go; 'pve-ha-switch status' has the details"},
	{OldNode, Critical, shared, Resources, oldNode, "a node is older than Proxmox VE 8", "Upgrade it"},
	{UnknownRelease, Note, Switch, 0, unknownRelease, "a node has not published its release", ""},

	{"status-full", Critical, Doctor, 0, fullStatus, "manager_status cannot hold all resources", fewer},
	{"status-crowded", Warning, Doctor, 0, crowdedStatus, "the resources take 80 % of its room", fewer},
	{"file-size", Warning, Doctor, 0, largeFiles, "a file has 80 % of the size that {pmxcfs} allows", "Remove resources, rules or comments that you do not need"},
	{"run-full", Warning, Doctor, 0, fullRun, "/run has less than a tenth and less than 64 MiB free", "See 'du -xh /run | sort -h', and make room"},
	{"no-answer", Unknown, Doctor, 0, unknown, "systemd, {corosync} or the simulation gave no answer", "Remove the cause, and ask again"},
	{checkNotChecked, Note, Doctor, 0, notChecked, "the machine lacks systemd, a tool of {corosync} or a mount, or only another node has the answer", "Run 'ha-manager doctor' on a node that has it"},
}
