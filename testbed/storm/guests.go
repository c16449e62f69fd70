package storm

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
)

// machine is a guest that runs on a node.
type machine struct {
	sid   ha.SID
	node  *node
	since time.Duration
	// unchecked means that the Perl stack has moved the running guest here. Its CRM and
	// LRM do not check whether the LRM of the target is alive (manage_resources in its
	// LRM.pm).
	unchecked bool
	// unmanaged means that the guest has run outside HA management, and that its LRM has not yet
	// had time to protect it.
	unmanaged bool
	// unlisted is when the manager status in the replica of its node last lacked this unmanaged guest.
	unlisted time.Duration
	// culprit is the stack to blame for a double run of this copy, or "". See blame.go.
	culprit Stack
	paused  bool    // by the administrator
	ailment ailment // "": it is well
}

// run starts a guest on the node.
func (n *node) run(sid ha.SID) { n.runAs(&machine{sid: sid}) }

func (n *node) runAs(m *machine) {
	sid := m.sid
	if !n.power || n.hasProcess(sid) {
		return
	}
	m.node, m.since, n.guests[sid] = n, n.c.loop.Now(), m
	n.note("guest", "%s runs", sid)
	delete(n.disks.killed, sid)
	n.c.paused[sid] = m.paused
	for _, other := range n.c.nodes {
		if h := other.husks[sid]; h != nil {
			h.stale = true
		}
	}
	n.c.observer.GuestRuns(m)
}

// hasProcess reports whether a guest has a process on the node, even a QEMU that is not running the
// guest.
func (n *node) hasProcess(sid ha.SID) bool { return n.guests[sid] != nil || n.husks[sid] != nil }

func (n *node) runState(sid ha.SID) string {
	switch h, m := n.husks[sid], n.guests[sid]; {
	case h != nil:
		return h.state
	case m != nil && m.paused:
		return ha.RunStatePaused
	}
	return ha.RunStateRunning
}

// end stops a guest.
func (n *node) end(sid ha.SID, how string) {
	if !n.hasProcess(sid) {
		return
	}
	if n.guests[sid] != nil {
		n.ended[sid] = n.c.loop.Now()
	}
	delete(n.guests, sid)
	delete(n.husks, sid)
	n.note("guest", "%s %s", sid, how)
	if n.lrm != nil {
		n.lrm.wake()
	}
}

// watcher reports to the LRM which guests run, like the agent's watcher.
type watcher struct{ node *node }

// Alive implements [lrmpve.Guests].
func (w watcher) Alive(sid ha.SID) (alive, known bool) { return w.node.hasProcess(sid), true }

// Processes implements [lrmpve.Guests].
func (w watcher) Processes() ([]ha.SID, error) {
	return slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(w.node.guests)), maps.Keys(w.node.husks)))), nil
}

// RunState implements [lrmpve.Guests].
func (w watcher) RunState(sid ha.SID) string { return w.node.runState(sid) }

// Kill implements [lrmpve.Guests].
func (w watcher) Kill(sid ha.SID) error {
	w.node.c.observer.Kills(w.node, sid)
	w.node.kill(sid, "is killed")
	return nil
}

// Changed implements [lrmpve.Guests]. It is not needed, because the daemon is woken
// directly.
func (w watcher) Changed() <-chan struct{} { return nil }

// TakeEnded implements [lrmpve.Guests].
func (w watcher) TakeEnded() []ha.SID { return nil }

// agent acts on the guests of a node, in the process of a worker.
type agent struct{ *process }

var _ action.Agent = agent{}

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
func (a agent) take(typical time.Duration) { a.Pause(a.duration(typical)) }

func (a agent) duration(typical time.Duration) time.Duration {
	d := a.between(typical/10, typical)
	if a.rand.IntN(slowOneIn) == 0 && a.node.c.history.Steady == 0 {
		d *= slowFactor
	}
	return d
}

func (a agent) fails() bool {
	h := a.node.c.history
	return !h.Benign && h.Steady == 0 && a.rand.IntN(failureOneIn) == 0
}

// Handles implements [action.Agent].
func (a agent) Handles(serviceType string) bool { return serviceType == "vm" || serviceType == "ct" }

// Running implements [action.Agent].
func (a agent) Running(sid ha.SID) (bool, error) {
	a.Pause(a.upTo(lookTime))
	for a.node.c.inHand[sid] && a.name != namePerson { // the task of the administrator has locked it
		a.Pause(time.Second)
	}
	return a.node.hasProcess(sid), nil
}

// Look implements [action.Agent]. Only one worker at a time acts on a guest, and it waits for the task of the last.
func (a agent) Look(sid ha.SID) (ha.Guest, error) {
	a.awaitTask(sid)
	runs, err := a.Running(sid)
	if err != nil {
		return ha.Guest{}, err
	}
	_, text, err := a.config(sid)
	// The real agent uses Exists of pmxcfsio, which does not report a file as absent while pmxcfs
	// is not mounted.
	if err != nil && (!errors.Is(err, syscall.ENOENT) || a.node.emu.State() != cfsemu.StateRunning) {
		return ha.Guest{}, err
	}
	return ha.Guest{Runs: runs, Here: err == nil, Lock: lockIn(text)}, nil
}

// config reads the configuration of the guest on this node.
func (a agent) config(sid ha.SID) (name string, text []byte, err error) {
	if name, err = guest.ConfigName(sid, a.node.name); err != nil {
		return "", nil, err
	}
	if text, err = mount(a).ReadFile(name); err != nil {
		return "", nil, fmt.Errorf("Configuration file '%s': %w", name, err)
	}
	return name, text, nil
}

// Start implements [action.Agent].
func (a agent) Start(sid ha.SID, _ bool) error {
	if err := a.unlocked(sid); err != nil {
		return err
	}
	a.take(startTime)
	a.node.disks.await(a.process)
	if c := a.node.c; c.loop.Now() < c.startsFail[sid] {
		c.mayFail[sid] = false
	} else if !a.fails() {
		a.node.run(sid)
	}
	return nil
}

// Shutdown implements [action.Agent].
func (a agent) Shutdown(sid ha.SID, timeout string) error {
	if err := a.unlocked(sid); err != nil {
		return err
	}
	return a.stop(sid, timeout)
}

func (a agent) stop(sid ha.SID, timeout string) error {
	d := a.duration(stopTime)
	if limit, err := strconv.Atoi(timeout); err == nil && a.node.c.hasPolicies { // saved histories without policies rely on stops that ignore the timeout
		d = min(d, time.Duration(limit+1)*time.Second)
	}
	a.Pause(d)
	a.node.disks.await(a.process)
	if a.node.c.loop.Now() < a.node.stopsFailUntil { // as with a process that hangs in its storage
		a.node.c.mayFail[sid] = false
		return nil
	}
	a.node.end(sid, "is stopped")
	return nil
}

// Halt implements [action.Agent].
func (a agent) Halt(sid ha.SID) error {
	if _, _, err := a.config(sid); err != nil {
		return err
	}
	return a.stop(sid, "")
}

// CheckTarget accepts every node.
func (a agent) CheckTarget(ha.SID, string, bool) error { return nil }
