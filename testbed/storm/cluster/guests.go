package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"syscall"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/testbed/cfsemu"
	"pveha/testbed/storm/scenario"
)

// Instance is a guest that runs on a node.
type Instance struct {
	SID   ha.SID
	Node  *Node
	Since time.Duration
	// Unchecked means that the Perl stack has moved the running guest here. Its CRM and
	// LRM do not check whether the LRM of the target is alive (manage_resources in its
	// LRM.pm).
	Unchecked bool
	// Unwatched means that the LRM of the target had no watchdog open when the Perl stack moved the guest here.
	Unwatched bool
	// Unmanaged means that the guest has run outside HA management, and that its LRM has not yet
	// had time to protect it.
	Unmanaged bool
	// Unlisted is when the manager status in the replica of its node last lacked this unmanaged guest.
	Unlisted time.Duration
	// Culprit is the stack to blame for a double run of this copy, or "". See blame.go.
	Culprit scenario.Stack
	Paused  bool       // by the administrator
	Fault   GuestFault // "": it is well
	// TakenByPerl means that a Perl master has taken its configuration while it ran, and that it has not had both its
	// configuration and a watchdog since.
	TakenByPerl bool
	// UnreportedPause means that it has been paused ever since a Perl LRM has migrated it here. That LRM does not report a pause.
	UnreportedPause bool
}

// RunGuest starts a guest on the node.
func (n *Node) RunGuest(sid ha.SID) { n.runAs(&Instance{SID: sid}) }

func (n *Node) runAs(m *Instance) {
	sid := m.SID
	if !n.Power || n.HasProcess(sid) {
		return
	}
	m.Node, m.Since, n.Guests[sid] = n, n.Cluster.Loop.Now(), m
	n.logf("guest", "%s runs", sid)
	delete(n.Disks.Killed, sid)
	n.unverified[sid] = true
	n.Cluster.Paused[sid] = m.Paused
	for _, other := range n.Cluster.Nodes {
		if h := other.IdleQEMUs[sid]; h != nil {
			h.Stale = true
		}
	}
	n.Cluster.Observer.GuestRuns(m)
}

// HasProcess reports whether a guest has a process on the node, even a QEMU that is not running the
// guest.
func (n *Node) HasProcess(sid ha.SID) bool { return n.Guests[sid] != nil || n.IdleQEMUs[sid] != nil }

func (n *Node) runState(sid ha.SID) string {
	switch h, m := n.IdleQEMUs[sid], n.Guests[sid]; {
	case h != nil:
		return h.State
	case m != nil && m.Paused:
		return ha.RunStatePaused
	}
	return ha.RunStateRunning
}

// EndGuest stops a guest.
func (n *Node) EndGuest(sid ha.SID, how string) {
	if !n.HasProcess(sid) {
		return
	}
	if n.Guests[sid] != nil {
		n.Ended[sid] = n.Cluster.Loop.Now()
	}
	delete(n.Guests, sid)
	delete(n.IdleQEMUs, sid)
	n.logf("guest", "%s %s", sid, how)
	if n.LRM != nil {
		n.LRM.wake()
	}
}

// guestWatcher reports to the LRM which guests run, like the agent's watcher.
type guestWatcher struct{ node *Node }

// Alive implements [lrmpve.Guests].
func (w guestWatcher) Alive(sid ha.SID) (alive, known bool) { return w.node.HasProcess(sid), true }

// Processes implements [lrmpve.Guests].
func (w guestWatcher) Processes() ([]ha.SID, error) {
	return slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(w.node.Guests)), maps.Keys(w.node.IdleQEMUs)))), nil
}

// RunState implements [lrmpve.Guests].
func (w guestWatcher) RunState(sid ha.SID) string { return w.node.runState(sid) }

// Kill implements [lrmpve.Guests].
func (w guestWatcher) Kill(sid ha.SID) error {
	w.node.Cluster.Observer.Kills(w.node, sid)
	w.node.KillGuest(sid, "is killed")
	return nil
}

// Changed implements [lrmpve.Guests]. It is not needed, because the daemon is woken
// directly.
func (w guestWatcher) Changed() <-chan struct{} { return nil }

// TakeEnded implements [lrmpve.Guests].
func (w guestWatcher) TakeEnded() []ha.SID { return nil }

// Agent acts on the guests of a node, in the process of a worker.
type Agent struct{ *Process }

var _ action.Agent = Agent{}

// How long actions on a guest take. Some take much longer: the guest does not react,
// the storage hangs, or there is a lot of memory to copy.
const (
	lookTime     = 100 * time.Millisecond
	startTime    = 3 * time.Second
	stopTime     = 8 * time.Second
	copyTime     = 12 * time.Second
	slowFactor   = 15
	slowOneIn    = 12
	failureOneIn = 60
)

// take waits for the duration of an action.
func (a Agent) take(typical time.Duration) { a.Pause(a.duration(typical)) }

func (a Agent) duration(typical time.Duration) time.Duration {
	d := a.between(typical/10, typical)
	if a.rand.IntN(slowOneIn) == 0 && a.Host.Cluster.Scenario.Steady == 0 {
		d *= slowFactor
	}
	return d
}

func (a Agent) fails() bool {
	h := a.Host.Cluster.Scenario
	return !h.Benign && h.Steady == 0 && a.rand.IntN(failureOneIn) == 0
}

// Handles implements [action.Agent].
func (a Agent) Handles(serviceType string) bool { return serviceType == "vm" || serviceType == "ct" }

// Running implements [action.Agent].
func (a Agent) Running(sid ha.SID) (bool, error) {
	a.Pause(a.upTo(lookTime))
	for a.Host.Cluster.HeldByAdmin[sid] && a.Name != NameAdmin { // the task of the administrator has locked it
		a.Pause(time.Second)
	}
	return a.Host.HasProcess(sid), nil
}

// Look implements [action.Agent]. Only one worker at a time acts on a guest, and it waits for the task of the last.
func (a Agent) Look(sid ha.SID) (ha.Guest, error) {
	a.awaitTask(sid)
	runs, err := a.Running(sid)
	if err != nil {
		return ha.Guest{}, err
	}
	a.Host.verifyStop(sid)
	_, text, err := a.config(sid)
	// The real agent uses Exists of pmxcfsio, which does not report a file as absent while pmxcfs
	// is not mounted.
	if err != nil && (!errors.Is(err, syscall.ENOENT) || a.Host.Emu.State() != cfsemu.StateRunning) {
		return ha.Guest{}, err
	}
	return ha.Guest{Runs: runs, Here: err == nil, Lock: LockIn(text)}, nil
}

// config reads the configuration of the guest on this node.
func (a Agent) config(sid ha.SID) (name string, text []byte, err error) {
	if name, err = guest.ConfigName(sid, a.Host.Name); err != nil {
		return "", nil, err
	}
	if text, err = mount(a).ReadFile(name); err != nil {
		return "", nil, fmt.Errorf("Configuration file '%s': %w", name, err)
	}
	return name, text, nil
}

// Start implements [action.Agent].
func (a Agent) Start(sid ha.SID, _ bool) error {
	if err := a.unlocked(sid); err != nil {
		return err
	}
	task := a.BeginTask(a.Host, TaskStart, sid)
	a.take(startTime)
	a.Host.Disks.await(a.Process)
	switch c := a.Host.Cluster; {
	case c.Loop.Now() < c.StartsFail[sid]:
		c.MayFail[sid] = false
	case a.Host.refusesAfterUpdate(sid):
		c.MayFail[sid], task.Error = false, noKVM
	case a.failsAtObstacle(sid, task):
	case a.fails():
		a.Host.noteFailedStart(sid, false)
	default:
		a.Host.RunGuest(sid)
	}
	task.End(a.Host.HasProcess(sid))
	if task.Error != "" {
		return errors.New(task.Error)
	}
	return nil
}

// Shutdown implements [action.Agent].
func (a Agent) Shutdown(sid ha.SID, timeout string) error {
	if err := a.unlocked(sid); err != nil {
		return err
	}
	return a.stop(sid, timeout)
}

// ShutdownCleanly implements [action.CleanStopper]. Without forceStop, vm_shutdown in PVE/API2/Qemu.pm refuses a paused VM, and
// _do_vm_stop in PVE/QemuServer.pm leaves one running that needs longer than the timeout.
func (a Agent) ShutdownCleanly(sid ha.SID, timeout string) error {
	if err := a.unlocked(sid); err != nil {
		return err
	}
	if a.Host.runState(sid) != ha.RunStateRunning {
		return errors.New("VM is paused - cannot shutdown")
	}
	seconds, err := strconv.Atoi(timeout)
	if err != nil {
		return err
	}
	task := a.BeginTask(a.Host, TaskStop, sid)
	needed, limit := a.duration(stopTime), time.Duration(seconds)*time.Second
	a.Pause(min(needed, limit))
	a.Host.Disks.await(a.Process)
	if needed <= limit && a.Host.Cluster.Loop.Now() >= a.Host.StopsFailUntil {
		a.Host.EndGuest(sid, "is stopped")
	}
	task.End(!a.Host.HasProcess(sid))
	return nil
}

func (a Agent) stop(sid ha.SID, timeout string) error {
	task := a.BeginTask(a.Host, TaskStop, sid)
	defer func() { task.End(!a.Host.HasProcess(sid)) }()
	d := a.duration(stopTime)
	if limit, err := strconv.Atoi(timeout); err == nil {
		d = min(d, time.Duration(limit+1)*time.Second)
	}
	a.Pause(d)
	a.Host.Disks.await(a.Process)
	if a.Host.Cluster.Loop.Now() < a.Host.StopsFailUntil { // as with a process that hangs in its storage
		a.Host.Cluster.MayFail[sid] = false
		return nil
	}
	a.Host.EndGuest(sid, "is stopped")
	return nil
}

// Halt implements [action.Agent].
func (a Agent) Halt(sid ha.SID) error {
	if _, _, err := a.config(sid); err != nil {
		return err
	}
	return a.stop(sid, "")
}

// CheckTarget accepts every node.
func (a Agent) CheckTarget(ha.SID, string, bool) error { return nil }
