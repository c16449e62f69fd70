package ha

// FenceAck is the acknowledgement of an LRM whose node has rejoined while the master is fencing the
// node. Without an acknowledgement, the master must assume that the LRM has updated its watchdog
// again.
type FenceAck struct {
	// Command is the UID of a service in state fence. It ties the acknowledgement to one fencing
	// operation.
	Command string `json:"order"`
	// ResetIn is the number of seconds within which the watchdog resets the node. Zero means that
	// the guests are already gone, because the node has rebooted or has stopped them to avoid a
	// reset.
	ResetIn Seconds `json:"reset_in,omitempty"`
	// TooLate means that the reset would come even if the master withdrew the fencing now. Releases before 0.22 never set it.
	TooLate bool `json:"too_late,omitempty"`
}
