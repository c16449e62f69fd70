package ha

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/platform"
	"pveha/internal/remedy"
)

// Answer is an LRM's part in the sync barrier, by which the nodes establish that they have the same
// files (package node/barrier). The fields are sorted by their JSON keys.
type Answer struct {
	// Absent is written only by release 0.20, and is no evidence.
	Absent map[string]Absence `json:"absent,omitempty"`
	// Awaits has the offline nodes that may have newer files. This node starts nothing meanwhile.
	Awaits []string `json:"awaits,omitempty"`
	// Boot identifies the boot in which this node's replica was last known to be up to date.
	Boot string `json:"boot,omitempty"`
	// Contacts has this node's record of contacts with the offline nodes.
	Contacts map[string]Contact `json:"contacts,omitempty"`
	// Contested means that the nodes in Left may continue without this one too, after a timed wait.
	Contested bool `json:"contested,omitempty"`
	// Current means that the replica is known to be up to date now.
	Current bool `json:"current,omitempty"`
	// Down has the offline nodes that are known to run no guest under their watchdog. Releases up to 0.20
	// read it in place of Contacts.
	Down []string `json:"down,omitempty"`
	// Echo is the digest of the barrier requests that the LRM has read.
	Echo string `json:"echo,omitempty"`
	// Exited marks the last status of an LRM that has ended with a closed watchdog, if its mode does not show that.
	// Release 0.21 sets it only if HA is disarmed and the node goes down.
	Exited bool `json:"exited,omitempty"`
	// Fence is set while the master wants this node fenced.
	Fence FenceAck `json:"fence,omitzero"`
	// Fingerprint identifies the last writes of the nodes in Left. If they have written since, Left is void.
	Fingerprint string `json:"fingerprint,omitempty"`
	// Holds means that the files of the nodes in Left may rely on this node's watchdog, so that it stays open while
	// the record is contested. Release 0.21 does not set it.
	Holds bool `json:"holds,omitempty"`
	// Left lists the nodes that have not returned since this node continued without them. It is
	// empty unless they could form a quorum on their own.
	Left []string `json:"left,omitempty"`
	// Lost has the offline nodes that this one has seen within the self-fencing timeout.
	Lost []string `json:"lost,omitempty"`
	// Memberless means that the node's pmxcfs keeps listing every node as offline. It is only for reports.
	Memberless bool `json:"memberless,omitempty"`
	// Protocol is 1 if the LRM follows the rules for Contested, which it does from release 0.21 on.
	Protocol int `json:"protocol,omitempty"`
	// Released has the services that have left the manager status while Holds was set, or before. It is sorted.
	Released []SID `json:"released,omitempty"`
	// Report is the version of the node's latest guest report, or 0 if its LRM issues none. A reader who
	// knows a later one can tell that this status was rolled back.
	Report int64 `json:"report,omitempty"`
	// StartAlone means that the nodes in Left may have the option start-alone in their files.
	StartAlone bool `json:"start_alone,omitempty"`
	// Timed means that the wait for the nodes in Awaits ends automatically once their self-fencing
	// timeout has passed.
	Timed bool `json:"timed,omitempty"`
	// Watched is written only by releases 0.19 and 0.20, and is no evidence.
	Watched map[string]int64 `json:"watched,omitempty"`
}

// AnswerProtocol is [Answer.Protocol] of this release.
const AnswerProtocol = 1

// Equal reports whether two answers say the same.
func (a Answer) Equal(b Answer) bool {
	return a.Boot == b.Boot && a.Current == b.Current && a.Echo == b.Echo && a.Timed == b.Timed &&
		a.Exited == b.Exited && a.Report == b.Report && a.Fence == b.Fence && a.Fingerprint == b.Fingerprint &&
		a.Contested == b.Contested && a.Protocol == b.Protocol && maps.Equal(a.Contacts, b.Contacts) &&
		a.Holds == b.Holds && slices.Equal(a.Released, b.Released) && a.StartAlone == b.StartAlone && a.Memberless == b.Memberless &&
		slices.Equal(a.Down, b.Down) && maps.Equal(a.Watched, b.Watched) && maps.EqualFunc(a.Absent, b.Absent, Absence.equal) &&
		slices.Equal(a.Awaits, b.Awaits) && slices.Equal(a.Left, b.Left) && slices.Equal(a.Lost, b.Lost)
}

// ListsGuests reports whether there is a status, and it has a guest list. A pve-ha-go LRM publishes one since release
// 0.18. Such an LRM also answers the sync barrier, and cleans up after an interrupted migration.
func (l *LRMStatus) ListsGuests() bool { return l != nil && l.Guests != nil }

// Presence is what an LRM reports about a managed guest on its node. The zero value is the normal
// case: both the guest's process and its configuration are on the node.
type Presence struct {
	Role Role `json:"role,omitempty"`
	// State is the run state of a guest whose configuration is elsewhere, as QEMU names it. It is ""
	// while there is no process, or QEMU has not answered yet. With the configuration here it is set only
	// for the source of a migration that has sent the guest.
	State string `json:"state,omitempty"`
}

// Role is why a guest is on a node.
type Role string

// The roles.
const (
	RoleOwn      Role = ""
	RoleStarting Role = "starting" // its start is under way
	RoleIncoming Role = "incoming" // the master has ordered its live migration to this node
	RoleMoving   Role = "moving"   // its process belongs to another migration, or was left behind by one
	RoleStray    Role = "stray"    // it runs without its configuration
)

// The relevant QEMU run states. A guest that is not a VM always has RunStateRunning.
const (
	RunStateRunning   = "running"
	RunStateUnknown   = "unknown" // QEMU does not answer
	RunStatePaused    = "paused"  // by the administrator, or it has arrived and was not resumed
	RunStateUnstarted = "prelaunch"
	RunStateEmpty     = "inmigrate"   // the guest has not arrived
	RunStateHanded    = "postmigrate" // the guest has been sent to the target
)

// HoldsNoGuest reports whether the QEMU process is known not to hold the guest, because the migrating
// guest has not arrived yet or has already left.
func (p Presence) HoldsNoGuest() bool { return p.State == RunStateEmpty || p.State == RunStateHanded }

// Wait describes what the node waits for, or returns "" if it does not wait.
func (a Answer) Wait() string { return a.WaitAndRemedy().String() }

// WaitAndRemedy is [Answer.Wait] before it is rendered.
func (a Answer) WaitAndRemedy() remedy.Remedy {
	if len(a.Awaits) == 0 {
		return remedy.Remedy{}
	}
	text := platform.Sprintf("no {guest} is started while node '%s' is away, which may have continued alone and have newer files", a.Awaits[0])
	then := ". Bring it back. If it stays off, {run} %s"
	if len(a.Awaits) > 1 {
		text = platform.Sprintf("no {guest} is started while nodes '%s' are away, which may have continued alone and have newer files", strings.Join(a.Awaits, "', '"))
		then = ". Bring them back. If they stay off, {run} %s"
	}
	if a.Timed {
		return remedy.Plain(fmt.Sprintf("%s. The wait ends by itself after %d seconds", text, LockLifetime))
	}
	return remedy.Plain(text).And(then, remedy.ConfirmAllOff(a.Awaits))
}

// Contest describes what a contested record prevents, or returns "" if the node has none.
func (a Answer) Contest() string {
	if !a.Contested {
		return ""
	}
	return fmt.Sprintf("the watchdog cannot be closed while '%s' is away and may still continue alone, so a restart of the LRM or a disarm has to wait."+
		" Bring it back. If it stays off, run %s", strings.Join(a.Left, "', '"), remedy.ConfirmAllOff(a.Left))
}
