package lrm_test

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
)

const (
	here      = "node1" // the local node
	elsewhere = "node2"
)

// errBroken is the error of every broken part of the world.
var errBroken = errors.New("cfs connection refused")

// world simulates everything around an LRM. It records every call with an
// effect, in order. Reading has no effect.
type world struct {
	fakePolicies
	fakeProber
	fakeRoll
	t      *testing.T
	record []string

	now      ha.Instant
	wallStep ha.Seconds // how far the wall clock was set
	wake     ha.Seconds // after how many seconds a wait ends early; 0: it does not
	watched  bool       // the deaths of guests are noticed
	onSleep  func()     // in every second of a wait

	quorate bool
	refresh bool

	manager  ha.ManagerStatus
	services map[ha.SID]ha.ServiceConfig
	readErr  error // of the manager status
	confErr  error // of the services
	writeErr error // of the LRM status
	written  *ha.LRMStatus
	target   *ha.LRMStatus // of the other nodes; nil: they are active
	onRead   func()        // before the manager status is read

	lockTaken bool
	lockTime  int64  // of one try, in seconds
	onLock    func() // before a try

	perlAbsent bool // a node of a mixed cluster is offline

	onRelease func() bool // while the lock is released; false: that fails

	openErr, updateErr, closeErr error
	onUpdate                     func() // of the watchdog

	shutdown, reboot       bool
	policy                 ha.ShutdownPolicy
	shutdownErr, policyErr error

	workers    int // how many may run; 0: commands are executed within the round
	workersErr error
	startErr   error
	busy       ha.SID // a guest on which another action still runs
	startTime  int64  // of one start, in seconds
	onStart    func(action.Command)
	ended      []action.Finished

	guests agent
}

// newWorld returns a healthy node with quorum and without services.
func newWorld(t *testing.T) *world {
	w := &world{
		t:         t,
		now:       1000,
		quorate:   true,
		refresh:   true,
		lockTaken: true,
		services:  map[ha.SID]ha.ServiceConfig{},
		policy:    ha.PolicyConditional,
		manager: ha.ManagerStatus{
			MasterNode:    elsewhere,
			NodeStatus:    map[string]ha.NodeState{here: ha.NodeOnline},
			ServiceStatus: map[ha.SID]*ha.ServiceStatus{},
			NodeRequest:   map[string]ha.NodeRequest{},
		},
	}
	w.fakeRoll = fakeRoll{w: w}
	w.guests = agent{w: w, running: map[ha.SID]bool{}, locks: map[ha.SID]string{}}
	return w
}

// assign gives a command for a service of this node, like the master.
func (w *world) assign(sid ha.SID, state ha.ServiceState, uid string) *ha.ServiceStatus {
	w.services[sid] = ha.ServiceConfig{Node: here, MaxRestart: ha.DefaultMaxRestart}
	s := &ha.ServiceStatus{State: state, Node: here, UID: uid}
	w.manager.ServiceStatus[sid] = s
	return s
}

// drop removes a service from this node.
func (w *world) drop(sid ha.SID) {
	delete(w.guests.running, sid)
	w.services[sid] = ha.ServiceConfig{Node: elsewhere}
	w.manager.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Started, Node: elsewhere, UID: "there"}
}

func (w *world) maintenance(on bool) { w.manager.NodeRequest[here] = ha.NodeRequest{Maintenance: on} }

func (w *world) disarm(on bool) {
	w.manager.Disarm = nil
	if on {
		w.manager.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarming}
	}
}

func (w *world) lrm() *lrm.LRM {
	return lrm.New(w, &w.guests, lrm.Config{})
}

// active returns an LRM that is active because of the service vm:100, which is
// running and whose command was executed. The record starts after that.
func (w *world) active() *lrm.LRM {
	w.t.Helper()
	w.assign("vm:100", ha.Started, "uid100")
	w.guests.running["vm:100"] = true
	workers := w.workers
	w.workers = 0
	l := w.lrm()
	w.round(l)
	w.workers = workers
	require.Equal(w.t, ha.LRMActive, l.State())
	w.take()
	return l
}

// round runs one round of a daemon that continues afterwards.
func (w *world) round(l *lrm.LRM) {
	w.t.Helper()
	alive, err := l.Iterate()
	require.NoError(w.t, err)
	require.True(w.t, alive)
}

// lastRound runs a round after which the daemon ends.
func (w *world) lastRound(l *lrm.LRM) {
	w.t.Helper()
	alive, err := l.Iterate()
	require.NoError(w.t, err)
	require.False(w.t, alive)
}

// failedRound runs a round that fails, and returns the error. The daemon
// continues.
func (w *world) failedRound(l *lrm.LRM) error {
	w.t.Helper()
	alive, err := l.Iterate()
	require.Error(w.t, err)
	require.True(w.t, alive)
	return err
}

func (w *world) add(format string, args ...any) {
	w.record = append(w.record, fmt.Sprintf(format, args...))
}

// take returns the record and starts a new one.
func (w *world) take() []string {
	r := w.record
	w.record = nil
	return r
}

// only returns the entries of the record that have one of the given kinds, and
// starts a new record. The kind is the first word.
func (w *world) only(kinds ...string) []string {
	var picked []string
	for _, line := range w.take() {
		for _, kind := range kinds {
			if len(line) >= len(kind) && line[:len(kind)] == kind {
				picked = append(picked, line)
			}
		}
	}
	return picked
}

func (w *world) Now() ha.Epoch { return ha.Epoch(w.now.Add(w.wallStep)) }

func (w *world) Monotonic() ha.Instant { return w.now }

func (w *world) Sleep(seconds int64) {
	w.add("sleep %d", seconds)
	w.pass(w.now.Add(ha.Seconds(seconds)))
}

func (w *world) SleepUntil(t ha.Instant) (woken bool) {
	w.add("sleep until %d", t)
	woken = w.wake > 0 && w.now.Add(w.wake) <= t
	if woken {
		t = w.now.Add(w.wake)
	}
	w.pass(t)
	return woken
}

// pass advances the time, second by second.
func (w *world) pass(until ha.Instant) {
	for w.now < until {
		w.now++
		if w.onSleep != nil {
			w.onSleep()
		}
	}
}

func (w *world) GuestAlive(sid ha.SID) (alive, known bool) {
	return w.guests.running[sid], w.watched
}

func (w *world) Log(e ha.Entry)   { w.add("%s: %s", e.Level, e.Text) }
func (w *world) NodeName() string { return here }
func (w *world) Quorate() bool    { return w.quorate }
func (w *world) Refresh() bool    { return w.refresh }

func (w *world) ReadManagerStatus() (*ha.ManagerStatus, error) {
	if w.onRead != nil {
		w.onRead()
	}
	return new(w.manager), w.readErr
}

// ReadLRMStatus returns the status of an active LRM for all other nodes, unless
// a test sets another one.
func (w *world) ReadLRMStatus(string) (*ha.LRMStatus, error) {
	if w.target != nil {
		return w.target, nil
	}
	return &ha.LRMStatus{State: ha.LRMActive, Timestamp: w.Now()}, nil
}

func (w *world) WriteLRMStatus(s *ha.LRMStatus) error {
	if w.writeErr != nil {
		return w.writeErr
	}
	w.add("write %s %s", s.State, s.Mode)
	w.written = s
	return nil
}

func (w *world) Services() (map[ha.SID]ha.ServiceConfig, string, error) {
	return w.services, "", w.confErr
}

// TakeOverAgentLock always succeeds, as does every later try to take the lock.
func (w *world) TakeOverAgentLock() bool {
	w.add("lock claimed")
	w.lockTaken = true
	return true
}

func (w *world) PerlNodeMayBeAbsent() (bool, error) { return w.perlAbsent, nil }

func (w *world) TakeAgentLock() bool {
	if w.onLock != nil {
		w.onLock()
	}
	w.now = w.now.Add(ha.Seconds(w.lockTime))
	if w.lockTaken {
		w.add("lock")
	} else {
		w.add("lock refused")
	}
	return w.lockTaken
}

func (w *world) ReleaseAgentLock() bool {
	w.add("release lock")
	return w.onRelease == nil || w.onRelease()
}

func (w *world) OpenWatchdog() (ha.Watchdog, error) {
	if w.openErr != nil {
		return nil, w.openErr
	}
	w.add("watchdog open")
	return watchdog{w}, nil
}

type watchdog struct{ w *world }

func (d watchdog) Update() error {
	if d.w.updateErr == nil {
		d.w.add("watchdog update")
	}
	if d.w.onUpdate != nil {
		d.w.onUpdate()
	}
	return d.w.updateErr
}

func (d watchdog) Close() error {
	d.w.add("watchdog close")
	return d.w.closeErr
}

func (w *world) NodeShutdown() (shutdown, reboot bool, err error) {
	return w.shutdown, w.reboot, w.shutdownErr
}

func (w *world) ShutdownPolicy() (ha.ShutdownPolicy, error) { return w.policy, w.policyErr }

func (w *world) MaxWorkers() (int, error) { return w.workers, w.workersErr }

func (w *world) StartWorker(o action.Command) error {
	if w.startErr != nil {
		return w.startErr
	}
	if w.busy == o.SID {
		return errBroken
	}
	w.now = w.now.Add(ha.Seconds(w.startTime))
	w.add("worker %s %s %s", o.SID, o.State, o.UID)
	if w.onStart != nil {
		w.onStart(o)
	}
	return nil
}

// end ends the worker of a service.
func (w *world) end(sid ha.SID, code ha.ExitCode) {
	w.ended = append(w.ended, action.Finished{SID: sid, Result: action.Outcome{Code: code}})
}

func (w *world) ReapWorkers() []action.Finished {
	ended := w.ended
	w.ended = nil
	return ended
}

// agent simulates the guests of the node. They obey unless a test says
// otherwise.
type agent struct {
	w       *world
	running map[ha.SID]bool
	locks   map[ha.SID]string // actions on a locked guest have no effect
	refuse  bool              // actions end without an error and without effect

	startTime int64 // of an action, in seconds

	runningErr, startErr, shutdownErr, migrateErr error
	checkErr                                      error // of the check of a target
	laterErr                                      error // of the check after an action
	lateErr                                       error // of an action that still has its effect
}

func (a *agent) Handles(serviceType string) bool {
	return serviceType == "vm" || serviceType == "ct" || serviceType == ha.UnitType
}

func (a *agent) act(text string, err error, do func()) error {
	sid := ha.SID(strings.Fields(text)[1])
	a.w.now = a.w.now.Add(ha.Seconds(a.startTime))
	a.w.add("agent %s", text)
	a.runningErr = a.laterErr
	if err == nil && !a.refuse && a.locks[sid] == "" {
		do()
	}
	return cmp.Or(err, a.lateErr)
}

func (a *agent) Start(sid ha.SID, _ bool) error {
	return a.act("start "+string(sid), a.startErr, func() { a.running[sid] = true })
}

func (a *agent) Shutdown(sid ha.SID, timeout string) error {
	return a.act("shutdown "+string(sid)+" "+timeout, a.shutdownErr, func() { delete(a.running, sid) })
}

func (a *agent) Halt(sid ha.SID) error {
	delete(a.locks, sid)
	return a.act("halt "+string(sid), a.shutdownErr, func() { delete(a.running, sid) })
}

func (a *agent) Look(sid ha.SID) (ha.Guest, error) {
	return ha.Guest{Runs: a.running[sid], Here: a.w.services[sid].Node == here, Lock: a.locks[sid]}, a.runningErr
}

func (a *agent) Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (moved bool, err error) {
	how := "relocate"
	if online {
		how = "migrate"
	}
	err = a.act(how+" "+string(sid)+" "+target+string(options), a.migrateErr, func() {
		delete(a.running, sid)
		a.w.services[sid] = ha.ServiceConfig{Node: target}
		moved = true
	})
	return moved, err
}

func (watchdog) Negotiate() (ha.Timeouts, bool) { return ha.Timeouts{}, false }
func (watchdog) Fed() ha.Instant                { return 0 }

func (a *agent) CheckTarget(ha.SID, string, bool) error { return a.checkErr }
