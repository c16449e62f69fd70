package ha

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/remedy"
)

// WaitKind is the reason of a [Wait].
type WaitKind string

// The reasons for which an LRM delays a command.
const (
	WaitLock      WaitKind = "lock"        // the guest's configuration is locked
	WaitAPI       WaitKind = "api"         // the Proxmox VE API cannot be loaded
	WaitGuest     WaitKind = "guest"       // an order policy starts another guest first
	WaitNode      WaitKind = "node"        // another node lists or reports the guest
	WaitCurrent   WaitKind = "stale-files" // the node does not know yet that its files are current
	WaitLists     WaitKind = "guest-lists" // the guest lists of other nodes are missing after a join
	WaitStore     WaitKind = "store"       // the cluster files cannot be read
	WaitAgentLock WaitKind = "agent-lock"  // the LRM does not have its lock
	WaitWorker    WaitKind = "worker"      // all workers are busy
	WaitProcesses WaitKind = "processes"   // the node cannot create a process
	WaitObstacle  WaitKind = "obstacle"    // its start fails, because the node lacks something that it needs
	WaitDisks     WaitKind = "disks"       // the same, and that is the disks which it had on a lost node
	WaitUnfit     WaitKind = "unfit"       // the node cannot run any guest
	WaitTask      WaitKind = "task"        // a worker is carrying out the command
	WaitNextTry   WaitKind = "next-try"    // the pause after a failure
	WaitTarget    WaitKind = "target"      // the migration target has yet to arm its watchdog
	WaitMigration WaitKind = "migration"   // an interrupted migration has left a paused process
	WaitStop      WaitKind = "stop"        // the service has ended or was killed, but may still write
)

// The reasons for which the master delays a service.
const (
	WaitFencing       WaitKind = "fencing"        // its node is lost
	WaitFenceLock     WaitKind = "fence-lock"     // the lost node's lock takes longer to expire than expected
	WaitFenceDevice   WaitKind = "fence-device"   // the lost node's fence agent takes longer than expected
	WaitConfirmation  WaitKind = "proof"          // its node is lost, and the guest is not watchdog-protected
	WaitStalled       WaitKind = "stalled"        // its node has booted and is a member, but its LRM does not work
	WaitRecoveryNode  WaitKind = "recovery-node"  // no node can take it
	WaitRecoveryError WaitKind = "recovery-error" // its configuration could not be moved
	WaitClusterStart  WaitKind = "cluster-start"  // for nodes, storage or earlier guests
	WaitRetry         WaitKind = "retry"          // in state error, with a retry policy
	WaitError         WaitKind = "error"          // in state error
)

// The reasons that follow from the files, without a daemon that publishes them.
const (
	WaitQuorum     WaitKind = "quorum"      // the local node has no quorum
	WaitMaster     WaitKind = "master"      // no CRM is active
	WaitConfigLock WaitKind = "config-lock" // the master cannot work without the lock of the configuration
	WaitLRM        WaitKind = "lrm"         // the LRM is stopped, hangs, or has lost its lock
	WaitShutdown   WaitKind = "shutdown"    // its node goes down
	WaitFrozen     WaitKind = "frozen"      // for a reboot, or a restart of the LRM
	WaitDisarmed   WaitKind = "disarmed"    // the HA stack is disarmed
	WaitClusterOff WaitKind = "cluster-off" // the cluster is shut down
)

// waitTrait is a set of properties that decide how a kind is published and shown.
type waitTrait uint8

const (
	alerts waitTrait = 1 << iota
	perGuest
	urgent
	blocksNode
	evenIfRunning
	// knownTo018 stores the wait under the key "waits", where release 0.18 reads it. No new kind has this trait.
	knownTo018
	// ownMessage means that the code that finds the reason logs it, with more detail.
	ownMessage
)

func (k WaitKind) has(trait waitTrait) bool { return waitTable[k].traits&trait != 0 }

// Alerts reports whether a long wait of a guest that is down fails "status --check". The other kinds belong to normal operation,
// or their cause has an alert of its own. A kind of a later release alerts.
func (k WaitKind) Alerts() bool {
	_, known := waitTable[k]
	return !known || k.has(alerts)
}

// PerGuest reports whether the kind has its cause in a single guest's start, so that a wait of the whole node does not replace it.
func (k WaitKind) PerGuest() bool { return k.has(perGuest) }

// Urgent reports whether the LRM writes its status at once for such a wait. Others go with the next regular write.
func (k WaitKind) Urgent() bool { return k.has(urgent) }

// BlocksNode reports whether the kind means that the node of a service cannot start it, whereas another node might.
func (k WaitKind) BlocksNode() bool { return k.has(blocksNode) }

// EvenIfRunning reports whether the LRM publishes the wait whatever the state of the service and its guest.
func (k WaitKind) EvenIfRunning() bool { return k.has(evenIfRunning) }

// waitRow describes a kind. In the texts, {what} stands for [Wait.What], {nodes} for the nodes in it,
// {confirm} for the commands that confirm them as off, and {here} for the node of the service. The other
// commands are listed in [Wait.expand].
type waitRow struct {
	traits      waitTrait
	reason      string
	remedy      string
	adminRemedy string // replaces remedy if the wait needs the administrator
	timedRemedy string // replaces remedy if the wait has a deadline, and names nodes
	manual      string // the deadline and other details for docs/reference/waits.md, in Markdown

	named *waitRow // replaces the texts if the wait names something
}

const (
	seeLRMJournal   = "See 'journalctl -u pve-ha-lrm' on {here}"
	returnOrConfirm = "Bring {nodes} back, or switch the power off and {run} {confirm}"
	onlineOrConfirm = "Bring {nodes} online, with pve-ha-lrm running. If the power is off, {confirm} ends the wait"
)

// waitTable has all properties of the kinds. docs/reference/waits.md is generated from it.
var waitTable = map[WaitKind]waitRow{
	WaitLock: {
		traits: alerts | perGuest | urgent | knownTo018 | ownMessage,
		reason: "for the end of its lock '{what}'",
		remedy: "Let the task that holds the lock end. If no task runs for the {guest}, run 'qm unlock' or 'pct unlock' on {here}",
		manual: "1 hour, then the start fails; 2 minutes for a move; 24 hours for a stop that was ordered before the service was requested to run again",
	},
	WaitAPI: {
		traits: alerts | perGuest | urgent | knownTo018 | ownMessage,
		reason: "for the API of Proxmox VE to load",
		remedy: seeLRMJournal + ", and finish an interrupted upgrade with 'dpkg --configure -a'",
		manual: "5 minutes, then the start fails",
	},
	WaitGuest: {
		traits: alerts | perGuest | urgent | knownTo018 | ownMessage,
		reason: "until {what} is ready",
		remedy: "{explain} says why that {guest} is not ready. The wait ends with the timeout of the order policy" +
			"{|, unless a unit or an address needs the other on its own node}",
		manual: "the timeout of the [order policy](policies.md#order)",
	},
	WaitNode: {
		traits:      alerts | perGuest | urgent | knownTo018 | ownMessage,
		reason:      "while {nodes} says that the {guest} may be there",
		remedy:      "Do not start it by hand. See 'journalctl -u pve-ha-lrm' on that node, and whether the {guest} runs there",
		adminRemedy: returnOrConfirm,
		manual:      "120 s if that node is lost and had a watchdog",
	},
	WaitCurrent: {
		reason:      "for {nodes}, which may have newer cluster files",
		remedy:      "Bring {nodes} online, with pve-ha-lrm running",
		timedRemedy: onlineOrConfirm,
		adminRemedy: returnOrConfirm,
		manual:      "[120 s, or none](../design/fencing.md#waiting-for-absent-nodes)",
	},
	WaitLists: {
		traits:      alerts,
		reason:      "for the {guest} list of {nodes}",
		remedy:      "Bring {nodes} online, with pve-ha-lrm running",
		timedRemedy: onlineOrConfirm,
		manual:      "[120 s](../design/fencing.md#starting-guests-after-a-join)",
	},
	WaitStore: {
		traits: alerts,
		reason: "until the cluster files can be read",
		remedy: "See 'journalctl -u pve-ha-lrm {-u pve-cluster}' on {here}",
	},
	WaitAgentLock: {
		traits: alerts,
		reason: "until the LRM of its node has the agent lock",
		remedy: seeLRMJournal + ". A lock that another node has taken expires after 120 seconds",
	},
	WaitWorker: {
		reason: "for a free worker",
		remedy: "Let the other tasks on {here} end, or raise max_workers in datacenter.cfg",
	},
	WaitProcesses: {
		traits: alerts | blocksNode,
		reason: "until {nodes} can create processes again",
		remedy: "Free memory on {here}, or end what has reached the task limit; see 'systemctl status pve-ha-lrm' there",
		manual: "none; no attempt is used up",
	},
	WaitObstacle: {
		traits: alerts | blocksNode,
		reason: "until it can start on its node: {what}",
		remedy: "Repair that on {here}, and the {guest} starts by itself. {explain} says what it lacks on the other nodes",
		manual: "none; [no attempt is used up](../design/blocked-guests.md)",
	},
	WaitDisks: {
		traits: alerts | blocksNode,
		reason: "for {nodes}, where its recovery has left its disks",
		remedy: "Bring {nodes} back, or end its maintenance, and the {guest} starts there by itself. If that node is gone for good, restore the {guest} from a backup",
		manual: "none; no attempt is used up",
	},
	WaitUnfit: {
		traits: alerts | blocksNode,
		reason: "until its node can run {guests}: {what}",
		remedy: "See 'journalctl -u watchdog-mux -u pve-ha-lrm' on its node. {explain} says whether another node can take the {guest}",
	},
	WaitTask: {
		traits: ownMessage,
		reason: "for the end of its {what} task",
		remedy: "See the task log of the {guest} on {here}",
	},
	WaitNextTry: {
		traits: urgent | ownMessage,
		reason: "for the next attempt after a failure",
		remedy: seeLRMJournal + ", and the task log of the {guest}",
		manual: "10 s",
	},
	WaitTarget: {
		traits: evenIfRunning,
		reason: "until {nodes} is ready for its migration",
		remedy: "Check that pve-ha-lrm runs on {nodes}",
		manual: "150 s; 300 s for a restarting Perl or 0.19 LRM under a Perl master",
	},
	WaitMigration: {
		traits: evenIfRunning,
		reason: "until its migration is completed or undone",
		remedy: "Do not resume it by hand. Bring both nodes of the migration online, with pve-ha-lrm running",
		manual: "none; the VM is paused",
	},
	WaitStop: {
		traits: alerts | evenIfRunning | ownMessage,
		reason: "until its old instance can no longer write: {what}",
		remedy: "Do not start it by hand. Restore the storage of {here}, or reset that node",
		manual: "none; see [the verified stop](../design/partial-failures.md#the-verified-stop)",
	},
	WaitFencing: {
		reason: "until {nodes} is fenced",
		remedy: "It ends by itself. If it does not, see 'journalctl -u pve-ha-crm' on the master",
		manual: "about 2 minutes",
	},
	WaitFenceLock: {
		reason: "for the lock of {nodes} to expire, which takes longer than usual",
		remedy: "A restart of {pmxcfs} or a change of the clock delays that. If the node is off, {run} {confirm}",
	},
	WaitFenceDevice: {
		traits: ownMessage,
		reason: "for the fence device of {nodes}",
		remedy: "See {fence status}. If the node is off, {run} {confirm}",
	},
	WaitConfirmation: {
		traits: ownMessage,
		reason: "for proof that {nodes} is off",
		remedy: returnOrConfirm,
		manual: "none; the watchdog did not cover the service",
	},
	WaitStalled: {
		traits: ownMessage,
		reason: "because {nodes} has booted, and its LRM does not work",
		remedy: "See 'journalctl -u pve-ha-lrm {-u pve-cluster}' on {here}. If its disk is full, free some space and then reboot it. " +
			"While the node is off, its {guests} can be recovered like those of any lost node",
		timedRemedy: "The master recovers it on another node. To repair {here}, see 'journalctl -u pve-ha-lrm {-u pve-cluster}' there, " +
			"and check whether its disk is full",
		manual: "190 s until a service that the watchdog covers [is recovered](../design/fencing.md#a-member-that-cannot-work); otherwise none",
	},
	WaitRecoveryNode: {
		traits: ownMessage,
		reason: "for a node to be recovered to",
		remedy: "{explain} says what excludes each node",
	},
	WaitRecoveryError: {
		traits: ownMessage,
		reason: "until the master can move its configuration",
		remedy: "See 'journalctl -u pve-ha-crm' on the master",
	},
	WaitClusterStart: {
		traits: ownMessage,
		reason: "for its turn in the start of the cluster",
		remedy: "The line 'cluster' of 'ha-manager status' shows the progress",
		manual: "only for nodes and storage",
	},
	WaitRetry: {
		traits: ownMessage,
		reason: "for the next try of the retry policy '{what}'",
		remedy: "Fix the cause. To try at once, set its state to disabled and then to started",
		manual: "the pause of the [retry policy](policies.md#retry)",
	},
	WaitError: {
		traits: ownMessage,
		reason: "until its error is cleared",
		remedy: "Fix the cause, then set its state to disabled and then to started",
		manual: "none; see [a service is in error](../tasks/troubleshooting.md#a-service-is-in-error)",
	},
	WaitQuorum: {
		reason: "for quorum",
		remedy: "See '{pvecm status}', and ask on a node that has quorum",
		manual: "none; it concerns the node on which you ran the command",
	},
	WaitMaster: {
		reason: "for a working master",
		remedy: "See 'systemctl status pve-ha-crm' on the online nodes, and check that their clocks agree",
		named: &waitRow{
			reason: "until the lost master on {nodes} is replaced",
			remedy: "Nothing to do: another node takes over by itself",
		},
		manual: "130 s after the last one wrote; a lost one is replaced by itself",
	},
	WaitConfigLock: {
		reason: "for the lock 'domain-ha', without which this master does nothing",
		remedy: "The lock should expire after two minutes. If it stays, run 'find {/etc/pve/}priv/lock/domain-ha -maxdepth 0 -mmin +2 -delete', " +
			"which removes it only if it is older than that",
		manual: "none; [a stuck lock](../tasks/troubleshooting.md#the-configuration-lock-is-stuck) stops only a Perl master, or one before 0.20",
	},
	WaitLRM: {
		reason: "for the LRM of {nodes}, which does not report",
		remedy: "See 'systemctl status pve-ha-lrm' on {here}, and check that the clocks agree",
	},
	WaitShutdown: {
		reason: "until {nodes} has shut down",
		remedy: "If that takes long, see 'journalctl -u pve-ha-lrm' on {here}",
		manual: "none; a start that fails meanwhile uses up no attempt",
	},
	WaitFrozen: {
		reason: "until the LRM of {nodes} is active again",
		remedy: "Bring {nodes} online, with pve-ha-lrm running. If it stays off, {run} {confirm}",
	},
	WaitDisarmed: {
		reason: "until HA is armed",
		remedy: "{Run} {arm}",
	},
	WaitClusterOff: {
		reason: "until the cluster is started",
		remedy: "{Run} {cluster start}",
	},
}

// WaitKinds lists the kinds, sorted.
var WaitKinds = slices.Sorted(maps.Keys(waitTable))

func (w Wait) text() (text waitRow, known bool) {
	text, known = waitTable[w.For]
	if text.named != nil && w.What != "" {
		return *text.named, true
	}
	return text, known
}

// String returns what follows "waits" or "waiting" in a sentence.
func (w Wait) String() string {
	text, known := w.text()
	if !known {
		return fmt.Sprintf("for %.40q", w.For)
	}
	return w.expand(text.reason, "").String()
}

// Remedy returns what the administrator can do, without a full stop. node is the service's node.
func (w Wait) Remedy(node string) remedy.Remedy {
	text, known := w.text()
	switch {
	case !known:
		return w.expand(seeLRMJournal, node)
	case w.Admin && text.adminRemedy != "":
		return w.expand(text.adminRemedy, node)
	case w.Deadline != 0 && w.What != "" && text.timedRemedy != "":
		return w.expand(text.timedRemedy, node)
	}
	return w.expand(text.remedy, node)
}

// expand fills in a text. It limits what it takes from the wait, which may come from a corrupt file.
func (w Wait) expand(text, here string) remedy.Remedy {
	const mostNodes = 32
	names := w.Names()
	var quoted, limited []string
	for _, name := range names[:min(len(names), mostNodes)] {
		quoted = append(quoted, fmt.Sprintf("'%.64s'", name))
		limited = append(limited, fmt.Sprintf("%.64s", name))
	}
	nodes := "the other nodes"
	if len(quoted) == 1 {
		nodes = "node " + quoted[0]
	} else if len(quoted) > 1 {
		nodes = "nodes " + strings.Join(quoted, ", ")
	}
	return remedy.Named(text, map[string]remedy.Value{
		"what":          remedy.Text(Abridged(w.What)),
		"nodes":         remedy.Text(nodes),
		"here":          remedy.Text(here),
		"confirm":       remedy.ConfirmAllOff(limited),
		"explain":       remedy.ExplainService(""),
		"fence status":  remedy.FenceStatus(),
		"arm":           remedy.ArmHA(),
		"cluster start": remedy.ClusterStart(),
	})
}
