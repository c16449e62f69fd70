package barrier

import (
	"encoding/json"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// confirmation is the content of [store.ConfirmedFile]: an answer on behalf of a node that is
// powered off.
//
// For the requests that it quotes, it proves that the node is off now. For later requests it is
// only a standing confirmation, which is weaker: the node has not been seen since, but it may have
// been powered on while this one had no quorum.
type confirmation struct {
	ha.Confirmation
	Questions string `json:"questions"`
	// Fingerprint identifies the node's last writes. A standing confirmation requires it.
	Fingerprint string `json:"fingerprint,omitempty"`
}

func (c confirmation) encode() []byte {
	text, _ := json.Marshal(c) // it has only strings and numbers
	return text
}

// Confirmation returns the text of [store.ConfirmedFile] for an administrator's statement that a node is
// off. asked is the text of [store.BarrierFile], and status is that of the node's LRM, or nil.
func Confirmation(c ha.Confirmation, node string, asked []byte, status *ha.LRMStatus) []byte {
	return confirmation{c, string(asked), fingerprint(node, asked, status)}.encode()
}

// Confirm answers on behalf of a node that a fence device has powered off. It creates no standing
// confirmation, because the device powers the node on again.
func (b *Barrier) Confirm(node string, c ha.Confirmation) error {
	q, err := b.env.Read(store.BarrierFile)
	if err != nil {
		return err
	}
	return b.env.Write(store.ConfirmedFile(node), confirmation{Confirmation: c, Questions: string(q)}.encode())
}

// isConfirmed reports whether an offline node has a confirmation that answers the request of this daemon.
func (in inputs) isConfirmed(node string) bool {
	return requestFile(in.confirmations[node].Questions).has(in.request.nonce)
}

// isSwitchedOff reports whether a node is confirmed off, and would wait for this one if it were switched on again.
func (in inputs) isSwitchedOff(node string) bool {
	return in.isConfirmed(node) && !in.mayReturnAsSurvivor(node)
}

// hasStandingConfirmation reports whether an administrator has confirmed an offline node off since it was last seen.
func (in inputs) hasStandingConfirmation(node string) bool {
	status := in.statuses[node]
	if in.confirmations[node].Fingerprint != fingerprint(node, in.requests, status) {
		return false
	}
	// A join can bring back the confirmation together with the old writes.
	return !in.reports.table[node].isFromLaterBoot(status)
}

// StandingConfirmation returns an administrator's statement that a node is off, unless the node has been
// seen since. It outlasts restarts of the daemons, boots and changes of the master.
func (b *Barrier) StandingConfirmation(node string) (ha.Confirmation, bool) {
	if b.readConfirmation(node).Fingerprint == "" {
		return ha.Confirmation{}, false
	}
	f, err := b.readFiles(b.members.view)
	if err != nil || !b.inputsWith(f).hasStandingConfirmation(node) {
		return ha.Confirmation{}, false
	}
	return f.confirmations[node].Confirmation, true
}

// withdrawConfirmations ends the standing confirmations of the nodes that have come online. A node
// whose daemons do not run leaves no other trace of its return.
func (b *Barrier) withdrawConfirmations(v view) {
	for _, node := range v.nodes(v.isOnline) {
		if node == b.node || b.members.isOnline(node) {
			continue
		}
		c := b.readConfirmation(node)
		if c.Fingerprint == "" {
			continue
		}
		b.withdrawn[node] = c.Confirmation
		c.Fingerprint = ""
		_ = b.env.Write(store.ConfirmedFile(node), c.encode()) // the other daemons try too, and the node's first write ends it
	}
}
