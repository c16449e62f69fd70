package perllrm

import (
	"cmp"

	"pveha/internal/ha"
	"pveha/testbed/perlstack"
)

const (
	// activeRoundTime is the time between the starts of two full rounds of an active LRM, in seconds.
	activeRoundTime = 10
	// idleRoundTime is the same for an LRM that is not active.
	idleRoundTime = 5
	// idleRounds is after how many full rounds without a service an active LRM releases lock and watchdog.
	idleRounds = 60
	// lostLockTimeout is how long a restart waits for a lost lock, in seconds.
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
	Adopted []order
}

// LRM is the local resource manager of one node.
type LRM struct {
	env     Env
	process *Process
	round   *rounds
	lock    *perlstack.Lock
	master  *assignment
	queue   *queue

	state      ha.LRMState
	stateSince ha.Instant
	mode       ha.LRMMode
	written    []byte // the last status without its time; nil: unknown
	consistent bool   // the view of the cluster file system is consistent in this round
	idle       int    // full rounds without work
	stopping   bool
}

// New returns an LRM that waits for its agent lock.
func New(env Env, agent Agent, cfg Config) *LRM {
	l := &LRM{
		env: env, process: cmp.Or(cfg.Process, &Process{}), state: ha.LRMStartup, mode: ha.ModeActive,
		round: &rounds{journal: env, logged: map[string]bool{}}, master: &assignment{node: env.NodeName()},
	}
	l.lock = perlstack.NewLock(env, perlstack.LockConfig{
		Refresh: env.TakeAgentLock, Complain: l.round.complain,
		InUse: func() bool { return l.master.active() > 0 || len(l.queue.jobs) > 0 },
	})
	l.queue = newQueue(env, agent, l.round, l.master, func() {
		if l.holdsLock() && l.lock.Armed() {
			l.lock.Progress()
		}
	})
	for _, o := range cfg.Adopted {
		l.queue.jobs[o.SID] = &job{order: o, running: true}
	}
	l.enter(ha.LRMWaitForAgentLock)
	return l
}

// State returns the daemon's state.
func (l *LRM) State() ha.LRMState { return l.state }

// Mode returns the daemon's mode.
func (l *LRM) Mode() ha.LRMMode { return l.mode }

// Iterate is one round of the daemon: it changes the daemon's state if it has to, does the work of that state
// and sleeps. It returns false when the daemon has to end. After an error it has not slept.
func (l *LRM) Iterate() (alive bool, err error) {
	l.consistent = l.env.Refresh()
	l.round.begin(l.env.Monotonic(), l.roundTime())
	if !l.process.statusWritten {
		l.process.statusWritten = l.publish()
		if !l.process.statusWritten {
			l.endRound()
			return !l.stopping, nil
		}
	}
	done, err := l.work()
	if err != nil {
		l.round.pace.Reset() // so that the next round is a full one
	} else if !done {
		l.endRound()
	}
	return !done, err
}

// work does a round, and reports whether the daemon ends.
func (l *LRM) work() (done bool, err error) {
	l.readManager()
	if !l.round.full && l.holdsLock() && (!l.consistent || !l.env.Quorate()) {
		return false, nil // only a full round may decide that the lock is lost
	}
	switch err := l.changeState(); {
	case err != nil:
		return false, err
	case l.state == ha.LRMActive:
		if done, err = l.workActive(); err != nil {
			l.round.complain("got unexpected error - %v", err)
		}
	case l.state == ha.LRMLostAgentLock:
		return l.workLost()
	case l.state == ha.LRMMaintenance:
		return l.workMaintenance()
	case l.stopping:
		return l.finishStops(), nil
	}
	l.writeStatus()
	return done, nil
}

// workActive carries out the master's orders, or ends the daemon.
func (l *LRM) workActive() (done bool, err error) {
	switch {
	case !l.readManager():
	case l.stopping:
		return l.finishActive()
	case !l.consistent:
		l.round.log(ha.LevelNotice, "temporary inconsistent cluster state (cfs restart?), skip round")
	default:
		err = l.queue.follow(l.mode)
	}
	return false, err
}

// workLost waits until the lock can be taken again, or the watchdog resets the node.
func (l *LRM) workLost() (done bool, err error) {
	if !l.stopping {
		return false, nil
	}
	n := l.master.active()
	if n == 0 && l.queue.awaitWorkers() == 0 {
		return true, l.lock.Disarm()
	}
	if n > 0 && l.round.full {
		l.round.log(ha.LevelErr, "got shutdown request in state 'lost_agent_lock' - detected %d running services", n)
	}
	done = l.mode == ha.ModeRestart && l.env.Monotonic().Sub(l.stateSince) > lostLockTimeout
	if done {
		l.round.log(ha.LevelErr, "lost agent lock and restart request for over %d seconds - giving up!", lostLockTimeout)
	}
	return done, nil
}

// workMaintenance carries out the moves of services until the node has none.
func (l *LRM) workMaintenance() (done bool, err error) {
	if !l.readManager() {
		return false, nil
	}
	if l.master.active() == 0 {
		working, err := l.queue.run()
		if err == nil && working == 0 {
			done, err = l.stopping, l.closeAndRelease()
		}
		if err != nil {
			return false, err
		}
	}
	// A service that came after the lock was released has to wait for the lock.
	if !done && (l.lock.Armed() || l.master.active() == 0) {
		if err := l.queue.follow(l.mode); err != nil {
			return false, err
		}
	}
	l.writeStatus()
	return done, nil
}

func (l *LRM) roundTime() ha.Seconds {
	if l.state == ha.LRMActive {
		return activeRoundTime
	}
	return idleRoundTime
}

// endRound sleeps until the next full round, or the end of a pause.
func (l *LRM) endRound() {
	now, until := l.env.Monotonic(), l.round.pace.Next(l.roundTime())
	if l.round.full && l.state != ha.LRMActive && l.state != ha.LRMMaintenance {
		until = now + idleRoundTime // tries to take the lock may have taken that long already
	}
	for _, end := range l.queue.notBefore {
		if end > now {
			until = min(until, end)
		}
	}
	l.env.SleepUntil(until)
}
