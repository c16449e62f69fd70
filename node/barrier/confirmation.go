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

// readConfirmation returns the zero value if there is none, or it cannot be read.
func (b *Barrier) readConfirmation(node string) confirmation {
	var c confirmation
	text, err := b.env.Read(store.ConfirmedFile(node))
	if err != nil || json.Unmarshal(text, &c) != nil {
		return confirmation{}
	}
	return c
}

// confirmed returns the statement that a node is off, if it answers the request of this daemon.
func (b *Barrier) confirmed(node string) (ha.Confirmation, bool) {
	c := b.readConfirmation(node)
	return c.Confirmation, requestFile(c.Questions).has(b.request.nonce)
}

// StandingConfirmation returns an administrator's statement that a node is off, unless the node has been
// seen since. It outlasts restarts of the daemons, boots and changes of the master.
func (b *Barrier) StandingConfirmation(node string) (ha.Confirmation, bool) {
	c := b.readConfirmation(node)
	if c.Fingerprint == "" || b.last.isOnline(node) || c.Confirmation == b.ended[node] {
		return ha.Confirmation{}, false
	}
	asked, err := b.env.Read(store.BarrierFile)
	if err != nil {
		return ha.Confirmation{}, false
	}
	status, err := b.readStatus(node)
	if err != nil || fingerprint(node, asked, status) != c.Fingerprint {
		return ha.Confirmation{}, false
	}
	// A join can bring back the confirmation together with the old writes. The node's report then shows
	// that it has booted since.
	if report := b.reports.table[node]; report.Version > status.Answer.Report && report.Boot != status.Boot && status.Answer.Report != 0 {
		return ha.Confirmation{}, false
	}
	return c.Confirmation, true
}

// endConfirmations withdraws the standing confirmations of the nodes that have come online. A node
// whose daemons do not run leaves no other trace of its return.
func (b *Barrier) endConfirmations(v view) {
	for _, node := range v.nodes(v.isOnline) {
		if node == b.node || b.last.isOnline(node) {
			continue
		}
		c := b.readConfirmation(node)
		if c.Fingerprint == "" {
			continue
		}
		b.ended[node] = c.Confirmation
		c.Fingerprint = ""
		_ = b.env.Write(store.ConfirmedFile(node), c.encode()) // the other daemons try too, and the node's first write ends it
	}
}
