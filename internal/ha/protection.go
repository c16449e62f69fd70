package ha

import (
	"slices"
	"strings"

	"pveha/internal/remedy"
)

// Proofs is the part of the manager status about lost nodes for which self-fencing is not enough. A
// master that maintains [ServiceStatus.Guarded] always writes it, and any other master drops it.
type Proofs struct {
	// Cluster is the record of a shutdown of the whole cluster. It is stored inside Proofs so that
	// a master without this feature drops it. Such a master arms the stack and starts guests, which
	// would make the record wrong.
	Cluster *Cluster `json:"cluster,omitempty"`
	// Confirmed has the lost nodes that the administrator has declared to be off.
	Confirmed map[string]Confirmation `json:"confirmed"`
	// MovesUnstarted is set by a master that maintains [ServiceStatus.Unstarted]. It is stored inside Proofs so that any other
	// master drops it.
	MovesUnstarted bool `json:"moves_unstarted,omitempty"`
	// Steers is set by a master that obeys [Steering] and [CommandShutdown]. It is stored inside Proofs so that any other
	// master drops it.
	Steers bool `json:"steers,omitempty"`
	// Waiting has the services that are on a lost node and not protected, sorted.
	Waiting []SID `json:"waiting"`
	// Waits holds the reasons for which the master delays services. It is stored inside Proofs so
	// that a master that does not maintain it drops it.
	Waits GroupedWaits `json:"wait_groups,omitempty"`
}

// Confirmation is the statement of the administrator that a node is off.
type Confirmation struct {
	By   string `json:"by"`   // user and node, as in "root@node1"
	Time Epoch  `json:"time"` // by the wall clock of that node
}

// Who returns By for display. A user of Proxmox VE has a realm, so "admin@pve@node1" becomes "admin@pve on node1".
func (c Confirmation) Who() string {
	if strings.Count(c.By, "@") < 2 {
		return c.By
	}
	last := strings.LastIndex(c.By, "@")
	return c.By[:last] + " on " + c.By[last+1:]
}

// TracksProtection reports whether the master that wrote the status keeps track of which services are protected.
// A pve-ha-go master does so since release 0.17, and a Perl master does not.
func (m *ManagerStatus) TracksProtection() bool { return m.Proofs != nil }

// AcknowledgesCommands reports whether the LRM publishes which commands it protects. A pve-ha-go LRM does so since
// release 0.17, and a Perl LRM does not.
func (l *LRMStatus) AcknowledgesCommands() bool { return l.Guards != nil }

// HasAcknowledged reports whether the LRM has published that it protects the guest of a command.
func (l *LRMStatus) HasAcknowledged(uid string) bool { return slices.Contains(l.Guards, uid) }

// IsProtected reports whether a service is watchdog-protected. If Proofs is missing, the last master
// did not maintain the flags, and none of them counts.
func (m *ManagerStatus) IsProtected(sid SID) bool {
	return m.TracksProtection() && m.ServiceStatus[sid] != nil && m.ServiceStatus[sid].Guarded
}

// AwaitsConfirmation reports whether a service stays on its lost node until the node returns, or until a
// fence device or the administrator confirms that it is off.
func (m *ManagerStatus) AwaitsConfirmation(sid SID) bool {
	return m.TracksProtection() && slices.Contains(m.Proofs.Waiting, sid)
}

// Confirmed reports whether the administrator has stated that a node is off.
func (m *ManagerStatus) Confirmed(node string) bool {
	if !m.TracksProtection() {
		return false
	}
	_, confirmed := m.Proofs.Confirmed[node]
	return confirmed
}

// ConfirmCommand returns the command line with which the administrator states that a node is off.
func ConfirmCommand(node string) string { return remedy.ConfirmOff(node).Line() }
