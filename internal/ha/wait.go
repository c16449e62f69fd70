package ha

import "fmt"

// Wait is why a guest is down although its service is started. The fields are sorted by their keys.
type Wait struct {
	For   WaitKind `json:"for"`
	Since Epoch    `json:"since"`          // by the wall clock of its node
	What  string   `json:"what,omitempty"` // the lock, the guest or the node
}

// WaitKind is what a guest can wait for.
type WaitKind string

// The kinds.
const (
	WaitLock  WaitKind = "lock"  // in its configuration
	WaitAPI   WaitKind = "api"   // of Proxmox VE, which does not load
	WaitGuest WaitKind = "guest" // that an order policy starts first
	WaitNode  WaitKind = "node"  // that lists the guest
)

// WaitKinds lists them.
var WaitKinds = []WaitKind{WaitLock, WaitAPI, WaitGuest, WaitNode}

// LongWait is after how many seconds people are notified of a wait.
const LongWait = 300

// String returns what follows "waits" or "waiting" in a sentence.
func (w Wait) String() string {
	switch w.For {
	case WaitLock:
		return fmt.Sprintf("for the end of its lock '%.40s'", w.What)
	case WaitAPI:
		return "for the API of Proxmox VE to load"
	case WaitGuest:
		return fmt.Sprintf("until %.100s is ready", w.What)
	case WaitNode:
		return fmt.Sprintf("while node '%.64s' says that the guest may be there", w.What)
	}
	return fmt.Sprintf("for %.40q", w.For)
}

// WaitOf returns why the guest of a started service is down, by the status of the LRM of its node, which
// may be nil.
func (l *LRMStatus) WaitOf(sid SID, s *ServiceStatus) (w Wait, waits bool) {
	if l != nil && s != nil && s.State == Started {
		w, waits = l.Waits[sid]
	}
	return w, waits
}
