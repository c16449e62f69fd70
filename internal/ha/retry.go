package ha

// Retry is the record of a service with a retry policy whose starts have failed. Times are by the wall
// clock of the master. The Perl stack and our older releases drop it with the next change of the
// state, so that it never outlives the error that it is about.
type Retry struct {
	// Failed is when the service entered the state error because its starts had failed. It is zero in
	// any other state.
	Failed Epoch `json:"failed,omitempty"`
	Runs   Epoch `json:"runs,omitempty"`  // since when it has been running after a try
	Tries  int   `json:"tries,omitempty"` // how often it has left the state error by itself
}
