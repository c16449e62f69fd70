package ha

// Evacuation records that a service has left a node because its link or storage had failed there.
type Evacuation struct {
	Count int   `json:"count"` // how often that has happened
	Time  Epoch `json:"time"`  // when the master last saw a fault there, by its wall clock
}
