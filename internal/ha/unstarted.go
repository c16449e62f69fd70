package ha

import (
	"fmt"
	"slices"
	"unicode/utf8"
)

// Unstarted is what the master remembers about a guest until it runs. It counts only while [Proofs.MovesUnstarted] is set, because
// other masters keep the key without maintaining it. Times are by the master's wall clock. The fields are sorted by their JSON keys.
type Unstarted struct {
	// Better is since when another node without a known obstacle has been available.
	Better Epoch `json:"better,omitempty"`
	// Down is when the guest was first found blocked. Unlike Since, it outlasts the moves from node to node.
	Down Epoch `json:"down,omitempty"`
	// Obstacle is why the start is expected to fail on the node of the service. The LRM tries it all the same, but a failure then uses
	// up no attempt.
	Obstacle Obstacle `json:"obstacle,omitzero"`
	// Origin is the lost node from which the guest was recovered. Its local disks are still there.
	Origin string `json:"origin,omitempty"`
	// Reassign marks a move that the LRM must not execute. It yields the guest instead (see [LRMStatus.Yielded]), and the master
	// moves the configuration.
	Reassign bool `json:"reassign,omitempty"`
	// Since is when the master found that the node cannot start the guest, or when a reassignment began to wait for the LRM.
	Since Epoch `json:"since,omitempty"`
}

// YieldTimeout is for how many seconds a reassignment waits for the LRM to yield a guest that has no worker.
const YieldTimeout = 60

// Obstacle is a cause outside a guest for which its start fails, and which may pass.
type Obstacle struct {
	For  WaitKind `json:"for"`
	What string   `json:"what,omitempty"`
}

// Wait returns the wait for the end of the obstacle, or the zero value if there is none.
func (o Obstacle) Wait() Wait { return o.For.UntilEvent(o.What) }

// MovesUnstarted reports whether the master that wrote the status maintains [ServiceStatus.Unstarted], and moves a guest whose start
// is hindered.
func (m *ManagerStatus) MovesUnstarted() bool { return m.TracksProtection() && m.Proofs.MovesUnstarted }

// UnstartedOf returns the record of a service, or the zero value if it has none that counts.
func (m *ManagerStatus) UnstartedOf(sid SID) Unstarted {
	if s := m.ServiceStatus[sid]; s != nil && m.MovesUnstarted() {
		return s.Unstarted
	}
	return Unstarted{}
}

// IsHindered reports whether there is a status, and it has a service in [LRMStatus.Hindered].
func (l *LRMStatus) IsHindered(sid SID) bool {
	if l == nil {
		return false
	}
	_, hindered := slices.BinarySearch(l.Hindered, sid)
	return hindered
}

// maxWhat is how many characters of [Wait.What] are shown.
const maxWhat = 160

// Abridged returns a text for [Wait.What], with a mark if its end is cut off.
func Abridged(text string) string {
	if utf8.RuneCountInString(text) <= maxWhat {
		return text
	}
	const mark = "..."
	return fmt.Sprintf("%.*s%s", maxWhat-len(mark), text, mark)
}
