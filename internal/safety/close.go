package safety

import (
	"slices"

	"pveha/internal/ha"
)

// ClosePermit allows a daemon to close its watchdog. It has to be used at once, before the daemon reads or starts anything.
type ClosePermit struct{ isGranted bool }

// Check returns a [*Violation] unless a rule has granted the permit.
func (p ClosePermit) Check() error {
	if !p.isGranted {
		return violated(closeAct, "there is no permit")
	}
	return nil
}

// Close closes the watchdog.
func (p ClosePermit) Close(watchdog ha.Watchdog) error {
	if err := p.Check(); err != nil {
		return err
	}
	return watchdog.Close()
}

const closeAct = "to close the watchdog"

// CloseFacts is what an LRM knows about its open watchdog. [PermitLRMClose] calls the methods in this order, each at most once.
type CloseFacts interface {
	// Guests returns the guests that any master may count as managed, and that have a process here or may get one at any
	// moment. known is false while the LRM lacks what its dead predecessor knew.
	Guests() (guests []ha.SID, known bool)
	// Status returns the manager status that the LRM has read last, or nil if that read has failed.
	Status() *ha.ManagerStatus
	// HasStray reports whether one of the guests may run here although the files place it on another node.
	HasStray(guests []ha.SID) bool
	// IsReplicated reports whether every possible quorum is known to have that status, or a later one.
	IsReplicated() bool
	// IsHeld reports whether an absent peer may continue alone, with files that rely on this watchdog.
	IsHeld() bool
}

// CloseRefusal is why an LRM has to keep its watchdog open.
type CloseRefusal int

// The results of [PermitLRMClose].
const (
	MayClose CloseRefusal = iota
	GuestsUnknown
	StatusUnknown
	MasterRelies
	StrayMayRun
	NotReplicated
	PeerRelies
)

// PermitLRMClose is the rule for the watchdog of the LRM on node.
//
// A master that obtains the agent lock concludes that all protected guests of the node have stopped, and starts them elsewhere.
// The watchdog must therefore stay open while a guest runs here that any present or future master may consider protected.
func PermitLRMClose(node string, facts CloseFacts) (ClosePermit, CloseRefusal) {
	guests, known := facts.Guests()
	if !known {
		return ClosePermit{}, GuestsUnknown
	}
	if refusal := checkReleased(node, guests, facts); refusal != MayClose {
		return ClosePermit{}, refusal
	}
	if facts.IsHeld() {
		return ClosePermit{}, PeerRelies
	}
	return ClosePermit{isGranted: true}, MayClose
}

// checkReleased decides whether the guests may keep running without the watchdog.
//
// It is not enough that the local manager status releases them, for example by freezing them. That write may have reached only
// a minority of the nodes, and the others could elect a master that has never seen it.
func checkReleased(node string, guests []ha.SID, facts CloseFacts) CloseRefusal {
	if len(guests) == 0 {
		return MayClose
	}
	switch status := facts.Status(); {
	case status == nil || status.MasterNode == "":
		return StatusUnknown
	case slices.ContainsFunc(guests, func(sid ha.SID) bool { return ReliesOnWatchdog(status, sid, node) }):
		return MasterRelies
	case facts.HasStray(guests): // other nodes start it once this node has been silent for its self-fencing timeout
		return StrayMayRun
	case !facts.IsReplicated():
		return NotReplicated
	}
	return MayClose
}

// ReliesOnWatchdog reports whether a manager status relies on the watchdog of node for a guest that runs there.
func ReliesOnWatchdog(status *ha.ManagerStatus, sid ha.SID, node string) bool {
	switch s := status.ServiceStatus[sid]; {
	case s == nil:
		return false
	case s.Node == node && status.IsProtected(sid):
		return true
	case status.Disarm != nil:
		return false
	default: // a master that keeps no flags relies on it for every active service
		concernsNode := s.Node == node || s.Target == node
		return concernsNode && s.State.Active()
	}
}

// PermitMasterClose is the rule for the watchdog of a CRM. That watchdog protects no guest. It keeps a master that hangs from
// continuing its round after another one has taken over. So the term of this CRM must have ended, unless HA is fully disarmed. The
// master opens it again before it takes a configuration.
func PermitMasterClose(termHasEnded, isDisarmed bool) (ClosePermit, error) {
	if !termHasEnded && !isDisarmed {
		return ClosePermit{}, violated(closeAct, "this CRM is still the master")
	}
	return ClosePermit{isGranted: true}, nil
}

// PermitReplacement is the rule for a watchdog whose update has failed, which means that the multiplexer has died or hangs. Closing
// that connection removes no protection: the device is no longer fed, and resets the node if its driver outlasts the multiplexer. A
// daemon without services therefore replaces it, in case a new multiplexer has started. One with services keeps it, and stays
// with that reset.
func PermitReplacement(isInUse bool) (permit ClosePermit, isGranted bool) {
	return ClosePermit{isGranted: !isInUse}, !isInUse
}
