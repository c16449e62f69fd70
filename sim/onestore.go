package sim

import (
	"pveha/internal/ha"
)

// All simulated nodes share one copy of the files, so the roll call has nothing to prove. The storms have
// a copy on each node.

// Current reports whether the node has quorum.
func (m membership) Current() bool { return m.Quorate() }

// Awaited returns no node.
func (m membership) Awaited() []string { return nil }

// Confirm has nobody to tell.
func (m membership) Confirm(string, ha.Confirmation) error { return nil }

// Answer says nothing.
func (m membership) Answer() (ha.Answer, bool) { return ha.Answer{}, true }

// Ask has nobody to ask.
func (m membership) Ask() {}

// Spread reports whether there is a status.
func (m mount) Spread() bool {
	status, err := m.ReadManagerStatus()
	return err == nil && status.MasterNode != ""
}

// Listed is true, as no list is ever lost.
func (m membership) Listed() bool { return true }
