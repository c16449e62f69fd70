package action

import (
	"errors"
	"fmt"

	"pveha/internal/ha"
)

// A move follows two rules:
//
//   - A guest is killed for a storage fault only if requests to its own disk hang or fail.
//   - A guest is not stopped before it is established that it can leave the node.
//
// The API moves a guest only if it reaches the target by ssh and can deactivate the guest's volumes. If a fault
// prevents either, the LRM hands the configuration over itself, which needs only the cluster file system.

// Evacuator is implemented by an [Agent] that can move a guest despite a lost link or storage. The methods whose names
// begin with Check change nothing, and return the reason if something is not possible.
type Evacuator interface {
	// UsesStorage reports whether a guest has a disk on one of the storages.
	UsesStorage(sid ha.SID, storages []string) (bool, error)
	// TestDisks finds out how the disks of a running guest on these storages behave now. The guest must have move-after.
	TestDisks(sid ha.SID, storages []string) DiskResult
	// CheckSSH returns an error only if the target is known to be unreachable.
	CheckSSH(sid ha.SID, target string) error
	// CheckStop checks that the stop of a running guest could be verified now. The error is a [HangingVolumeError] if
	// it is known that it could not.
	CheckStop(sid ha.SID) error
	// CheckHandOver checks that the configuration is all that has to move, and that moving it harms no other guest.
	CheckHandOver(sid ha.SID, target string, lostStorages []string) error
	// StopToMove shuts a guest down, and verifies that.
	StopToMove(sid ha.SID) error
	// KillToMove kills a guest without the API, and verifies that.
	KillToMove(sid ha.SID) error
	// HandOver moves the configuration of a guest whose stop is verified.
	HandOver(sid ha.SID, target string) error
}

// HangingVolumeError means that a volume of a running guest has not answered a flush.
type HangingVolumeError struct{ Path string }

func (e HangingVolumeError) Error() string {
	return fmt.Sprintf("its stop could not be verified, because %q cannot be flushed", e.Path)
}

// DiskResult is the result of [Evacuator.TestDisks].
type DiskResult int

// The results of a test.
const (
	DisksUnknown DiskResult = iota // the guest sends no request, and its disks cannot be tested safely
	DisksWork
	DisksFail
)

// move moves a guest whose state is g.
func (x *execution) move(g ha.Guest) error {
	evacuator, can := x.agent.(Evacuator)
	if !can {
		return x.stopAndMove(g.Runs)
	}
	m := mover{execution: x, Evacuator: evacuator, live: g.Runs && x.State == ha.Migrate && x.SID.Type() == "vm"}
	switch {
	case m.live && x.Evacuation == "":
		return x.moveByAPI() // if that fails, the guest keeps running
	case !g.Runs:
		return m.moveStopped()
	case x.Unforced:
		return m.relocate()
	case x.DiskFault.Fault != "" && !m.live:
		return m.leaveFailedDisk()
	case x.Evacuation == ha.LostStorage:
		return m.leftRunning(errDiskWorks)
	}
	return m.moveRunning()
}

// MoveReporter is implemented by an [Agent] whose moves are tasks with a result of their own.
type MoveReporter interface {
	// MigrateAndReport is [Agent.Migrate] with that result.
	MigrateAndReport(sid ha.SID, target string, online bool, options ha.MigrateOptions) (MoveReport, error)
}

// MoveReport says how a move has ended. Its task can fail after the configuration has moved, for example if the VM does
// not resume on the target.
type MoveReport struct {
	Moved     bool
	TaskError string
}

// stopAndMove is moveByAPI, which stops a guest by force if need be. A guest that must be spared that is shut down first.
func (x *execution) stopAndMove(runs bool) error {
	if runs && x.Unforced {
		if err := x.shutDownBeforeMove(); err != nil {
			return err
		}
	}
	return x.moveByAPI()
}

func (x *execution) moveByAPI() error {
	if reporter, can := x.agent.(MoveReporter); can {
		report, err := reporter.MigrateAndReport(x.SID, x.Target, x.State == ha.Migrate, x.Options)
		x.taskError = report.TaskError
		return err
	}
	_, err := x.agent.Migrate(x.SID, x.Target, x.State == ha.Migrate, x.Options)
	return err
}

// mover is a move with an agent that is an [Evacuator].
type mover struct {
	*execution
	Evacuator
	live bool // the API would not stop the guest
}

var (
	errDiskWorks   = errors.New("requests to its disk no longer hang or fail")
	errDiskUnknown = errors.New("its storage has failed, and it is not known whether its own disk works")
)

func (m mover) leftRunning(reason error) error {
	return fmt.Errorf("service %s is left running: %w", m.SID, reason)
}

func (m mover) onLostStorage() (bool, error) {
	if len(m.LostStorages) == 0 {
		return false, nil
	}
	return m.UsesStorage(m.SID, m.LostStorages)
}

// moveStopped moves a guest that does not run, so a failure interrupts nothing.
func (m mover) moveStopped() error {
	lost, err := m.onLostStorage()
	if err != nil {
		return err
	}
	apiFails := lost
	if !lost && m.Evacuation != "" {
		apiFails = m.CheckSSH(m.SID, m.Target) != nil
	}
	if apiFails && m.CheckHandOver(m.SID, m.Target, m.LostStorages) == nil {
		return m.HandOver(m.SID, m.Target)
	}
	return m.moveByAPI()
}

// leaveFailedDisk kills a guest whose disk has failed, because it could not shut down. The evidence may be a few
// seconds old, so a test must confirm it, last of all.
func (m mover) leaveFailedDisk() error {
	if err := m.checkDeparture(); err != nil {
		return m.leftRunning(err)
	}
	if m.TestDisks(m.SID, []string{m.DiskFault.Storage}) != DisksFail {
		return m.leftRunning(errDiskWorks)
	}
	m.log(ha.LevelWarning, "killing service %s, because storage '%s' has failed: %s", m.SID, m.DiskFault.Storage, m.DiskFault.Fault)
	if err := m.KillToMove(m.SID); err != nil {
		return err
	}
	return m.HandOver(m.SID, m.Target)
}

// checkDeparture checks that a running guest can be stopped and handed over.
func (m mover) checkDeparture() error {
	if err := m.CheckHandOver(m.SID, m.Target, m.LostStorages); err != nil {
		return err
	}
	return m.CheckStop(m.SID)
}

// moveRunning moves a running guest of which no disk is known to have failed.
func (m mover) moveRunning() error {
	if m.Evacuation == "" {
		return m.relocate()
	}
	unreachable := m.CheckSSH(m.SID, m.Target)
	if unreachable != nil {
		return m.leaveWithoutSSH(unreachable)
	}
	if !m.live {
		if err := m.CheckStop(m.SID); err != nil { // its storage may be behind the same link
			return m.leftRunning(err)
		}
	}
	return m.moveByAPI()
}

// relocate is an offline move that is not marked as an evacuation. A master before 0.20 does not mark them, and begins
// one as soon as the node reports a failed storage.
func (m mover) relocate() error {
	lost, err := m.onLostStorage()
	if err != nil {
		return err
	}
	if lost && m.TestDisks(m.SID, m.LostStorages) != DisksWork {
		return m.leftRunning(errDiskUnknown)
	}
	if err := m.CheckSSH(m.SID, m.Target); err != nil {
		return m.leftRunning(err)
	}
	if err := m.checkVolumes(); err != nil {
		return m.leftRunning(err)
	}
	return m.stopAndMove(true)
}

// volumeChecks is how often a relocation waits for the flush of a volume. Without a reported fault, the storage is more
// likely to be busy than lost.
const volumeChecks = 3

// checkVolumes returns an error only if a volume is known to hang. The guest would stay down after its stop.
func (m mover) checkVolumes() (err error) {
	for range volumeChecks {
		err = m.CheckStop(m.SID)
		if err == nil {
			return nil
		}
		if !errors.As(err, &HangingVolumeError{}) {
			m.log(ha.LevelWarning, "service %s: its volumes are not checked before the move - %v", m.SID, err)
			return nil
		}
	}
	return err
}

func (m mover) leaveWithoutSSH(unreachable error) error {
	if err := m.checkDeparture(); err != nil {
		return m.leftRunning(fmt.Errorf("%w, and %w", unreachable, err))
	}
	m.log(ha.LevelWarning, "stopping service %s to hand it over, because %v", m.SID, unreachable)
	if err := m.StopToMove(m.SID); err != nil {
		return err
	}
	return m.HandOver(m.SID, m.Target)
}
