package barrier

import (
	"encoding/json"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// confirmation is the content of [pmxcfsio.ConfirmedFile]: an answer in the name of a node that is off.
//
// For the questions that it quotes, it proves that the node is off now. For later ones it only stands: the
// node has not been seen since, but it may have been switched on while this one had no quorum.
type confirmation struct {
	ha.Confirmation
	Questions string `json:"questions"`
	// Fingerprint is that of the node. Without it the confirmation does not stand.
	Fingerprint string `json:"fingerprint,omitempty"`
}

func (c confirmation) encode() []byte {
	text, _ := json.Marshal(c) // it has only strings and numbers
	return text
}

// Confirmation returns the text of [pmxcfsio.ConfirmedFile] for an administrator's statement that a node is
// off. asked is the text of [pmxcfsio.RollCallFile], and status is that of the node's LRM, or nil.
func Confirmation(c ha.Confirmation, node string, asked []byte, status *ha.LRMStatus) []byte {
	return confirmation{c, string(asked), fingerprint(node, asked, status)}.encode()
}

// Confirm answers in the name of a node that a fence device has switched off. That does not stand, because
// the device switches it on again.
func (r *Barrier) Confirm(node string, c ha.Confirmation) error {
	q, err := r.env.Read(pmxcfsio.RollCallFile)
	if err != nil {
		return err
	}
	return r.env.Write(pmxcfsio.ConfirmedFile(node), confirmation{Confirmation: c, Questions: string(q)}.encode())
}

// readConfirmation returns the zero value if there is none, or it cannot be read.
func (r *Barrier) readConfirmation(node string) confirmation {
	var c confirmation
	text, err := r.env.Read(pmxcfsio.ConfirmedFile(node))
	if err != nil || json.Unmarshal(text, &c) != nil {
		return confirmation{}
	}
	return c
}

// confirmed returns the statement that a node is off, if it answers the question of this daemon.
func (r *Barrier) confirmed(node string) (ha.Confirmation, bool) {
	c := r.readConfirmation(node)
	return c.Confirmation, questions(c.Questions).has(r.call.word)
}

// StandingConfirmation returns an administrator's statement that a node is off, unless the node has been
// seen since. It outlasts restarts of the daemons, boots and changes of the master.
func (r *Barrier) StandingConfirmation(node string) (ha.Confirmation, bool) {
	c := r.readConfirmation(node)
	if c.Fingerprint == "" || r.last.isOnline(node) || c.Confirmation == r.ended[node] {
		return ha.Confirmation{}, false
	}
	asked, err := r.env.Read(pmxcfsio.RollCallFile)
	if err != nil {
		return ha.Confirmation{}, false
	}
	status, err := r.readStatus(node)
	if err != nil || fingerprint(node, asked, status) != c.Fingerprint {
		return ha.Confirmation{}, false
	}
	// A join can bring back the confirmation together with the old writes. The node's report then shows
	// that it has booted since.
	if report := r.reports.table[node]; report.Version > status.Answer.Report && report.Boot != status.Boot && status.Answer.Report != 0 {
		return ha.Confirmation{}, false
	}
	return c.Confirmation, true
}

// endConfirmations ends those of the nodes that have come online. A node whose daemons do not run leaves no
// other trace of its return.
func (r *Barrier) endConfirmations(v view) {
	for _, node := range v.nodes(v.isOnline) {
		if node == r.node || r.last.isOnline(node) {
			continue
		}
		c := r.readConfirmation(node)
		if c.Fingerprint == "" {
			continue
		}
		r.ended[node] = c.Confirmation
		c.Fingerprint = ""
		_ = r.env.Write(pmxcfsio.ConfirmedFile(node), c.encode()) // the other daemons try too, and the node's first write ends it
	}
}
