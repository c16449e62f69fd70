package lrm

import (
	"fmt"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/lrm/action"
	"pveha/lrm/health"
	"pveha/lrm/internal/inventory"
	"pveha/lrm/internal/queue"
	"pveha/lrm/internal/selffence"
	"pveha/lrm/internal/shutdown"
	"pveha/lrm/internal/startorder"
	"pveha/lrm/internal/view"
	"pveha/lrm/isolation"
	"pveha/lrm/status"
)

const (
	// activeRoundTime is the time between the starts of two full rounds of an active LRM,
	// in seconds.
	activeRoundTime = 10
	// idleRoundTime is the same for an LRM that is not active, in seconds.
	idleRoundTime = 5
	// emptyRoundTime is the same for an LRM without services, in seconds. An event wakes it
	// for its first one. The Perl stack has no events, and no such time.
	emptyRoundTime = 10
)

// Config configures an LRM.
type Config struct {
	// Adopted are running orders of an earlier process of this daemon.
	Adopted []action.Command
	// Record takes the results of actions and the shutdown of the node, for the history. Nil: none.
	Record history.Sink
	// Boot is published as [ha.LRMStatus.Boot].
	Boot string
	// Isolation stops guests in place of a reset, if that is asked for. Nil: the node is always reset.
	Isolation isolation.Env
}

// LRM is the local resource manager of one node. It runs the rounds, and leaves the rest to its parts.
type LRM struct {
	env  Env
	boot string
	anew func() *LRM // returns the LRM as it would be after a boot

	round      *view.Round
	lock       *selffence.Lock
	queue      *queue.Queue
	runner     *queue.Runner
	shutdown   *shutdown.Shutdown
	startOrder *startorder.Sequencer
	health     *health.Checker
	inventory  *inventory.Inventory
	migrations *inventory.Migrations
	file       *status.File
	waits      *status.Waits
	isolation  *isolation.Handler

	announced bool // this process has written its status
	inherited bool // it has read that of the last one
	// cleanStart means that no task of an earlier process can still start a guest: the node has booted, the
	// watchdog was closed in order, or the guests were stopped in place of a reset.
	cleanStart bool
	pace       ha.Pace
	idle       int // full rounds without work
}

// New returns an LRM that waits for its agent lock.
func New(env Env, agent action.Agent, cfg Config) *LRM {
	round, jobs := view.New(env), queue.NewQueue(cfg.Adopted)
	l := &LRM{env: env, boot: cfg.Boot, round: round, queue: jobs}
	l.startOrder = startorder.New(env, round, jobs, cfg.Record)
	l.shutdown = shutdown.New(env, round, jobs, l.startOrder, cfg.Record)
	l.lock = selffence.New(env, round, jobs, l.shutdown)
	l.isolation = isolation.New(cfg.Isolation, round, &l.lock.Alarm, cfg.Record)
	cfg.Adopted = nil
	l.anew = func() *LRM { return New(env, agent, cfg) }
	l.health = health.NewChecker(env, round, l.lock, cfg.Record)
	l.migrations = inventory.NewMigrations(env, round)
	l.inventory = inventory.New(env, round, jobs, l.migrations, cfg.Record)
	l.file, l.waits = status.NewFile(env, round, l.lock), status.NewWaits(env, round)
	l.runner = queue.NewRunner(env, round, jobs, queue.Parts{
		Lock: l.lock, Turns: l.startOrder, Shutdown: l.shutdown, Warden: l.inventory, Health: l.health,
		Migrations: l.migrations, Agent: agent, Record: cfg.Record,
	})
	return l
}

// State returns the daemon's state.
func (l *LRM) State() ha.LRMState { return l.lock.State() }

// Mode returns the daemon's mode.
func (l *LRM) Mode() ha.LRMMode { return l.shutdown.Mode() }

// Iterate runs one round of the daemon: it changes the state if necessary, does the work of
// that state, and sleeps. It returns false when the daemon has to end. After an error the
// round was aborted without a sleep. The caller must wait before the next one.
//
// A round that an event started before the next full one was due is an extra round. It does
// not refresh the lock, count as idle, or make routine checks of guests.
func (l *LRM) Iterate() (alive bool, err error) {
	if l.isolation.StopDueWithin(0) {
		if ends := l.shutdown.Requested(); l.isolation.StopGuests() {
			*l = *l.anew()
			l.cleanStart = true
			if ends {
				l.RequestShutdown()
			}
		}
		return true, nil
	}
	consistent := l.env.Refresh()
	l.round.Begin(l.pace.Full(l.env.Monotonic(), l.roundTime()), consistent)
	if l.round.Full {
		l.lock.UpdateInGrace()
	}
	l.isolation.Update()
	if alive, err = l.runRound(); err != nil {
		l.pace.Reset() // so that the next round is a full one
	}
	if err != nil && l.isolation.StopDueWithin(activeRoundTime) { // the pause of the caller would not end in time
		l.round.LogProblem(ha.LevelErr, "", "got unexpected error - %v", err)
		return l.endRound()
	}
	return alive, err
}

func (l *LRM) runRound() (alive bool, err error) {
	if !l.announced && !l.announce() {
		l.lock.ArmForGuests()
		if l.shutdown.Requested() {
			return l.exitWithoutLock() // guests may run here
		}
		return l.endRound()
	}
	l.lock.ArmIfCutOff() // first, as the calls below may hang
	if !l.readManager() {
		l.lock.ArmIfCutOff() // a guest may have come while the read hung
	}
	if !l.round.Full && l.lock.HoldsLock() && (!l.round.Consistent || !l.env.Quorate()) {
		// Only a full round may decide that the lock is lost. An event must not make the
		// node give up earlier.
		return l.endRound()
	}
	l.inventory.NoteWatchdog(l.lock.Armed())
	if err := l.changeState(); err != nil {
		return true, err
	}
	switch l.State() {
	case ha.LRMWaitForAgentLock:
		return l.workWaiting()
	case ha.LRMActive:
		return l.workActive()
	case ha.LRMLostAgentLock:
		return l.workLost()
	case ha.LRMMaintenance:
		return l.workMaintenance()
	case ha.LRMStartup:
	}
	return true, fmt.Errorf("got unexpected status '%s'", l.State())
}

// readManager reads the status of the master: the orders, and the requested mode of this node.
func (l *LRM) readManager() bool {
	if !l.round.Reload() {
		return false
	}
	if l.Mode() == ha.ModeDisarm && l.round.Mode != ha.ModeDisarm && (l.lock.HoldsLock() || l.queue.HasStops()) {
		l.beginShutdown() // the LRM was to end while disarmed, and its services are active again
	}
	return true
}

// roundTime returns the time between full rounds in the current state.
func (l *LRM) roundTime() ha.Epoch {
	switch {
	case l.State() == ha.LRMActive:
		return activeRoundTime
	case l.State() == ha.LRMWaitForAgentLock && l.round.ActiveServices() == 0:
		return emptyRoundTime
	default:
		return idleRoundTime
	}
}

// endRound sleeps until the next full round, the end of a pause, or an event. The daemon goes on.
func (l *LRM) endRound() (alive bool, err error) {
	l.shutdown.LogBlockers()
	until := l.pace.Next(l.roundTime())
	now := l.env.Monotonic()
	if l.round.Full && !l.lock.HoldsLock() && l.State() != ha.LRMMaintenance {
		until = now + l.roundTime() // tries to take the lock may have taken that long already
	}
	if l.State() == ha.LRMLostAgentLock && (!l.round.FenceRequested() || l.env.JoinedLately()) {
		until = min(until, now+1) // its watchdog is running out, and a master may wait for its answer
	}
	if l.inventory.HasConflicts() {
		until = min(until, now+1) // other nodes have their part in it, and no event tells of that
	}
	l.lock.SleepUntil(l.runner.NextWakeup(now, until))
	return true, nil
}
