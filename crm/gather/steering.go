package gather

import "pveha/internal/ha"

// SteeringSource reads the record of the drain or reboot that is under way.
type SteeringSource interface {
	// Steering returns zero if there is no usable record. An error means that this is not known at the moment.
	Steering() (ha.Steering, error)
}
