package ha

// UnplannedBoot is a boot of a node that no shutdown preceded.
type UnplannedBoot struct {
	Time  Epoch  `json:"time"`
	Cause string `json:"cause"` // a clause with what the node itself had recorded
	// Expired is when the watchdog expired, so the node still ran at that time. Ended is the kernel's ID of the boot
	// in which it did. Both are zero if no expiry is recorded.
	Expired Epoch  `json:"expired,omitempty"`
	Ended   string `json:"ended_boot,omitempty"`
}
