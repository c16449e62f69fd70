package ha

// Fenced records when a node was fenced lately. It is for the choice of nodes, and proves nothing.
type Fenced struct {
	Away  bool    `json:"away,omitempty"` // it has not been back since the last time
	Times []Epoch `json:"times"`          // by the wall clock of the master, the oldest first
}
