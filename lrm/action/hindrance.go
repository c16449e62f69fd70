package action

import (
	"errors"
	"regexp"

	"pveha/internal/ha"
)

// ErrNoProcess is wrapped by a [NoWorkerError] if the kernel has refused a new process.
var ErrNoProcess = errors.New("no process can be created")

// refusedProcess matches what the Go runtime, os/exec, Perl and Proxmox VE say when the kernel refuses a process or
// a thread.
var refusedProcess = regexp.MustCompile(
	`(?i)failed to create new OS thread|\bfork\b.*(resource temporarily unavailable|cannot allocate memory)`)

// LacksProcesses reports whether an error text says that a process or a thread could not be created.
func LacksProcesses(text string) bool { return refusedProcess.MatchString(text) }

// missingResource matches what Proxmox VE says when a storage or a bridge is not available on the node (pve-storage, Storage.pm
// activate_storage and the plugins of that name; pve-common, Network.pm read_bridge_mtu).
var missingResource = regexp.MustCompile(
	`storage '[^']+' is not online|(unable to|could not) activate storage '|(^|: )mount error: |bridge '[^']+' does not exist`)

// NamesMissingResource reports whether the error text of a start says that a storage or a bridge is not available.
func NamesMissingResource(text string) bool { return missingResource.MatchString(text) }

// Hindered returns the outcome of a start that has failed because of the host, and not because of the guest.
func Hindered(by ha.WaitKind) Outcome { return Outcome{Code: ha.ExitTryAgain, Hindrance: by} }
