package unit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"pveha/etcd/internal/owner"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/lrm/action"
)

// Agent executes one command of the master for a unit.
type Agent struct {
	*driver
	owners  func() (store.Guests, error) // read once, at the first call
	command action.Command
	started bool // Start has succeeded
}

var _ action.Agent = (*Agent)(nil)

// NewAgent returns the agent for a command. The command determines how [Agent.Look] treats a unit
// that is neither up nor down. With the zero command, such a unit counts as running.
func NewAgent(cfg Config, o action.Command) *Agent {
	owners := sync.OnceValues(func() (store.Guests, error) { return cfg.Files.Guests(context.Background()) })
	isService := func(name string) bool {
		guests, _ := owners() // on error, a stop includes all parts of the unit, and a start is refused
		return guests.Units[name].Node != ""
	}
	return &Agent{driver: newDriver(&cfg, isService), owners: owners, command: o}
}

// Close ends the connection to systemd.
func (a *Agent) Close() { a.bus.close() }

// Handles implements [action.Agent].
func (*Agent) Handles(kind string) bool { return kind == ha.UnitType }

// Look implements [action.Agent].
func (a *Agent) Look(sid ha.SID) (ha.Guest, error) {
	ctx, name := context.Background(), sid.Name()
	s, err := a.state(ctx, name)
	if err != nil {
		return ha.Guest{}, err
	}
	g := ha.Guest{Runs: s.runs(), Here: true}
	if a.command.State == ha.RequestStop || a.command.State == ha.Stopped {
		return g, nil // a stop needs neither ownership nor quorum
	}
	if g.Here, err = a.local().Owns(ctx, name); err != nil || a.command.State != ha.Started || s.up() {
		return g, err
	}
	if a.started { // the unit was started and is no longer up, so clean up
		if err := a.stop(ctx, name, ha.DefaultStopTimeout); err != nil {
			return g, err
		}
	}
	// A partly running unit is reported as stopped, so that Start either brings it up or cleans up.
	// After a lost worker no Start follows, so the unit must then count as running.
	g.Runs = g.Runs && a.command.Lost
	g.Lock, _, err = a.obstacle(ctx, name)
	return g, err
}

// obstacle returns what a start has to wait for, or "". The LRM treats an obstacle like a guest
// lock, not as a failure. pulled lists the HA services that systemd would start as dependencies.
func (a *Agent) obstacle(ctx context.Context, name string) (lock string, pulled []string, err error) {
	if ends, err := a.bus.lrmEnds(ctx); err != nil || ends {
		return "the LRM ends", nil, err
	}
	guests, err := a.owners()
	if err == nil {
		pulled, err = a.bus.pulled(ctx, name, a.isService)
	}
	for _, other := range pulled {
		if node := guests.Units[other].Node; node != a.Node {
			return fmt.Sprintf("it would start %s of node %s", sidOf(other), node), nil, nil
		}
	}
	return "", pulled, err
}

// Start implements [action.Agent]. It reports a failed start only once the unit is down, because
// the service may then enter the error state, in which the watchdog does not protect it. If that
// cannot be confirmed, the error wraps [ha.ErrNoResult].
func (a *Agent) Start(sid ha.SID, _ bool) error {
	ctx, name := context.Background(), sid.Name()
	err := a.tryStart(ctx, name)
	a.started = err == nil
	if a.started || errors.Is(err, ha.ErrNoResult) {
		return err
	}
	if stuck := a.stop(ctx, name, ha.DefaultStopTimeout); stuck != nil || errors.Is(err, errSilent) {
		return owner.NoResult(errors.Join(err, stuck))
	}
	return err
}

func (a *Agent) tryStart(ctx context.Context, name string) error {
	s, err := a.state(ctx, name)
	if err != nil {
		return err
	}
	switch refusal, err := a.bus.refusal(ctx, name, s[0], a.isService); {
	case err != nil:
		return err
	case refusal != "":
		return fmt.Errorf("refusing to start %s on node '%s' - %s", sidOf(name), a.Node, refusal)
	}
	lock, pulled, err := a.obstacle(ctx, name)
	switch {
	case err != nil:
		return owner.NoResult(err)
	case lock != "":
		return fmt.Errorf("%s is not started now: %s", sidOf(name), lock)
	}
	all := slices.Compact(slices.Sorted(slices.Values(append(pulled, name))))
	for _, one := range all {
		release, err := a.local().Exclude(ctx, one)
		if err != nil {
			return err
		}
		defer release() //nolint:gocritic // all are held until the start has ended
	}
	if s[0].left { // processes are left over from a crash
		if err := a.stop(ctx, name, ha.DefaultStopTimeout); err != nil {
			return err
		}
	}
	for _, one := range all {
		if err := a.local().Give(ctx, one, a.Node); err != nil {
			return owner.NoResult(fmt.Errorf("%s is not started without confirmation that this node owns %s - %w", sidOf(name), one, err))
		}
	}
	a.bus.marks.sweep(s)
	return a.start(ctx, name, func() bool { return a.calledOff(ctx, sidOf(name)) })
}

// calledOff reports whether the master wants a service stopped or moved.
func (a *Agent) calledOff(ctx context.Context, sid ha.SID) bool {
	raw, err := a.Files.Read(ctx, store.ManagerStatusFile)
	if err != nil {
		return false
	}
	status, err := ha.ParseManagerStatus(store.ManagerStatusFile, raw)
	if err != nil {
		return false
	}
	s := status.ServiceStatus[sid]
	return s != nil && (s.State == ha.RequestStop || s.State.Moves())
}

// deadSeconds is how long a unit that was found dead may take to stop before it is killed.
const deadSeconds = 5

// Stopped returns nil if a unit has stopped cleanly, so that another node may start it. Otherwise
// it returns the reason. A clean stop also requires that the stop commands succeeded; see [marks].
// Stopped needs neither the store nor quorum.
func (a *Agent) Stopped(sid ha.SID) error {
	s, err := a.state(context.Background(), sid.Name())
	if err != nil {
		return err
	}
	return s.stopped()
}

// Shutdown implements [action.Agent]. Without a timeout, the unit's TimeoutStopSec= applies.
func (a *Agent) Shutdown(sid ha.SID, timeout string) error {
	seconds, err := strconv.ParseInt(timeout, 10, 32)
	if err != nil || seconds < 0 {
		seconds = ownTimeouts
	}
	if a.command.DeadLife != "" {
		seconds, a.crashed = deadSeconds, true
	}
	err = a.stop(context.Background(), sid.Name(), int(seconds))
	if errors.Is(err, errSilent) {
		return owner.NoResult(err)
	}
	return err
}

// Halt implements [action.Agent].
func (a *Agent) Halt(sid ha.SID) error { return a.Shutdown(sid, "0") }

// CheckTarget implements [action.Agent]. A unit that is up is not stopped for a node that would refuse to
// start it.
func (a *Agent) CheckTarget(sid ha.SID, target string, _ bool) error {
	ctx := context.Background()
	refusal := a.local().Refusal(ctx, sid, target)
	if refusal == "" {
		return nil
	}
	switch p, err := a.bus.properties(ctx, sid.Name()); {
	case err != nil:
		return owner.NoResult(err)
	case p.up():
		return fmt.Errorf("on node '%s', %s", target, refusal)
	}
	return nil
}

// Migrate implements [action.Agent]. It stops the unit, and the LRM of the target starts it.
func (a *Agent) Migrate(sid ha.SID, target string, _ bool, _ ha.MigrateOptions) (moved bool, err error) {
	if err := a.checkStop(sid); err != nil {
		return false, fmt.Errorf("service %s is left running: %w", sid, err)
	}
	a.logf(ha.LevelInfo, sid.Name(), "stopping service %s to move it to node '%s'", sid, target)
	// The lock keeps the start of another service from pulling this unit in again between the stop
	// and the handover. If the lock cannot be created because /run is full, such a start fails too.
	if release, err := a.local().Exclude(context.Background(), sid.Name()); err == nil {
		defer release()
	}
	if err := a.Shutdown(sid, moveTimeout(a.command)); err != nil {
		return false, err
	}
	if err := a.flushMounts(sid); err != nil {
		return false, err
	}
	return a.local().HandOver(context.Background(), sid.Name(), target)
}

// Life implements [action.Agent].
func (a *Agent) Life(sid ha.SID) (life, task string, err error) {
	s, err := a.state(context.Background(), sid.Name())
	if err != nil {
		return "", "", err
	}
	return s.life(), "", nil
}
