//go:build !faults

package supervise

// injectFault does nothing in the installed programs. See inject.go.
func injectFault(string) {}
