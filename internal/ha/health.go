package ha

// GuestHealth is what an LRM publishes about a guest with a health policy. The fields are sorted by
// their keys.
type GuestHealth struct {
	Restarts []Epoch `json:"restarts,omitempty"` // of the last hour, by the wall clock
}
