package ha

// UnplannedBoot is a boot of a node that no shutdown preceded.
type UnplannedBoot struct {
	Time  Epoch  `json:"time"`
	Cause string `json:"cause"` // a clause with what the node itself had recorded
	// Expired is when the watchdog expired, so the node still ran at that time. It is zero if no expiry is recorded.
	// Ended is the kernel's ID of the boot that ended. Releases before 0.22 give it only with Expired.
	Expired Epoch  `json:"expired,omitempty"`
	Ended   string `json:"ended_boot,omitempty"`
}
