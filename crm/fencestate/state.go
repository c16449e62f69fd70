// Package fencestate is what the cluster knows about the wiring of its fence devices: which connections lead to their
// nodes, and which may lead to the wrong machine. It defines the file ha/go-fence-state, and does no I/O.
//
// The file has no lock, because a master that fences cannot wait for one whose holder may be the lost node. Changes are
// rare, and each writer reads the file immediately before it replaces it.
package fencestate

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"pveha/internal/ha"
)

// State is the content of the file.
type State struct {
	Wiring

	PowerOffs   []PowerOff   `json:"power_offs,omitempty"`
	Suspensions []Suspension `json:"suspensions,omitempty"`
	// Doubts has the proven connections whose "off" does not count until their node is back. See [State.Blame].
	Doubts     []Suspension `json:"doubts,omitempty"`
	OffReports []OffReport  `json:"off_reports,omitempty"`
	Drill      Drill        `json:"drill,omitzero"`

	// Damage is why the file cannot be parsed. Any device may be suspended then, so none is used.
	Damage error `json:"-"`
}

// PowerOff is written before a device is told to switch a node off, and removed when all members have survived that.
// It therefore remains if the device hits the node that gave the order, or costs the cluster its quorum.
type PowerOff struct {
	Device  string   `json:"device"`
	Node    string   `json:"node"`
	By      string   `json:"by"`
	Time    ha.Epoch `json:"time"`
	Due     ha.Epoch `json:"due"`     // by then, By has withdrawn or replaced the record, unless it has failed
	Members []string `json:"members"` // the nodes that were online, including By
	// Membership identifies that membership on By, so that a restarted CRM can tell whether it has missed a change.
	Membership string `json:"membership"`
	// Proven means that the connection has passed a drill.
	Proven bool `json:"proven,omitempty"`
}

// SameAs reports whether two records are about the same connection, and from the same node.
func (p PowerOff) SameAs(other PowerOff) bool {
	return p.Device == other.Device && p.Node == other.Node && p.By == other.By
}

// Suspension keeps every master from using a device, until an administrator clears it.
type Suspension struct {
	Device string   `json:"device"`
	Node   string   `json:"node"` // the one whose connection has raised the suspicion
	Time   ha.Epoch `json:"time"`
	Reason string   `json:"reason"`
	// Reached has the other nodes that this connection may lead to.
	Reached []string `json:"reached,omitempty"`
	// Disproven is the [Fingerprint] of the connection, if it is beyond doubt that it leads to another machine.
	Disproven string `json:"disproven,omitempty"`
	// Outlasted means that the node kept running after the device had reported it as off during a fencing.
	Outlasted bool `json:"outlasted,omitempty"`
}

// Drill is a drill that has not brought its node back yet. Until its time, no master uses a device on that node: the
// node is off on purpose, and the wiring is in question. A running drill keeps extending the time.
type Drill struct {
	Node  string   `json:"node"`
	Until ha.Epoch `json:"until"`
}

// Holds reports whether the drill keeps the devices of a node from being used.
func (d Drill) Holds(node string, now ha.Epoch) bool { return d.Node == node && now < d.Until }

// Parse returns the state in a file, which may be missing or empty.
func Parse(file string, raw []byte) State {
	var s State
	if len(raw) == 0 {
		return s
	}
	if err := json.Unmarshal(raw, &s); err != nil {
		return State{Damage: fmt.Errorf("%s is damaged: %w", file, err)}
	}
	return s
}

// Encode returns the content of the file. It fails for a damaged state, which must not be replaced by accident.
func (s *State) Encode() ([]byte, error) {
	raw, err := json.MarshalIndent(s, "", " ")
	return append(raw, '\n'), errors.Join(s.Damage, err)
}

// Record adds a power-off, in place of an earlier try.
func (s *State) Record(p PowerOff) {
	s.Withdraw(p)
	s.PowerOffs = append(s.PowerOffs, p)
}

// Withdraw removes a power-off.
func (s *State) Withdraw(p PowerOff) { s.PowerOffs = slices.DeleteFunc(s.PowerOffs, p.SameAs) }

// Suspend adds a suspension, in place of an earlier one for the same connection. It voids the evidence for
// the connections that are involved. Settings that were disproven stay so.
func (s *State) Suspend(added Suspension) {
	if i := slices.IndexFunc(s.Suspensions, added.sameConnection); i >= 0 && added.Disproven == "" {
		added.Disproven = s.Suspensions[i].Disproven
	}
	s.Lift(added.Device, added.Node)
	s.Suspensions = append(s.Suspensions, added)
	s.Forget(added.Device, added.Node)
	for _, node := range added.Reached {
		s.Forget(added.Device, node)
	}
}

// Lift removes the suspension that one connection has caused.
func (s *State) Lift(device, node string) {
	s.Suspensions = slices.DeleteFunc(s.Suspensions, func(old Suspension) bool { return old.Device == device && old.Node == node })
}

// Clear removes all that keeps a device from being used, and reports whether there was anything.
func (s *State) Clear(device string) bool {
	before := len(s.Suspensions) + len(s.PowerOffs) + len(s.Doubts)
	s.Suspensions = slices.DeleteFunc(s.Suspensions, func(old Suspension) bool { return old.Device == device })
	s.PowerOffs = slices.DeleteFunc(s.PowerOffs, func(p PowerOff) bool { return p.Device == device })
	s.Doubts = slices.DeleteFunc(s.Doubts, func(old Suspension) bool { return old.Device == device })
	return len(s.Suspensions)+len(s.PowerOffs)+len(s.Doubts) < before
}
