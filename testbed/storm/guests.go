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
	"pveha/lrm"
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
	// bare: it came unchecked, and since then the node has had an LRM of the Perl stack without a watchdog.
	bare bool
	// exposed means that it has run outside the care of HA, and that its LRM has not had the time to
	// protect it since.
	exposed bool
	// outdated means that an LRM of the Perl stack has started it after its configuration was moved to another
	// node, by files that lack that move.
	outdated bool
	ailment  ailment // "": it is well
}

// run starts a guest on the node.
func (n *node) run(sid ha.SID) { n.runAs(&machine{sid: sid}) }

func (n *node) runAs(m *machine) {
	sid := m.sid
	if !n.power || n.guests[sid] != nil {
		return
	}
	m.node, m.since, n.guests[sid] = n, n.c.loop.Now(), m
	n.note("guest", "%s runs", sid)
	n.c.audit.runs(sid, n)
}

// end stops a guest.
func (n *node) end(sid ha.SID, how string) {
	if n.guests[sid] == nil {
		return
	}
	delete(n.guests, sid)
	n.note("guest", "%s %s", sid, how)
	if n.lrm != nil {
		n.lrm.wake()
	}
}

// watcher reports to the LRM which guests run, like the agent's watcher.
type watcher struct{ node *node }

// Alive implements [lrmpve.Guests].
func (w watcher) Alive(sid ha.SID) (alive, known bool) { return w.node.guests[sid] != nil, true }

// Processes implements [lrmpve.Guests].
func (w watcher) Processes() ([]ha.SID, error) { return slices.Sorted(maps.Keys(w.node.guests)), nil }

// RunState implements [lrmpve.Guests].
func (w watcher) RunState(ha.SID) string { return ha.RunStateRunning }

// Kill implements [lrmpve.Guests].
func (w watcher) Kill(sid ha.SID) error {
	w.node.end(sid, "is killed")
	return nil
}

// Changed implements [lrmpve.Guests]. It is not needed, because the daemon is woken
// directly.
func (w watcher) Changed() <-chan struct{} { return nil }

// Ended implements [lrmpve.Guests].
func (w watcher) Ended() []ha.SID { return nil }

// agent acts on the guests of a node, in the process of a worker.
type agent struct{ *process }

var _ lrm.Agent = agent{}

// How long actions on a guest take. Some take much longer: the guest does not react,
// the storage hangs, or there is a lot of memory to copy.
const (
	lookTime     = 100 * time.Millisecond
	startTime    = 3 * time.Second
	stopTime     = 8 * time.Second
	copyTime     = 12 * time.Second
	cleanupTime  = 2 * time.Second
	slowFactor   = 15
	slowOneIn    = 12
	failureOneIn = 60
)

// take waits for the duration of an action.
func (a agent) take(typical time.Duration) { a.Pause(a.duration(typical)) }

func (a agent) duration(typical time.Duration) time.Duration {
	d := a.between(typical/10, typical)
	if a.rand.IntN(slowOneIn) == 0 {
		d *= slowFactor
	}
	return d
}

func (a agent) fails() bool { return !a.node.c.history.Benign && a.rand.IntN(failureOneIn) == 0 }

// Handles implements [lrm.Agent].
func (a agent) Handles(serviceType string) bool { return serviceType == "vm" || serviceType == "ct" }

// Running implements [lrm.Agent].
func (a agent) Running(sid ha.SID) (bool, error) {
	a.Pause(a.upTo(lookTime))
	for a.node.c.inHand[sid] && a.name != namePerson { // the task of a person has locked it
		a.Pause(time.Second)
	}
	return a.node.guests[sid] != nil, nil
}

// Look implements [lrm.Agent]. Only one worker at a time acts on a guest.
func (a agent) Look(sid ha.SID) (ha.Guest, error) {
	runs, err := a.Running(sid)
	if err != nil {
		return ha.Guest{}, err
	}
	err = a.here(sid)
	if err != nil && !errors.Is(err, syscall.ENOENT) {
		return ha.Guest{}, err
	}
	return ha.Guest{Runs: runs, Here: err == nil}, nil
}

// here checks that the configuration of the guest is on this node.
func (a agent) here(sid ha.SID) error {
	name, err := guest.ConfigName(sid, a.node.name)
	if err != nil {
		return err
	}
	if _, err := mount(a).ReadFile(name); err != nil {
		return fmt.Errorf("Configuration file '%s': %w", name, err)
	}
	return nil
}

// Start implements [lrm.Agent].
func (a agent) Start(sid ha.SID, _ bool) error {
	if err := a.here(sid); err != nil {
		return err
	}
	a.take(startTime)
	if c := a.node.c; c.loop.Now() < c.startsFail[sid] {
		c.mayFail[sid] = false
	} else if !a.fails() {
		owner := a.node.c.audit.movedTo[sid]
		a.node.runAs(&machine{sid: sid, outdated: a.node.stacks[nameLRM] == Perl && owner != "" && owner != a.node.name})
	}
	return nil
}

// Shutdown implements [lrm.Agent].
func (a agent) Shutdown(sid ha.SID, timeout string) error {
	if err := a.here(sid); err != nil {
		return err
	}
	d := a.duration(stopTime)
	if limit, err := strconv.Atoi(timeout); err == nil && a.node.c.hasPolicies() { // kept histories go by stops that ignore it
		d = min(d, time.Duration(limit+1)*time.Second)
	}
	a.Pause(d)
	if a.node.c.loop.Now() < a.node.stopsFailUntil { // as with a process that hangs in its storage
		a.node.c.mayFail[sid] = false
		return nil
	}
	a.node.end(sid, "is stopped")
	return nil
}

// Halt implements [lrm.Agent].
func (a agent) Halt(sid ha.SID) error { return a.Shutdown(sid, "") }

// Migrate implements [lrm.Agent]. A running VM is copied while it runs. Then its
// configuration is moved, which determines its node; then the copy starts, and the
// source cleans up. This is the order of qemu-server's migration.
func (a agent) Migrate(sid ha.SID, target string, online bool, _ ha.MigrateOptions) (moved bool, err error) {
	to := a.node.c.byName[target]
	from, err := guest.ConfigName(sid, a.node.name)
	if err != nil {
		return false, err
	}
	dest, _ := guest.ConfigName(sid, target)
	running := a.node.guests[sid] != nil
	online = online && running && sid.Type() == "vm"
	if running && !online {
		if err := a.Shutdown(sid, ""); err != nil || a.node.guests[sid] != nil {
			return false, err
		}
	}
	a.log("info moves %s to %s", sid, target)
	// A live migration needs a tunnel, which a target without quorum refuses (mtunnel in qemu-server's qm.pm).
	begin, refused := a.node.c.loop.Now(), to == nil || !to.emu.Quorate()
	a.take(copyTime)
	// The copy of a running VM is in the memory of the target, and does not survive its reset.
	if a.fails() || to == nil || to.mux == nil || !a.node.c.reaches(a.node, to) || online && (refused || to.booted > begin) {
		a.log("err migration of %s aborted", sid)
		return false, nil
	}
	if online {
		a.node.end(sid, "pauses to go on at "+target)
	}
	err = mount(a).Rename(from, dest)
	switch {
	case errors.Is(err, syscall.ENOENT):
		return false, err
	case err != nil:
		a.log("err could not move the configuration of %s: %v", sid, err)
		return false, nil
	}
	if online {
		to.run(sid)
		if m := to.guests[sid]; m != nil {
			m.unchecked = a.node.stacks[nameLRM] == Perl
			m.bare = m.unchecked && to.isBare()
		}
	}
	a.take(cleanupTime)
	return true, nil
}

// CheckTarget accepts every node.
func (a agent) CheckTarget(ha.SID, string, bool) error { return nil }
