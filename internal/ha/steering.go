package ha

// Steering is what a drain asks of the master during the turn of a node. It is stored under the key "steering" in the record
// of the drain, so it ends with that record, and no command has to undo it.
//
// It only withholds moves that the master would make by choice. Fencing and recovery do not depend on it.
type Steering struct {
	Node string `json:"node"`
	// Services leave Node and return to it only by a command, unless they fail or their node shuts down.
	Services map[SID]SteeredService `json:"services,omitempty"`
	// Spare means that Node is in maintenance for the drain alone, and works. The master ends that maintenance if a service
	// cannot be recovered without it.
	Spare bool `json:"spare,omitempty"`
}

// SteeredService says how a service of a [Steering] may move. The zero value is an ordinary move.
type SteeredService struct {
	// Stays means that it is not taken along when a service with which a rule keeps it together is moved.
	Stays bool `json:"stays,omitempty"`
	// Restart is how long it may take to shut down for a move, or 0 if it may be migrated live. It is never stopped by force.
	Restart Seconds `json:"restart,omitempty"`
}

// Steers reports whether there is a status, and its master obeys [Steering] and [CommandShutdown]. A pve-ha-go master does so
// since release 0.22.
func (m *ManagerStatus) Steers() bool { return m != nil && m.TracksProtection() && m.Proofs.Steers }

// StopsCleanly reports whether there is a status, and its LRM can shut a guest down without ever using force. A pve-ha-go LRM
// on Proxmox VE can since release 0.22.
func (l *LRMStatus) StopsCleanly() bool { return l != nil && l.CleanStop }
