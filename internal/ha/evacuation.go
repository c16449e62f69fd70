package ha

// Evacuation records that a service has left a node, or should leave it, because its link or storage has failed there.
type Evacuation struct {
	Count   int     `json:"count"`            // how often it has begun to leave
	Setback Setback `json:"setback,omitzero"` // the last one of which the administrator was notified
	Time    Epoch   `json:"time"`             // when the master last saw a fault there, by its wall clock
}

// Setback is an evacuation that has not taken place.
type Setback struct {
	Kind SetbackKind `json:"kind"`
	// NewestFault is [Conditions.NewestFault] of the node at that time. A fault that began later is another one.
	NewestFault Epoch `json:"newest_fault"`
}

// Is reports whether the setback is of a kind, and has happened during a fault that began at since and still lasts.
func (s Setback) Is(kind SetbackKind, since Epoch) bool {
	return s.Kind == kind && since <= s.NewestFault
}

// SetbackKind says how far an evacuation has come.
type SetbackKind string

// The kinds of setbacks.
const (
	// SetbackBlocked means that no move was attempted, because it could not finish.
	SetbackBlocked SetbackKind = "blocked"
	// SetbackFailed means that a move has failed without interrupting any service. It is tried again.
	SetbackFailed SetbackKind = "failed"
	// SetbackAbandoned means that a move has failed and may have interrupted a service. It is not tried again while
	// the same fault lasts.
	SetbackAbandoned SetbackKind = "abandoned"
)

// EvacuationCause marks a move as an evacuation. That allows the LRM to stop a guest that it was told to migrate, and to
// move its configuration without the API. An LRM before 0.20 ignores it.
type EvacuationCause string

// The causes of evacuations.
const (
	LostLink    EvacuationCause = "link"
	LostStorage EvacuationCause = "storage" // requests to its own disk hang or fail
	WithGroup   EvacuationCause = "group"   // it must stay together with a service that is evacuated
)
