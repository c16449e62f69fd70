package ha

// UnplannedBoot is a boot of a node that no shutdown preceded. No decision depends on it.
type UnplannedBoot struct {
	Time  Epoch  `json:"time"`
	Cause string `json:"cause"` // a clause with what the node itself had recorded
}
