package ha

import (
	"bytes"
	"encoding/json"
)

// LatestDrainFormat is the highest version of the record of a drain that this release understands.
const LatestDrainFormat = 3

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

// IsGoingDown reports whether there is a status, and its node shuts down while the LRM is in mode maintenance.
func (l *LRMStatus) IsGoingDown() bool { return l != nil && l.GoingDown }

// ParseSteering returns the steering in the record of a drain. It is zero if the record is absent, damaged or of a later release.
func ParseSteering(data []byte) Steering {
	var record struct {
		Version  int      `json:"version"`
		Steering Steering `json:"steering"`
	}
	err := json.Unmarshal(bytes.TrimPrefix(data, []byte("\uFEFF")), &record)
	if err != nil || record.Version > LatestDrainFormat {
		return Steering{}
	}
	return record.Steering
}

// Lists reports whether a service is one of Services.
func (s Steering) Lists(sid SID) bool {
	_, isListed := s.Services[sid]
	return isListed
}

// Holds reports whether the master refrains from a move of its own choice. lrm is that of the node from.
func (s Steering) Holds(sid SID, from, to string, status *ManagerStatus, lrm *LRMStatus) bool {
	switch {
	case !s.Lists(sid):
		return false
	case from == s.Node:
		return !lrm.IsGoingDown()
	}
	return to == s.Node && status.NodeStatus[from] == NodeOnline // else it has to leave, and there may be no other node
}
