package ha

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// WaitKind is the reason of a [Wait].
type WaitKind string

// The reasons for which an LRM delays an order.
const (
	WaitLock    WaitKind = "lock"        // in the guest's configuration
	WaitAPI     WaitKind = "api"         // of Proxmox VE, which does not load
	WaitGuest   WaitKind = "guest"       // that an order policy starts first
	WaitNode    WaitKind = "node"        // that lists or reports the guest
	WaitCurrent WaitKind = "stale-files" // the node does not know yet that its files are current
	WaitLists   WaitKind = "guest-lists" // of other nodes, after a join
	WaitStore   WaitKind = "store"       // the cluster files cannot be read
)

// waitText describes a kind. In the texts, {what} stands for [Wait.What], {nodes} for the nodes in it,
// {confirm} for the commands that confirm them as off, and {here} for the node of the service.
type waitText struct {
	reason      string
	remedy      string
	adminRemedy string // replaces remedy if the wait needs the administrator
}

const (
	seeLRMJournal   = "See 'journalctl -u pve-ha-lrm' on {here}"
	returnOrConfirm = "Bring {nodes} back, or switch the power off and run {confirm}"
)

var waitTexts = map[WaitKind]waitText{
	WaitLock: {
		reason: "for the end of its lock '{what}'",
		remedy: "Let the task that holds the lock end. If no task runs for the guest, run 'qm unlock' or 'pct unlock' on {here}",
	},
	WaitAPI: {
		reason: "for the API of Proxmox VE to load",
		remedy: seeLRMJournal + ", and finish an interrupted upgrade with 'dpkg --configure -a'",
	},
	WaitGuest: {
		reason: "until {what} is ready",
		remedy: "'ha-manager explain' says why that guest is not ready. The wait ends with the timeout of the order policy, " +
			"unless a unit or an address needs the other on its own node",
	},
	WaitNode: {
		reason:      "while {nodes} says that the guest may be there",
		remedy:      "Do not start it by hand. See 'journalctl -u pve-ha-lrm' on that node, and whether the guest runs there",
		adminRemedy: returnOrConfirm,
	},
	WaitCurrent: {
		reason:      "for {nodes}, which may have newer cluster files",
		remedy:      "Bring {nodes} online, with pve-ha-lrm running",
		adminRemedy: returnOrConfirm,
	},
	WaitLists: {
		reason: "for the guest list of {nodes}",
		remedy: "Bring {nodes} online, with pve-ha-lrm running",
	},
	WaitStore: {
		reason: "until the cluster files can be read",
		remedy: "See 'journalctl -u pve-ha-lrm -u pve-cluster' on {here}",
	},
}

// WaitKinds lists the kinds, sorted.
var WaitKinds = slices.Sorted(maps.Keys(waitTexts))

// String returns what follows "waits" or "waiting" in a sentence.
func (w Wait) String() string {
	text, known := waitTexts[w.For]
	if !known {
		return fmt.Sprintf("for %.40q", w.For)
	}
	return w.expand(text.reason, "")
}

// Remedy says what the administrator can do, without a full stop. node is that of the service.
func (w Wait) Remedy(node string) string {
	text, known := waitTexts[w.For]
	switch {
	case !known:
		return w.expand(seeLRMJournal, node)
	case w.Admin && text.adminRemedy != "":
		return w.expand(text.adminRemedy, node)
	}
	return w.expand(text.remedy, node)
}

// expand fills in a text. It limits what it takes from the wait, which may come from a damaged file.
func (w Wait) expand(text, here string) string {
	const mostNodes = 32
	names := w.Names()
	var quoted, commands []string
	for _, name := range names[:min(len(names), mostNodes)] {
		quoted = append(quoted, fmt.Sprintf("'%.64s'", name))
		commands = append(commands, fmt.Sprintf("'%.100s'", ConfirmCommand(name)))
	}
	nodes := "the other nodes"
	if len(quoted) == 1 {
		nodes = "node " + quoted[0]
	} else if len(quoted) > 1 {
		nodes = "nodes " + strings.Join(quoted, ", ")
	}
	return strings.NewReplacer(
		"{what}", fmt.Sprintf("%.100s", w.What),
		"{nodes}", nodes,
		"{confirm}", strings.Join(commands, " and "),
		"{here}", here,
	).Replace(text)
}
