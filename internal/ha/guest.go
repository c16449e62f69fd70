package ha

import (
	"errors"
	"fmt"
)

// ErrNoResult is returned when an action on a guest ended without a result.
var ErrNoResult = errors.New("no result")

// ErrNoAPI is the [ErrNoResult] of an action that never started because the Proxmox VE API could
// not be loaded. The error is temporary if a package upgrade is in progress.
var ErrNoAPI = fmt.Errorf("%w: the API is not available", ErrNoResult)

// LockBackup is the lock that a backup job writes into the configuration of a guest. A job that has found the guest
// running starts it again if it has ended in the meantime.
const LockBackup = "backup"

// Guest is the actual state of a service's guest on one node, independent of what was
// ordered and what the API returned.
type Guest struct {
	Runs bool   // it runs there
	Here bool   // its configuration is there
	Lock string // the lock in that configuration, such as backup or migrate; "" for none
}
