package ha

// Fenced records when a node was fenced lately. It guides the choice of nodes, and ends the last guest list of
// that node. No recovery rests on it.
type Fenced struct {
	Away  bool    `json:"away,omitempty"` // it has not been back since the last time
	Times []Epoch `json:"times"`          // by the wall clock of the master, the oldest first
}
