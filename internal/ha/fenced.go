package ha

// Fenced records when a node was recently fenced. The record influences placement and invalidates
// the node's last guest list. It is never used as a fencing confirmation for a recovery.
type Fenced struct {
	Away  bool    `json:"away,omitempty"` // the node has not returned since it was last fenced
	Times []Epoch `json:"times"`          // by the wall clock of the master, the oldest first
}
