package feasible

import (
	"fmt"

	"pveha/internal/ha"
)

// runStates has the kind of fault for each state of QEMU in which a VM does not run (qapi/run-state.json). pvestatd
// reports that state in place of "running" (pve-manager, Service/pvestatd.pm update_qemu_status).
var runStates = map[string]FaultKind{
	"guest-panicked": Halted, "internal-error": Halted, ioError: Halted, "watchdog": Halted,

	"debug": Paused, "finish-migrate": Paused, "inmigrate": Paused, "paused": Paused, "postmigrate": Paused,
	"prelaunch": Paused, "restore-vm": Paused, "save-vm": Paused, "shutdown": Paused, "suspended": Paused,
}

const ioError = "io-error"

// FaultOfRunState returns the fault of a started VM with a state of QEMU and a lock in its configuration, or "" if
// it has none.
//
// A backup or a snapshot pauses a VM while it holds its lock. The lock of a migration is no such explanation: while HA
// migrates a VM, its service is not in the state started, so the lock was left by a migration that broke off.
func FaultOfRunState(state, lock string) FaultKind {
	kind := runStates[state]
	pausedByTask := kind == Paused && lock != "" && lock != ha.LockMigrate
	if pausedByTask {
		return ""
	}
	return kind
}

// runState returns the state of a VM's QEMU, or "" if that is not known.
func (c *Cluster) runState(sid ha.SID, node string) string {
	if row, sent := c.row(guestRow, sid.Name()); c.isRecent(sent) {
		return row[guestStatus]
	}
	if c.host(node).health[sid].Verdict == ha.VerdictIOError {
		return ioError
	}
	return ""
}

// examineRunState finds a started VM whose process exists but does not run the guest. The LRM deals with a stopped one.
func (s *survey) examineRunState(sid ha.SID, node string) {
	if sid.Type() != "vm" {
		return
	}
	state := s.runState(sid, node)
	switch kind := runStates[state]; {
	case state == "running", state == "stopped":
	case state == "":
		s.noteGap(sid, Gap{Kind: UnknownRunState, Node: node, Why: noUsagePublished})
	case kind == "":
		s.noteGap(sid, Gap{Kind: UnknownRunState, Node: node, Why: fmt.Sprintf("the state %.40q is not known", state)})
	case kind == Paused && !s.isLoaded(sid) && s.outOfTime():
		s.noteGap(sid, Gap{Kind: UnknownRunState, Node: node, Why: "its files could not be read in time"})
	case kind == Paused && FaultOfRunState(state, s.Lock(sid, node)) == "":
	default:
		s.Faults = append(s.Faults, Fault{SID: sid, Node: node, Kind: kind, Text: "QEMU is in the state '" + state + "'"})
	}
}
