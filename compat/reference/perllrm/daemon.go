package perllrm

import (
	"fmt"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lease"
	"pveha/internal/order"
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
	// idleRounds is after how many full rounds without a service an active LRM releases
	// lock and watchdog: ten minutes.
	idleRounds = 60
	// lostLockTimeout is how long a restart waits for a lost lock, in seconds. The watchdog
	// should have reset the node before.
	lostLockTimeout = 90
)

// Process is shared by all LRMs of one process.
type Process struct {
	statusWritten bool // one of them has written its status
}

// Config configures an LRM.
type Config struct {
	// Process is shared by LRMs that run in one process. Nil: there is only one.
	Process *Process
	// Adopted are running orders of an earlier process of this daemon.
	Adopted []Order
	// Record takes the results of actions and the shutdown of the node, for the history. Nil: none.
	Record history.Sink
	// Boot is published as [ha.LRMStatus.Boot].
	Boot string
}

// native reports whether the LRM decides as our own stack does, and not as the Perl stack.
func (c Config) native() bool { return false }

// LRM is the local resource manager of one node.
type LRM struct {
	env   Env
	agent Agent
	cfg   Config

	state      ha.LRMState
	stateSince ha.Epoch
	mode       ha.LRMMode
	written    lastStatus

	lock        *lease.Lease // the agent lock and its watchdog
	door        door
	warden      *warden
	migrations  migrations
	waits       *waits
	answer      ha.Answer // in the roll call
	refusedWith statusID  // the manager status when the lock was first refused

	manager     *ha.ManagerStatus            // as it was read last
	unread      bool                         // the last try has failed
	services    map[ha.SID]*ha.ServiceStatus // as the master wrote it last
	nodeState   ha.NodeState                 // of the local node, as the master wrote it last
	nodeStates  map[string]ha.NodeState      // of all nodes
	cluster     *ha.Cluster                  // its shutdown; nil: none
	stamp       ha.Epoch                     // the time in the manager status
	stampRead   ha.Epoch                     // when that was first read, by the monotonic clock
	statusError string                       // the last error of the manager status that was logged

	orders   orders
	retries  retries
	turns    turns
	failures map[ha.SID]history.Action // of the last order of a service, see recordAction
	checks   checks

	stopping    bool          // RequestShutdown was called
	failedStops int           // stops that the LRM ordered itself and that failed
	shutdown    *nodeShutdown // nil unless the node goes down and the Stack is native

	round  round
	pace   ha.Pace
	idle   int             // full rounds without work
	logged map[string]bool // errors since the last full round began
}

// round is what is known of the current round.
type round struct {
	full       bool // not an extra round, see [LRM.Iterate]
	consistent bool // the view of the cluster file system is consistent
}

// orders are the orders for this node and their results. Results have the UID of their
// order.
type orders struct {
	queue   map[ha.SID]*job
	results map[string]ha.Result
	delayed map[string]delayedResult // not reported to the master yet
}

// retries are what the LRM remembers to try again.
type retries struct {
	failedStarts map[ha.SID]int               // in a row
	notBefore    map[attempt]ha.Epoch         // end of the pause after a failure
	unfinished   map[attempt]*unfinishedOrder // orders that have no result yet
	moves        map[string]pendingMove       // moves that wait for their target, by UID
}

// New returns an LRM that waits for its agent lock.
func New(env Env, agent Agent, cfg Config) *LRM {
	if cfg.Process == nil {
		cfg.Process = &Process{}
	}
	l := &LRM{
		env: env, agent: agent, cfg: cfg,
		state: ha.LRMStartup, mode: ha.ModeActive, logged: map[string]bool{},
		orders: orders{queue: map[ha.SID]*job{}, results: map[string]ha.Result{}, delayed: map[string]delayedResult{}},
		retries: retries{
			failedStarts: map[ha.SID]int{}, notBefore: map[attempt]ha.Epoch{},
			unfinished: map[attempt]*unfinishedOrder{}, moves: map[string]pendingMove{},
		},
	}
	l.lock, l.manager = l.newLease(), &ha.ManagerStatus{}
	l.door, l.warden = door{env: env, managed: map[ha.SID]bool{}}, newWarden(env, cfg.Record)
	l.migrations, l.waits = migrations{env: env}, newWaits(env)
	l.turns = turns{began: env.Now(), plan: &order.Plan{}, went: map[ha.SID]string{}}
	l.checks.guests = map[ha.SID]*checked{}
	for _, o := range cfg.Adopted {
		l.orders.queue[o.SID] = &job{order: o, running: true}
	}
	l.enter(ha.LRMWaitForAgentLock)
	return l
}

// State returns the daemon's state.
func (l *LRM) State() ha.LRMState { return l.state }

// Mode returns the daemon's mode.
func (l *LRM) Mode() ha.LRMMode { return l.mode }

// Iterate runs one round of the daemon: it changes the state if necessary, does the work of
// that state, and sleeps. It returns false when the daemon has to end. After an error the
// round was aborted without a sleep. The caller must wait before the next one.
//
// A round that an event started before the next full one was due is an extra round. It does
// not refresh the lock, count as idle, or make routine checks of guests.
func (l *LRM) Iterate() (alive bool, err error) {
	l.round.consistent = l.env.Refresh()
	l.round.full = l.pace.Full(l.env.Monotonic(), l.roundTime())
	if l.round.full {
		clear(l.logged)
		l.updateInGrace()
	}
	if alive, err = l.runRound(); err != nil {
		l.pace.Reset() // so that the next round is a full one
	}
	return alive, err
}

func (l *LRM) runRound() (alive bool, err error) {
	if !l.cfg.Process.statusWritten && !l.announce() {
		l.armForGuests()
		if l.cfg.native() && l.stopping {
			return l.endWithoutLock() // guests may run here
		}
		l.endRound()
		return !l.stopping, nil
	}
	l.armIfCutOff() // first, as the calls below may hang
	if !l.readManager() {
		l.armIfCutOff() // a guest may have come while the read hung
	}
	if !l.round.full && l.holdsLock() && (!l.round.consistent || !l.env.Quorate()) {
		// Only a full round may decide that the lock is lost. An event must not make the
		// node give up earlier.
		l.endRound()
		return true, nil
	}
	if err := l.changeState(); err != nil {
		return true, err
	}
	switch l.state {
	case ha.LRMWaitForAgentLock:
		if l.stopping {
			if l.cfg.native() && l.mode == ha.ModeDisarm {
				l.writeStatus() // the master waits for the word that the watchdog is closed
			}
			return l.endWithoutLock()
		}
		if len(l.turns.own) > 0 {
			l.takeTurns() // its guests may have left
		}
		l.writeStatus()
		if !l.round.consistent {
			l.armForGuests() // one may have come while the calls hung
		}
		l.endRound()
		return true, nil
	case ha.LRMActive:
		return l.workActive()
	case ha.LRMLostAgentLock:
		return l.workLost()
	case ha.LRMMaintenance:
		return l.workMaintenance()
	case ha.LRMStartup:
	}
	return true, fmt.Errorf("got unexpected status '%s'", l.state)
}

// workActive carries out the master's orders, or ends the daemon.
func (l *LRM) workActive() (alive bool, err error) {
	done, err := l.activeRound()
	if err != nil {
		l.complain(ha.LevelErr, "", "got unexpected error - %v", err)
	}
	l.writeStatus()
	if done {
		return false, nil
	}
	l.endRound()
	return true, nil
}

func (l *LRM) activeRound() (done bool, err error) {
	if !l.readManager() {
		return false, nil // there are no orders
	}
	if l.stopping {
		switch l.mode {
		case ha.ModeRestart:
			return l.finishRestart()
		case ha.ModeMaintenance:
			return false, nil // the next round moves the services first
		case ha.ModeDisarm:
			return false, nil // the next round releases the lock
		case ha.ModeShutdown, ha.ModeActive, ha.ModeUnknown:
		}
		return l.finishShutdown()
	}
	if !l.round.consistent {
		// The lock was refreshed, so there is time to wait for the file system.
		l.log(ha.LevelNotice, "", "temporary inconsistent cluster state (cfs restart?), skip round")
		return false, nil
	}
	if _, err = l.manageServices(); err == nil {
		l.checkHealth()
	}
	return false, err
}

// finishRestart ends the daemon once the master has frozen all services.
func (l *LRM) finishRestart() (done bool, err error) {
	if l.cfg.native() {
		l.queueMoves()
	}
	working, err := l.runOrders()
	if err != nil || working > 0 || l.activeServices() > 0 && !l.freezeTimedOut() {
		return false, err
	}
	closed, err := l.closeAndRelease()
	return closed || l.freezeTimedOut(), err
}

// finishShutdown ends the daemon once all guests are stopped. If a stop has failed, the
// guest may still run, so lock and watchdog are not released.
func (l *LRM) finishShutdown() (done bool, err error) {
	working, err := l.runOrders()
	if err != nil || working > 0 {
		return false, err
	}
	if l.failedStops > 0 {
		return true, nil
	}
	if l.cfg.native() && l.stopArrived() {
		return false, nil
	}
	closed, err := l.closeAndRelease()
	return closed || l.freezeTimedOut(), err
}

// closeAndRelease closes the watchdog if the door lets it, and then releases the lock.
func (l *LRM) closeAndRelease() (closed bool, err error) {
	if closed, err = l.closeWatchdog(); closed && err == nil {
		l.env.ReleaseAgentLock()
	}
	return closed, err
}

// finishStops ends an LRM without a lock once all guests are stopped. It stops some if the
// node goes down while the stack is disarmed.
func (l *LRM) finishStops() (alive bool, err error) {
	if !l.hasStops() {
		return false, nil
	}
	if _, err := l.runOrders(); err != nil {
		l.complain(ha.LevelErr, "", "got unexpected error - %v", err)
	}
	if l.hasStops() {
		l.endRound()
		return true, nil
	}
	return false, nil
}

// workLost waits until the lock can be taken again, or the watchdog resets the node.
func (l *LRM) workLost() (alive bool, err error) {
	if l.shutdown != nil {
		return l.shutDownAfterLoss()
	}
	if l.stopping {
		n := l.activeServices()
		if n == 0 && l.awaitWorkers() == 0 && l.thawsNoMore() {
			if closed, err := l.closeWatchdog(); closed {
				return false, err
			}
		}
		if n > 0 && l.round.full {
			l.log(ha.LevelErr, "", "got shutdown request in state 'lost_agent_lock' - detected %d running services", n)
		}
		if l.mode == ha.ModeRestart && l.env.Monotonic()-l.stateSince > lostLockTimeout {
			// The watchdog has not reset the node. The LRM does not touch services any
			// more, so it may as well end.
			l.log(ha.LevelErr, "", "lost agent lock and restart request for over %d seconds - giving up!", lostLockTimeout)
			return false, nil
		}
	}
	l.endRound()
	return true, nil
}

// workMaintenance carries out the moves of services until the node has none.
func (l *LRM) workMaintenance() (alive bool, err error) {
	if !l.readManager() {
		// The file system may come back soon.
		l.endRound()
		return true, nil
	}
	if l.shutdown != nil && l.moveTimedOut() {
		l.stopRemaining()
		l.writeStatus()
		return true, nil
	}
	done := false
	if l.activeServices() == 0 {
		working, err := l.runOrders()
		if err != nil {
			return true, err
		}
		if working == 0 {
			closed, err := l.closeAndRelease()
			if err != nil {
				return true, err
			}
			done = closed && l.stopping
		}
	}
	// A service that came after the lock was released has to wait for the lock.
	if !done && (l.lock.Armed() || l.activeServices() == 0) {
		if _, err := l.manageServices(); err != nil {
			return true, err
		}
	}
	l.writeStatus()
	if done {
		return false, nil
	}
	l.endRound()
	return true, nil
}

// holdsLock reports whether the LRM held the agent lock at the last refresh.
func (l *LRM) holdsLock() bool {
	return l.state == ha.LRMActive || l.state == ha.LRMMaintenance && l.lock.Armed()
}

// roundTime returns the time between full rounds in the current state.
func (l *LRM) roundTime() ha.Epoch {
	switch {
	case l.state == ha.LRMActive:
		return activeRoundTime
	case l.cfg.native() && l.state == ha.LRMWaitForAgentLock && l.activeServices() == 0:
		return emptyRoundTime
	default:
		return idleRoundTime
	}
}

// endRound sleeps until the next full round, the end of a pause, or an event.
func (l *LRM) endRound() {
	l.logBlockers()
	until := l.pace.Next(l.roundTime())
	now := l.env.Monotonic()
	if l.round.full && !l.holdsLock() && l.state != ha.LRMMaintenance {
		until = now + l.roundTime() // tries to take the lock may have taken that long already
	}
	if l.cfg.native() && l.state == ha.LRMLostAgentLock && !l.fenceRequested() {
		until = min(until, now+1) // its watchdog is running out
	}
	if len(l.warden.asked) > 0 {
		until = min(until, now+1) // other nodes have their part in it, and no event tells of that
	}
	for _, end := range l.retries.notBefore {
		if end > now {
			until = min(until, end)
		}
	}
	for _, j := range l.orders.queue {
		if j.notBefore > now {
			until = min(until, j.notBefore)
		}
	}
	l.sleepUntil(l.nextTurn(until))
}

// enter changes the daemon's state.
func (l *LRM) enter(state ha.LRMState) {
	if state == l.state {
		return
	}
	l.log(ha.LevelInfo, "", "status change %s => %s", l.state, state)
	l.state, l.stateSince = state, l.env.Monotonic()
}

// complain logs an error of the environment. An extra round logs it only if it is new.
func (l *LRM) complain(level ha.Level, sid ha.SID, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if l.round.full || !l.logged[text] {
		l.log(level, sid, "%s", text)
	}
	l.logged[text] = true
}

func (l *LRM) log(level ha.Level, sid ha.SID, format string, args ...any) {
	l.env.Log(ha.Entry{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}
