package crm

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"

	"pveha/crm/decide"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lease"
)

const (
	// masterRoundTime is the least time between the starts of two full rounds of
	// the master, in seconds.
	masterRoundTime = 10
	// fencingRoundTime is the same between any two rounds while a node waits to be
	// fenced, so that the master gets its lock soon after it expires. The Perl stack
	// has no such rounds.
	fencingRoundTime = 2
	// standbyRoundTime is the least time between two full rounds of any other CRM.
	standbyRoundTime = 5
	// eventWait is the pause without quorum or work, in seconds. An event ends it.
	eventWait = 10
	// retryWait is the pause of a standby CRM while the manager lock may expire, in seconds.
	retryWait = 1
	// idleRounds is after how many full rounds without a configured service the master
	// releases lock and watchdog: a quarter of an hour. The LRM waits for less, so no
	// LRM is left without a master.
	idleRounds = 90
)

// Config holds what a CRM needs beside its environment.
type Config struct {
	// NewUID returns the UID of a new command to an LRM, which must be unique in the
	// cluster for ever. Nil: random.
	NewUID func(state ha.ServiceState) string
	// OnChange, when set, is called for every change of a service's state.
	OnChange func(sid ha.SID, from, to ha.ServiceState)
	// Record takes the decisions, the commands and the fencings, for the history. Nil: none.
	Record history.Sink
	// Observer follows the rounds of the master. Nil: none.
	Observer Observer
	decide.Limits
}

// Observer follows the work of a master. It must not change what it gets, nor keep a status.
type Observer interface {
	// TookOver is called with the status from which a new master continues.
	TookOver(status *ha.ManagerStatus)
	// Reported is called with each effect of a round that only reports something, such as a decision or a
	// change of a service's state, in the order in which they happen.
	Reported(effect decide.Effect)
	// Wrote is called after a status was written that differs from the last one.
	Wrote(status *ha.ManagerStatus)
	// RoundEnded is called with the inputs of a round, or with nil if it decided nothing. After an
	// error, the master's memory may be ahead of the written status.
	RoundEnded(trace *decide.Trace, err error)
}

// CRM is the cluster resource manager of one node.
type CRM struct {
	env Env
	cfg Config

	state    ha.CRMState
	manager  *Manager     // set while master
	lock     *lease.Lease // the manager lock and its watchdog
	disarmed bool         // the stack is fully disarmed: no watchdog needed

	pace      ha.Pace
	full      bool // this round is a full one, see ha.Pace
	idle      int  // full rounds as master without anything to manage
	refreshed bool // the view of the cluster file system is consistent
	stopping  bool

	// seen is when each node was online last. It is empty without quorum. So when a node died together
	// with the master, the next master need not wait for the whole fence delay again.
	seen        nodestate.LastSeen
	seenUpdated ha.Instant
	// returned has the nodes whose agent lock this node has certainly released, see
	// returnLocks.
	returned map[string]bool
	monitor  *monitor
	takeover *takeover
	absent   absentWait

	abstainUntil   ha.Instant // see stepDownIfStuck
	stepDownNotice ha.Instant // when it last sent a notice of that
	declineAt      ha.Instant // see DeclineSuccession

	repeats     repeatFilter
	statusError string // why the manager status cannot be read, as the log says already
}

// New returns a CRM that waits for quorum.
func New(env Env, cfg Config) *CRM {
	if cfg.NewUID == nil {
		cfg.NewUID = randomUID
	}
	c := &CRM{env: env, cfg: cfg, state: ha.CRMStartup, seen: nodestate.LastSeen{}, returned: map[string]bool{}, repeats: repeatFilter{}}
	c.lock, c.monitor = c.newLease(), newMonitor(env, cfg.Record)
	c.takeover = &takeover{env: env, monitor: c.monitor, record: cfg.Record, observe: func() { c.observeNodes() }}
	c.takeover.lrms.env = env
	if w, waits := env.(Waiter); waits {
		w.WhileWaiting(c.lock.Progress) // only the master changes the configuration
	}
	if c.lock.Inherit() {
		c.closeWatchdog() // a master that has died is as harmless as one that has stepped down
	}
	c.logState(ha.CRMWaitForQuorum)
	return c
}

// randomUID returns 22 characters, as many as the commands of the Perl stack
// have.
func randomUID(ha.ServiceState) string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	return base64.RawStdEncoding.EncodeToString(b[:])
}

// State returns the daemon's state.
func (c *CRM) State() ha.CRMState { return c.state }

// RequestShutdown makes the daemon end in its next round. A master releases the manager
// lock first.
func (c *CRM) RequestShutdown() {
	if !c.stopping {
		c.log(ha.LevelInfo, "server received shutdown request")
	}
	c.stopping = true
}

// Iterate is one round of the daemon: it changes the daemon's state if it has to, does
// the work of that state and sleeps. It returns false when the daemon has to end.
// Failures are logged, and the next round tries again. An error is returned only for a
// bug in the daemon.
//
// A round of the master that begins less than ten seconds after the last full one is an
// extra round, brought by an event. It decides and acts as any other, but neither
// refreshes the lock nor counts.
func (c *CRM) Iterate() (alive bool, err error) {
	c.refreshed = c.env.Refresh()
	c.full = c.pace.Full(c.env.Monotonic(), c.roundTime())
	if c.full {
		clear(c.repeats)
	}
	c.watchNodes()
	extraRoundOfMaster := c.state == ha.CRMMaster && !c.full
	if len(c.seen) > 0 && !extraRoundOfMaster {
		c.monitor.readConfig()
	}
	c.guardDevices()
	if extraRoundOfMaster && !c.stopping && !c.clusterAnswers() {
		// Only a full round decides whether quorum is lost: an event must not make the
		// master give up sooner than it would without.
		c.endRound()
		return true, nil
	}
	c.changeState()
	if c.stopping && c.isStandby() {
		return false, nil
	}
	switch c.state {
	case ha.CRMWaitForQuorum:
		c.sleepUntil(c.env.Monotonic() + eventWait)
		return true, nil
	case ha.CRMSlave:
		// ManagerLockKept turns false before the lock of a dead holder expires, so that no second is lost then.
		if c.env.ManagerLockKept() {
			c.sleepUntil(c.env.Monotonic() + eventWait)
		} else {
			c.sleepUntil(c.env.Monotonic() + retryWait)
		}
		return true, nil
	case ha.CRMMaster:
		return c.masterRound(), nil
	case ha.CRMLostManagerLock:
		c.endTerm()
		if c.stopping {
			return false, nil
		}
		c.enter(ha.CRMWaitForQuorum)
		return true, nil
	case ha.CRMStartup:
	}
	return true, fmt.Errorf("got unexpected status '%s'", c.state)
}

// roundTime is the time between full rounds in the state that the CRM is in.
func (c *CRM) roundTime() ha.Seconds {
	if c.state == ha.CRMMaster {
		return masterRoundTime
	}
	return standbyRoundTime
}

func (c *CRM) changeState() {
	switch c.state {
	case ha.CRMWaitForQuorum, ha.CRMSlave:
		switch current := c.refreshed && c.env.EnsureCurrent(); {
		case c.abstains() || !c.hasWork() || c.allMembersShutDown():
			c.enter(ha.CRMWaitForQuorum)
		case !current:
			c.enter(ha.CRMWaitForQuorum)
			c.takeover.switchOffAwaited()
			c.notifyOfAbsent()
		case c.declinesSuccession():
			c.enter(ha.CRMWaitForQuorum)
		default:
			c.absent = absentWait{}
			c.takeover.replaceLostMaster()
			c.becomeMasterOr(ha.CRMSlave)
		}
	case ha.CRMLostManagerLock:
		if _, ok := c.checkEligibility(); ok {
			c.becomeMasterOr(ha.CRMLostManagerLock)
		}
	case ha.CRMMaster:
		c.stayMaster()
	case ha.CRMStartup:
	}
}

func (c *CRM) becomeMasterOr(other ha.CRMState) {
	if c.takeLock() {
		c.enter(ha.CRMMaster)
	} else {
		c.enter(other)
	}
}

func (c *CRM) stayMaster() {
	managing := !c.stopping && c.manager != nil
	otherMaster := c.refreshed && managing && c.manager.file.writtenByOtherMaster()
	refreshDue := c.full || c.stopping || otherMaster
	if !refreshDue && c.env.EnsureCurrent() {
		return // the lock was taken less than ten seconds ago, and lives for 120
	}
	if !c.takeLock() {
		c.enter(ha.CRMLostManagerLock)
		return
	}
	if otherMaster {
		c.reloadStatus()
	}
	if !c.full {
		return
	}
	if !c.mayIdle() {
		c.idle = 0
		return
	}
	c.idle++
	if c.idle <= idleRounds {
		return
	}
	c.idle = 0
	c.log(ha.LevelInfo, fmt.Sprintf("cluster had no service configured for %d rounds, going idle.", idleRounds))
	c.releaseLock()
	c.endTerm()
	c.enter(ha.CRMWaitForQuorum)
}

// enter changes the daemon's state. The manager lives exactly as long as the
// daemon is master.
func (c *CRM) enter(state ha.CRMState) {
	if state == c.state {
		return
	}
	c.logState(state)
	c.manager = nil
	// A device's confirmation is valid only for the role that requested it, and for the master that
	// results from this round's takeover.
	c.monitor.haltDevices(c.takeover.target)
	if state != ha.CRMMaster {
		return
	}
	c.pace.Reset() // the next full round is due in ten seconds
	c.full = c.pace.Full(c.env.Monotonic(), masterRoundTime)
	// After an error the round tries again, and logs it.
	if m, err := c.takeOver(); err == nil {
		c.manager = m
	}
}

func (c *CRM) takeOver() (*Manager, error) {
	seen := c.seen
	if c.env.Monotonic().Sub(c.seenUpdated) > maxSeenGap {
		seen = nil
	}
	m, err := newManager(c.env, c.cfg, c.lock, c.monitor, seen)
	if err == nil {
		m.fencer.returned = c.returned
		c.takeover.lrms.handOver(m.fencer.term.Nodes)
	}
	return m, err
}

func (c *CRM) logState(state ha.CRMState) {
	c.log(ha.LevelInfo, fmt.Sprintf("status change %s => %s", c.state, state))
	c.state = state
}

// logRepeated logs what every full round repeats until its cause is gone.
func (c *CRM) logRepeated(level ha.Level, text string) {
	if c.repeats.admit(text, c.full) {
		c.log(level, text)
	}
}

func (c *CRM) log(level ha.Level, text string) {
	c.env.Log(ha.Entry{Level: level, Text: text})
}

// clusterAnswers reports whether the cluster file system works on this node, and has quorum.
func (c *CRM) clusterAnswers() bool { return c.refreshed && c.env.Quorate() }

// isStandby reports whether this CRM neither is the master nor has just been.
func (c *CRM) isStandby() bool { return c.state == ha.CRMWaitForQuorum || c.state == ha.CRMSlave }
