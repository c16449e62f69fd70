package lrm

import (
	"pveha/internal/downtime"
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
)

const (
	// activeRoundTime is the time between the starts of two full rounds of an active LRM,
	// in seconds.
	activeRoundTime = 10
	// idleRoundTime is the same for an LRM that is not active, in seconds.
	idleRoundTime = 5
	// emptyRoundTime is the same for an LRM without services, in seconds. It can be longer than in the Perl stack,
	// because an event wakes the LRM when it gets a service.
	emptyRoundTime = 10
)

// Config configures an LRM.
type Config struct {
	// Adopted are the commands that workers of an earlier daemon process are still executing.
	Adopted []action.Command
	// Record receives events for the history. It may be nil.
	Record history.Sink
	// Boot is published as [ha.LRMStatus.Boot].
	Boot string
	// Isolation is the environment for `on-isolation: stop`. If it is nil, an isolated node is always reset.
	Isolation isolation.Env
	// Disk passes the local guests on to the next LRM of this boot. It may be nil.
	Disk inventory.Disk
}

// LRM is the local resource manager of one node.
type LRM struct {
	env   Env
	agent action.Agent
	cfg   Config

	state      ha.LRMState // changed only by enter
	stateSince ha.Instant  // on the monotonic clock

	round      *view.Round
	lock       *selffence.Lock
	queue      *queue.Queue
	runner     *runner
	shutdown   *shutdown.Shutdown
	startOrder *startorder.Sequencer
	health     *health.Checker
	inventory  *inventory.Inventory
	migrations *inventory.Migrations
	file       *statusFile
	fitness    *fitness
	waits      *waitReporter
	isolation  *isolation.Handler
	downtime   downtime.Watcher

	postponed bool // see [LRM.mustPostponeExit]
	announced bool // this process has written its status
	inherited bool // this process has read the status of its predecessor
	// cleanStart means that no task of an earlier process can still start a guest: the node has booted, the
	// watchdog was closed cleanly, or the guests were stopped in place of a reset.
	cleanStart bool
	pace       ha.Pace
	idle       int // full rounds without work
}

// New returns an LRM that waits for its agent lock.
func New(env Env, agent action.Agent, cfg Config) *LRM {
	l := &LRM{}
	l.reset(env, agent, cfg)
	l.lock.Inherit()
	return l
}

// reset discards all state and builds the components anew.
func (l *LRM) reset(env Env, agent action.Agent, cfg Config) {
	round, jobs := view.New(env), queue.New(cfg.Adopted)
	cfg.Adopted = nil // the next reset must not adopt them again
	*l = LRM{env: env, agent: agent, cfg: cfg, state: ha.LRMStartup, round: round, queue: jobs}
	l.startOrder = startorder.New(env, round, jobs, cfg.Record)
	l.shutdown = shutdown.New(env, round, jobs, l.startOrder, cfg.Record)
	l.lock = selffence.New(env, round, jobs, l.State, l.shutdown)
	l.enter(ha.LRMWaitForAgentLock)
	l.isolation = isolation.New(cfg.Isolation, round, l.lock, cfg.Record)
	l.health = health.NewChecker(env, round, l.lock, cfg.Record)
	l.migrations = inventory.NewMigrations(env, round)
	l.inventory = inventory.New(env, round, jobs, l.migrations, cfg.Record)
	if cfg.Disk != nil {
		l.inventory.UseDisk(cfg.Disk, cfg.Boot)
	}
	l.fitness = newFitness(env)
	l.file = newStatusFile(env, round, l.lock, l.fitness)
	l.waits = newWaitReporter(env, round)
	l.runner = newRunner(l)
}

// State returns the daemon's state.
func (l *LRM) State() ha.LRMState { return l.state }

// Mode returns the daemon's mode.
func (l *LRM) Mode() ha.LRMMode { return l.shutdown.Mode() }

// Iterate runs one round: it changes the state if necessary, does the work of that state, and sleeps. It returns
// false when the daemon has to exit. An error means that the round was aborted before its sleep, so the caller must
// pause before the next one.
//
// A round that an event starts before the next full round is due is an extra round. It does not refresh the lock,
// count as idle or make routine checks of guests.
func (l *LRM) Iterate() (alive bool, err error) {
	if l.isolation.StopDueWithin(0) {
		l.stopIsolatedGuests()
		return true, nil
	}
	consistent := l.env.Refresh()
	l.round.Begin(l.pace.Full(l.env.Monotonic(), l.roundTime()), consistent)
	// If the cluster file system does not answer, the next call may hang until the watchdog expires. The update
	// that the grace period allows therefore comes first.
	keepsLock := l.lock.HoldsLock() && !l.round.FenceRequested()
	if l.round.Full && !consistent && keepsLock {
		l.lock.UpdateInGrace()
	}
	l.isolation.Update()
	l.fitness.beginRound()
	l.checkFitness()
	alive, err = l.runRound()
	l.fitness.endRound()
	if err != nil {
		l.pace.Reset() // so that the next round is a full one
	}
	if err != nil && l.isolation.StopDueWithin(activeRoundTime) { // the caller's pause would last beyond the alarm
		l.round.LogProblem(ha.LevelErr, "", "got unexpected error - %v", err)
		return l.endRound()
	}
	if !alive {
		l.announceExit()
		l.lock.Abandon()
		l.env.StopWatching()
	}
	return alive, err
}

// readManager reads the manager status, which has the commands and the requested mode of this node.
func (l *LRM) readManager() bool {
	if !l.round.Reload() {
		return false
	}
	armedWhileExiting := l.Mode() == ha.ModeDisarm && l.round.Mode != ha.ModeDisarm
	mayHaveGuests := l.lock.HoldsLock() || l.queue.HasStops()
	if armedWhileExiting && mayHaveGuests {
		l.beginShutdown() // decide anew how to exit
	}
	return true
}

// roundTime returns the time between full rounds in the current state.
func (l *LRM) roundTime() ha.Seconds {
	switch {
	case l.State() == ha.LRMActive:
		return activeRoundTime
	case l.State() == ha.LRMWaitForAgentLock && l.round.ActiveServices() == 0:
		return emptyRoundTime
	default:
		return idleRoundTime
	}
}

// onlyAwaitsReset reports whether an LRM that has lost its lock can neither get it back nor acknowledge its fencing.
func (l *LRM) onlyAwaitsReset() bool { return l.round.FenceRequested() && !l.env.JoinedRecently() }

// endRound sleeps until the next full round, the next retry or an event. It always returns true and no error.
func (l *LRM) endRound() (alive bool, err error) {
	if l.round.Full {
		l.fitness.noteFullRound()
	}
	l.shutdown.LogBlockers()
	until := l.pace.Next(l.roundTime())
	now := l.env.Monotonic()
	if l.round.Full && !l.lock.HoldsLock() && l.State() != ha.LRMMaintenance {
		until = now.Add(l.roundTime()) // the attempts to take the lock may have used up the interval
	}
	if l.State() == ha.LRMLostAgentLock && !l.onlyAwaitsReset() {
		until = min(until, now+1) // the watchdog is about to expire, and a master may be waiting for a reply
	}
	if l.lock.Inherited() && !l.onlyAwaitsReset() {
		until = min(until, now+1) // only the lock keeps the watchdog from expiring
	}
	if l.inventory.HasConflicts() {
		until = min(until, now+1) // poll, because no event announces the replies of other nodes
	}
	l.lock.SleepUntil(l.runner.nextWakeup(now, until))
	return true, nil
}

// manageServices queues the master's commands for services of this node, and runs them.
func (l *LRM) manageServices() error {
	l.runner.prune()
	if len(l.startOrder.Held()) > 0 {
		l.runner.collectResults() // a finished command may unblock a guest that waits for it
	}
	orderChanged := l.startOrder.Update()
	migrationsChanged := l.migrations.Update()
	if orderChanged || migrationsChanged {
		l.writeStatus()
	}
	if l.lock.HasUnpublishedProtection() {
		l.writeStatus()
	}
	l.runner.queueCommands(l.Mode() == ha.ModeDisarm)
	return l.runner.run()
}

// runQueue runs the commands in the queue, and returns how many are not finished.
func (l *LRM) runQueue() (working int, err error) {
	err = l.runner.run()
	return l.queue.Len(), err
}
