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

// Alerts reports whether a long wait of a started service fails "status --check". The other
// kinds belong to normal operation, or their cause has an alert of its own.
func (k WaitKind) Alerts() bool {
	_, known := waitTexts[k]
	return !known || k.PerGuest() || k == WaitLists || k == WaitStore || k == WaitAgentLock || k == WaitStop || k.BlocksNode()
}

// BlocksNode reports whether the kind means that the node of a service cannot start it, whereas another node might.
func (k WaitKind) BlocksNode() bool {
	return k == WaitProcesses || k == WaitObstacle || k == WaitDisks || k == WaitUnfit
}

// waitText describes a kind. In the texts, {what} stands for [Wait.What], {nodes} for the nodes in it,
// {confirm} for the commands that confirm them as off, and {here} for the node of the service. The other
// commands are listed in [Wait.expand].
type waitText struct {
	reason      string
	remedy      string
	adminRemedy string // replaces remedy if the wait needs the administrator
	timedRemedy string // replaces remedy if the wait has a deadline, and names nodes
	ownMessage  bool   // the code that finds the reason logs it, with more detail

	named *waitText // replaces this text if the wait names something
}

const (
	seeLRMJournal   = "See 'journalctl -u pve-ha-lrm' on {here}"
	returnOrConfirm = "Bring {nodes} back, or switch the power off and {run} {confirm}"
	onlineOrConfirm = "Bring {nodes} online, with pve-ha-lrm running. If the power is off, {confirm} ends the wait"
)

var waitTexts = map[WaitKind]waitText{
	WaitLock: {
		reason:     "for the end of its lock '{what}'",
		remedy:     "Let the task that holds the lock end. If no task runs for the {guest}, run 'qm unlock' or 'pct unlock' on {here}",
		ownMessage: true,
	},
	WaitAPI: {
		reason:     "for the API of Proxmox VE to load",
		remedy:     seeLRMJournal + ", and finish an interrupted upgrade with 'dpkg --configure -a'",
		ownMessage: true,
	},
	WaitGuest: {
		reason: "until {what} is ready",
		remedy: "{explain} says why that {guest} is not ready. The wait ends with the timeout of the order policy" +
			"{|, unless a unit or an address needs the other on its own node}",
		ownMessage: true,
	},
	WaitNode: {
		reason:      "while {nodes} says that the {guest} may be there",
		remedy:      "Do not start it by hand. See 'journalctl -u pve-ha-lrm' on that node, and whether the {guest} runs there",
		adminRemedy: returnOrConfirm,
		ownMessage:  true,
	},
	WaitCurrent: {
		reason:      "for {nodes}, which may have newer cluster files",
		remedy:      "Bring {nodes} online, with pve-ha-lrm running",
		timedRemedy: onlineOrConfirm,
		adminRemedy: returnOrConfirm,
	},
	WaitLists: {
		reason:      "for the {guest} list of {nodes}",
		remedy:      "Bring {nodes} online, with pve-ha-lrm running",
		timedRemedy: onlineOrConfirm,
	},
	WaitStore: {
		reason: "until the cluster files can be read",
		remedy: "See 'journalctl -u pve-ha-lrm {-u pve-cluster}' on {here}",
	},
	WaitAgentLock: {
		reason: "until the LRM of its node has the agent lock",
		remedy: seeLRMJournal + ". A lock that another node has taken expires after 120 seconds",
	},
	WaitWorker: {
		reason: "for a free worker",
		remedy: "Let the other tasks on {here} end, or raise max_workers in datacenter.cfg",
	},
	WaitProcesses: {
		reason: "until {nodes} can create processes again",
		remedy: "Free memory on {here}, or end what has reached the task limit; see 'systemctl status pve-ha-lrm' there",
	},
	WaitObstacle: {
		reason: "until it can start on its node: {what}",
		remedy: "Repair that on {here}, and the {guest} starts by itself. {explain} says what it lacks on the other nodes",
	},
	WaitDisks: {
		reason: "for {nodes}, where its recovery has left its disks",
		remedy: "Bring {nodes} back, or end its maintenance, and the {guest} starts there by itself. If that node is gone for good, restore the {guest} from a backup",
	},
	WaitUnfit: {
		reason: "until its node can run {guests}: {what}",
		remedy: "See 'journalctl -u watchdog-mux -u pve-ha-lrm' on its node. {explain} says whether another node can take the {guest}",
	},
	WaitTask: {
		reason:     "for the end of its {what} task",
		remedy:     "See the task log of the {guest} on {here}",
		ownMessage: true,
	},
	WaitNextTry: {
		reason:     "for the next attempt after a failure",
		remedy:     seeLRMJournal + ", and the task log of the {guest}",
		ownMessage: true,
	},
	WaitTarget: {
		reason: "until {nodes} is ready for its migration",
		remedy: "Check that pve-ha-lrm runs on {nodes}",
	},
	WaitMigration: {
		reason: "until its migration is completed or undone",
		remedy: "Do not resume it by hand. Bring both nodes of the migration online, with pve-ha-lrm running",
	},
	WaitStop: {
		reason:     "until its old instance can no longer write: {what}",
		remedy:     "Do not start it by hand. Restore the storage of {here}, or reset that node",
		ownMessage: true,
	},
	WaitFencing: {
		reason: "until {nodes} is fenced",
		remedy: "It ends by itself. If it does not, see 'journalctl -u pve-ha-crm' on the master",
	},
	WaitFenceLock: {
		reason: "for the lock of {nodes} to expire, which takes longer than usual",
		remedy: "A restart of {pmxcfs} or a change of the clock delays that. If the node is off, {run} {confirm}",
	},
	WaitFenceDevice: {
		reason:     "for the fence device of {nodes}",
		remedy:     "See {fence status}. If the node is off, {run} {confirm}",
		ownMessage: true,
	},
	WaitConfirmation: {
		reason:     "for proof that {nodes} is off",
		remedy:     returnOrConfirm,
		ownMessage: true,
	},
	WaitStalled: {
		reason: "because {nodes} has booted, and its LRM does not work",
		remedy: "See 'journalctl -u pve-ha-lrm {-u pve-cluster}' on {here}. If its disk is full, free some space and then reboot it. " +
			"While the node is off, its {guests} can be recovered like those of any lost node",
		timedRemedy: "The master recovers it on another node. To repair {here}, see 'journalctl -u pve-ha-lrm {-u pve-cluster}' there, " +
			"and check whether its disk is full",
		ownMessage: true,
	},
	WaitRecoveryNode: {
		reason:     "for a node to be recovered to",
		remedy:     "{explain} says what excludes each node",
		ownMessage: true,
	},
	WaitRecoveryError: {
		reason:     "until the master can move its configuration",
		remedy:     "See 'journalctl -u pve-ha-crm' on the master",
		ownMessage: true,
	},
	WaitClusterStart: {
		reason:     "for its turn in the start of the cluster",
		remedy:     "The line 'cluster' of 'ha-manager status' shows the progress",
		ownMessage: true,
	},
	WaitRetry: {
		reason:     "for the next try of the retry policy '{what}'",
		remedy:     "Fix the cause. To try at once, set its state to disabled and then to started",
		ownMessage: true,
	},
	WaitError: {
		reason:     "until its error is cleared",
		remedy:     "Fix the cause, then set its state to disabled and then to started",
		ownMessage: true,
	},
	WaitQuorum: {
		reason: "for quorum",
		remedy: "See '{pvecm status}', and ask on a node that has quorum",
	},
	WaitMaster: {
		reason: "for a working master",
		remedy: "See 'systemctl status pve-ha-crm' on the online nodes, and check that their clocks agree",
		named: &waitText{
			reason: "until the lost master on {nodes} is replaced",
			remedy: "Nothing to do: another node takes over by itself",
		},
	},
	WaitConfigLock: {
		reason: "for the lock 'domain-ha', without which this master does nothing",
		remedy: "The lock should expire after two minutes. If it stays, run 'find {/etc/pve/}priv/lock/domain-ha -maxdepth 0 -mmin +2 -delete', " +
			"which removes it only if it is older than that",
	},
	WaitLRM: {
		reason: "for the LRM of {nodes}, which does not report",
		remedy: "See 'systemctl status pve-ha-lrm' on {here}, and check that the clocks agree",
	},
	WaitShutdown: {
		reason: "until {nodes} has shut down",
		remedy: "If that takes long, see 'journalctl -u pve-ha-lrm' on {here}",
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
var WaitKinds = slices.Sorted(maps.Keys(waitTexts))

func (w Wait) text() (text waitText, known bool) {
	text, known = waitTexts[w.For]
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
