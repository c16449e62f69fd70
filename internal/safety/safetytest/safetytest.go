// Package safetytest gives permits to the tests of code that only carries out an act. A test binary that imports it panics at a
// violated assertion.
package safetytest

import (
	"pveha/internal/ha"
	"pveha/internal/safety"
)

func init() { safety.PanicOnViolation() }

// Start returns the permit to start a guest.
func Start(sid ha.SID) safety.StartPermit { return safety.DelegatedStart(sid) }

// Close returns a permit to close a watchdog.
func Close() safety.ClosePermit {
	permit, _ := safety.PermitReplacement(false)
	return permit
}
