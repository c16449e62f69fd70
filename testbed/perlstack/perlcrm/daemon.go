package perlcrm

import (
	"crypto/rand"
	"encoding/base64"
	"errors"

	"pveha/internal/ha"
	"pveha/testbed/perlstack"
)

const (
	// roundTime is the time between the starts of two rounds of the master, in seconds.
	roundTime = 10
	// quorumWait is the pause without quorum or work, in seconds.
	quorumWait = 5
	// yieldTime is for how long a node without a working watchdog does not try for the lock, in seconds.
	yieldTime = 5
	// idleRounds is after how many rounds without a configured service the master releases lock and watchdog.
	idleRounds = 90
)

// Config holds what a CRM needs beside its environment.
type Config struct {
	// NewUID returns the UID of a new order to an LRM. Nil: random.
	NewUID func(state ha.ServiceState) string
	// OnChange, when set, is called for every change of a service's state.
	OnChange func(sid ha.SID, from, to ha.ServiceState)
	// MigrateOptions are the options of a migration that each type of service knows. Nil: [ha.GuestOptions].
	MigrateOptions map[string][]string
}

// CRM is the cluster resource manager of one node.
type CRM struct {
	env Env
	cfg Config
	log logger

	state    ha.CRMState
	manager  *manager // set while master
	lock     *perlstack.Lock
	disarmed bool // the stack is fully disarmed: no watchdog needed

	began     ha.Instant // of this round
	refreshed bool       // the view of the cluster file system is consistent
	idle      int        // rounds as master without anything to manage
	stopping  bool
}

// New returns a CRM that waits for quorum.
func New(env Env, cfg Config) *CRM {
	if cfg.NewUID == nil {
		cfg.NewUID = randomUID
	}
	if cfg.MigrateOptions == nil {
		cfg.MigrateOptions = ha.GuestOptions
	}
	c := &CRM{env: env, cfg: cfg, log: loggerOf(env, ""), state: ha.CRMStartup}
	c.lock = perlstack.NewLock(env, perlstack.LockConfig{
		Refresh: env.ManagerLock, Exempt: c.needsNoWatchdog,
		Complain: func(format string, args ...any) { c.log(ha.LevelErr, format, args...) },
	})
	c.enter(ha.CRMWaitForQuorum)
	return c
}

func randomUID(ha.ServiceState) string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	return base64.RawStdEncoding.EncodeToString(b[:])
}

// State returns the daemon's state.
func (c *CRM) State() ha.CRMState { return c.state }

// RequestShutdown makes the daemon end in its next round.
func (c *CRM) RequestShutdown() {
	if !c.stopping {
		c.log(ha.LevelInfo, "server received shutdown request")
	}
	c.stopping = true
}

// Iterate is one round of the daemon: it changes the daemon's state if it has to, does the work of that state
// and sleeps. It returns false when the daemon has to end. Failures are logged, and the next round tries again.
func (c *CRM) Iterate() (alive bool, err error) {
	c.refreshed = c.env.Refresh()
	c.began = c.env.Monotonic()
	switch {
	case c.state == ha.CRMMaster:
		c.stayMaster()
	case !c.hasWork():
		c.enter(ha.CRMWaitForQuorum)
	case c.takeLock():
		c.enter(ha.CRMMaster)
	default:
		c.enter(ha.CRMSlave)
	}
	switch {
	case c.state == ha.CRMMaster && c.stopping:
		c.resign()
	case c.state == ha.CRMMaster:
		if err := c.manage(); err != nil {
			c.log(ha.LevelErr, "got unexpected error - %v", err)
		}
		c.env.SleepUntil(c.began + roundTime)
		return true, nil
	case c.state == ha.CRMLostManagerLock:
		c.closeWatchdog()
		if c.stopping {
			return false, nil
		}
		c.enter(ha.CRMWaitForQuorum)
	case c.state == ha.CRMWaitForQuorum && !c.stopping: // the pause of a standby CRM is its tries for the lock
		c.env.SleepUntil(c.env.Monotonic() + quorumWait)
		return true, nil
	}
	return !c.stopping, nil
}

// stayMaster refreshes the lock, and gives it up after idleRounds without work.
func (c *CRM) stayMaster() {
	if !c.takeLock() {
		c.enter(ha.CRMLostManagerLock)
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
	c.log(ha.LevelInfo, "cluster had no service configured for %d rounds, going idle.", idleRounds)
	c.env.ReleaseManagerLock()
	c.closeWatchdog()
	c.enter(ha.CRMWaitForQuorum)
}

// enter changes the daemon's state. The manager lives exactly as long as the daemon is master.
func (c *CRM) enter(state ha.CRMState) {
	if state == c.state {
		return
	}
	c.log(ha.LevelInfo, "status change %s => %s", c.state, state)
	c.state, c.manager = state, nil
	if state == ha.CRMMaster {
		c.began = c.env.Monotonic()
		c.manager, _ = newManager(c.env, c.cfg, c.lock) // after an error the round tries again, and logs it
	}
}

// manage does the work of the master.
func (c *CRM) manage() (err error) {
	if !c.refreshed {
		c.log(ha.LevelNotice, "temporary inconsistent cluster state (cfs restart?), skip round")
		return nil
	}
	if c.manager == nil {
		if c.manager, err = newManager(c.env, c.cfg, c.lock); err != nil {
			return err
		}
	}
	if err := c.manager.round(); err != nil {
		return err
	}
	switch disarmed := c.manager.fullyDisarmed; {
	case disarmed && !c.disarmed:
		c.log(ha.LevelInfo, "HA stack fully disarmed, releasing CRM watchdog")
		c.closeWatchdog()
	case !disarmed && c.disarmed:
		c.log(ha.LevelInfo, "re-arming HA stack") // the next round opens the watchdog
	}
	c.disarmed = c.manager.fullyDisarmed
	return nil
}

// resign releases the manager lock, so that another node need not wait until it expires.
func (c *CRM) resign() {
	c.closeWatchdog()
	c.log(ha.LevelInfo, "voluntary release CRM lock")
	if !c.env.ReleaseManagerLock() {
		c.log(ha.LevelNotice, "CRM lock release failed, let the lock timeout")
	}
}

// takeLock takes or refreshes the manager lock. A node without a working watchdog leaves it to another.
func (c *CRM) takeLock() bool {
	err := c.lock.Take()
	if err != nil && !errors.Is(err, perlstack.ErrRefused) {
		c.log(ha.LevelErr, "giving up the manager lock - %v", err)
		c.env.ReleaseManagerLock()
		c.env.Sleep(yieldTime)
	}
	return err == nil
}

// needsNoWatchdog reports whether the stack is disarmed.
func (c *CRM) needsNoWatchdog() bool {
	if c.disarmed {
		return true
	}
	if ms, err := c.env.ReadManagerStatus(); err == nil && ms.Disarm != nil && ms.Disarm.State == ha.Disarmed {
		c.log(ha.LevelInfo, "taking over as disarmed master, skipping watchdog")
		c.disarmed = true
	}
	return c.disarmed
}

func (c *CRM) closeWatchdog() {
	if err := c.lock.Disarm(); err != nil {
		c.log(ha.LevelErr, "watchdog close failed - %v", err)
	}
}

// healthy returns the manager status, and whether this node may be master.
func (c *CRM) healthy() (*ha.ManagerStatus, bool) {
	ms, err := c.env.ReadManagerStatus()
	if err != nil {
		c.log(ha.LevelErr, "could not read manager status: %v", err)
		return nil, false
	}
	return ms, c.env.Quorate() && c.refreshed && !perlstack.FenceRequested(ms, c.env.NodeName())
}

// configured reports whether any service is configured, and whether that is known.
func (c *CRM) configured() (some, known bool) {
	services, _, err := c.env.Services()
	if err != nil {
		c.log(ha.LevelErr, "could not read service config: %v", err)
		return false, false
	}
	return len(services) > 0, true
}

// hasWork reports whether the cluster needs a master and this node may be it.
func (c *CRM) hasWork() bool {
	ms, ok := c.healthy()
	if !ok {
		return false
	}
	if some, known := c.configured(); some || !known {
		return some
	}
	if master := ms.MasterNode; master != "" && master != c.env.NodeName() && ms.NodeStatus[master] == ha.NodeOnline {
		return false // the other master handles what is left
	}
	for node, state := range ms.NodeStatus {
		if state == ha.NodeMaintenance && !ms.NodeRequest[node].Maintenance {
			return true // its maintenance is over, and it has to become online again
		}
	}
	pending, err := c.env.CommandsPending()
	return err == nil && pending || len(ms.ServiceStatus) > 0 || ms.Disarm != nil
}

// mayIdle reports whether a master has nothing to do.
func (c *CRM) mayIdle() bool {
	ms, ok := c.healthy()
	if !ok || ms.Disarm != nil || len(ms.ServiceStatus) > 0 {
		return false
	}
	some, known := c.configured()
	return known && !some
}
