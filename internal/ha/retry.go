package ha

// Retry records the failed starts of a service with a retry policy. Times are by the master's wall
// clock. The Perl stack and older releases of pve-ha-go drop the record at the next state change,
// so it never outlives the error that it describes.
type Retry struct {
	// Failed is when the service entered the state error because its starts had failed. It is zero in
	// any other state.
	Failed Epoch `json:"failed,omitempty"`
	Runs   Epoch `json:"runs,omitempty"`  // since when it has been running after a try
	Tries  int   `json:"tries,omitempty"` // how often it has left the state error by itself
}
