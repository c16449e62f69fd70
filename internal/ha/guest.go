package ha

import (
	"errors"
	"fmt"
)

// ErrNoResult is returned when an action on a guest ended without a result.
var ErrNoResult = errors.New("no result")

// ErrNoAPI is the [ErrNoResult] of an action that was not begun, because the API of Proxmox VE
// could not be loaded. That passes if its packages are just being upgraded.
var ErrNoAPI = fmt.Errorf("%w: the API is not available", ErrNoResult)

// Guest is the actual state of a service's guest on one node, independent of what was
// ordered and what the API returned.
type Guest struct {
	Runs bool   // it runs there
	Here bool   // its configuration is there
	Lock string // the lock in that configuration, such as backup or migrate; "" for none
}
