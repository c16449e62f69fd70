package fencestate

import (
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// Wiring is the evidence that connections lead to their nodes. A connection without any is unproven.
//
// The two kinds have separate keys, because release 0.21 drops what it does not know when it rewrites the file. It
// must not turn the administrator's word into a drill.
type Wiring struct {
	Proofs  []Proof `json:"proofs,omitempty"`  // the drills that have passed
	Trusted []Proof `json:"trusted,omitempty"` // the administrator's word in place of a drill
}

// Proof is the evidence for one connection. It holds only while the connection keeps its settings.
type Proof struct {
	Device   string   `json:"device"`
	Node     string   `json:"node"`
	Time     ha.Epoch `json:"time"`
	Settings string   `json:"settings"` // see [Fingerprint]
	// Seconds is how long the agents need for a power-off, as the drill has measured it. Release 0.21 did not.
	Seconds ha.Seconds `json:"seconds,omitempty"`
	// By is the administrator who trusts the connection.
	By string `json:"by,omitempty"`
}

// Prove records a drill that a node's connection has passed.
func (w *Wiring) Prove(node string, level hacfg.FenceLevel, now ha.Epoch, seconds ha.Seconds) {
	proof := newProof(node, level, now)
	proof.Seconds = seconds
	w.Forget(level.Device, node)
	w.Proofs = append(w.Proofs, proof)
}

// Trust records that an administrator vouches for a node's connection.
func (w *Wiring) Trust(node string, level hacfg.FenceLevel, now ha.Epoch, by string) {
	word := newProof(node, level, now)
	word.By = by
	w.Distrust(level.Device, node)
	w.Trusted = append(w.Trusted, word)
}

// Distrust withdraws the administrator's word for a connection.
func (w *Wiring) Distrust(device, node string) { w.Trusted = without(w.Trusted, device, node) }

// Forget removes all evidence for a connection.
func (w *Wiring) Forget(device, node string) {
	w.Distrust(device, node)
	w.Proofs = without(w.Proofs, device, node)
}

// Proof returns the drill that a node's connection has passed with its present settings, or zero.
func (w *Wiring) Proof(node string, level hacfg.FenceLevel) Proof { return find(w.Proofs, node, level) }

// Word returns the administrator's word for a node's connection with its present settings, or zero.
func (w *Wiring) Word(node string, level hacfg.FenceLevel) Proof { return find(w.Trusted, node, level) }

// IsProven reports whether a node's connection has passed a drill with its present settings.
func (w *Wiring) IsProven(node string, level hacfg.FenceLevel) bool {
	return w.Proof(node, level) != Proof{}
}

// IsUnproven reports whether neither a drill nor an administrator vouches for a node's connection.
func (w *Wiring) IsUnproven(node string, level hacfg.FenceLevel) bool {
	return !w.IsProven(node, level) && w.Word(node, level) == Proof{}
}

func newProof(node string, level hacfg.FenceLevel, now ha.Epoch) Proof {
	return Proof{Device: level.Device, Node: node, Time: now, Settings: Fingerprint(node, level.Commands...)}
}

func find(proofs []Proof, node string, level hacfg.FenceLevel) Proof {
	for _, p := range proofs {
		if p.Device == level.Device && p.Node == node && p.Settings == Fingerprint(node, level.Commands...) {
			return p
		}
	}
	return Proof{}
}

func without(proofs []Proof, device, node string) []Proof {
	return slices.DeleteFunc(proofs, func(p Proof) bool { return p.Device == device && p.Node == node })
}
