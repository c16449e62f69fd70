package ha

// FenceAck is the answer of an LRM whose node has rejoined while the master is fencing it. Without it the
// master has to assume that the LRM has updated its watchdog once more.
type FenceAck struct {
	// Order is the UID of a service in state fence. It ties the answer to one fencing.
	Order string `json:"order"`
	// ResetIn is the number of seconds within which the watchdog resets the node. With 0 its guests are gone
	// already: it has booted, or has stopped them in place of a reset.
	ResetIn Epoch `json:"reset_in,omitempty"`
}
