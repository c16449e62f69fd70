package cluster

import (
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm/action"
)

// Observer is told what really happens in a cluster. Its methods are called at the moment of each event, before
// or after it as their tense says. They take no simulated time.
type Observer interface {
	NodeObserver
	FileObserver
	GuestObserver
	DaemonObserver
	// Status returns the manager status that was written last or has won a join, or nil if there is none yet.
	Status() *ha.ManagerStatus
}

// NodeObserver follows the machines and their watchdogs.
type NodeObserver interface {
	SwitchedOn(n *Node)
	SwitchedOff(n *Node)
	// Resets is called when a watchdog or a fence device is about to end everything on a node.
	Resets(n *Node, why string)
	// SwitchesOff is called when a CRM starts a fence agent to switch a node off.
	SwitchesOff(by, target *Node)
	// HitsWrongNode is called when a miswired device is about to switch off another node than its own.
	HitsWrongNode(by, victim *Node)
	// Suffers is called when a fault of the node itself begins.
	Suffers(n *Node, lasts time.Duration)
	// RestartsCluster is called when the administrator restarts corosync or pmxcfs.
	RestartsCluster(n *Node)
	UpdatesWatchdog(p *Process)
	ClosesWatchdog(p *Process)
	// WatchdogExpired is called when the multiplexer gives up on a silent daemon.
	WatchdogExpired(n *Node, p *Process)
	// StopBegins and StopConfirmed enclose the stop of all guests by an isolated node.
	StopBegins(n *Node)
	StopConfirmed(n *Node)
}

// FileObserver follows the files and locks of pmxcfs.
type FileObserver interface {
	Written(p *Process, name string, data []byte)
	// StatusChanged follows Written if the manager status has changed in more than its time.
	StatusChanged(p *Process, status *ha.ManagerStatus)
	// StatusRead is called with the manager status that the change recorder of a node has found.
	StatusRead(n *Node, status *ha.ManagerStatus)
	// Moved is called when the configuration of a guest was moved from one node to another.
	Moved(p *Process, sid ha.SID, from, to string)
	LockTaken(p *Process, path string)
	RemovesLock(p *Process, path string, lock *HeldLock)
}

// GuestObserver follows the guests, and the workers that act on them.
type GuestObserver interface {
	GuestRuns(m *Instance)
	// Resumes is called when the paused QEMU of a migration is about to run its guest as the instance m.
	Resumes(n *Node, m *Instance, qemu *IdleQEMU)
	// MigrationCrashed is called when a live migration has crashed its guest.
	MigrationCrashed(sid ha.SID)
	// UpdateHarms is called when a bad update shows on a node.
	UpdateHarms(n *Node, what string)
	// PowersOff is called when a guest shuts itself down.
	PowersOff(sid ha.SID)
	StartsWorker(n *Node, cmd action.Command)
	WorkerResumed(n *Node, sid ha.SID)
	// Restarted is called when a worker has ended a guest that failed its health check.
	Restarted(m *Instance)
	Kills(n *Node, sid ha.SID)
	// The last three are the steps of an evacuation that end a guest.
	KillsToMove(n *Node, sid ha.SID)
	StopsToHandOver(n *Node, sid ha.SID)
	StopsToMigrate(n, to *Node, sid ha.SID)
}

// DaemonObserver follows what the daemons report.
type DaemonObserver interface {
	Logged(d *Daemon, e ha.Entry)
	Recorded(e history.Event)
	// Notified is called with the text of a notification about fencing.
	Notified(from *Node, text string)
	// TookOver is called by a pve-ha-go CRM that becomes master, with the status from which it continues.
	TookOver(status *ha.ManagerStatus)
	// StatusAcknowledged is called when a pve-ha-go master learns that its status was written.
	StatusAcknowledged(master *Daemon, status *ha.ManagerStatus)
}
