package ha

// Disk is the result of testing the disks of one service on a storage. Unlike a [Condition] of that storage, it is
// evidence about the service itself, which is required to kill it. The fields are sorted by their JSON keys.
type Disk struct {
	// Fault is a clause such as "requests to its disk scsi0 hang". It is "" if the disks complete requests.
	Fault string `json:"fault,omitempty"`
	// Obstacle says why the service cannot leave the node while the fault lasts, or is "" if it can.
	Obstacle string `json:"obstacle,omitempty"`
	// Since is the wall-clock time of the first request that did not complete.
	Since Epoch `json:"since,omitempty"`
	// Storage is a key of [Conditions.Storages].
	Storage string `json:"storage"`
}
