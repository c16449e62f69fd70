package agent

import (
	"errors"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
)

const (
	// checkWait is how long Alive may wait for a check. That takes microseconds, unless the
	// cluster file system or a process hangs.
	checkWait = 50 * time.Millisecond
	// socketsFresh is how long the list of running containers is valid, so that a round
	// reads it once for all containers.
	socketsFresh = 20 * time.Millisecond
	// groupWait is how long a container may run without a control group before that is
	// logged. LXC makes it about two seconds after the command socket.
	groupWait = 30 * time.Second
)

// Watcher reports which guests run, and notices at once when one ends: a VM by its process,
// a container by its control group. It is safe for concurrent use.
type Watcher struct {
	agent   *Agent
	changed chan struct{}
	poke    chan struct{}
	closing chan struct{}
	loops   supervise.Group

	recording sync.Mutex // serializes the calls of record

	mu     sync.Mutex
	closed bool
	guests map[ha.SID]*watched
	ended  map[ha.SID]bool // for the next call of TakeEnded
	groups *groups         // nil before the first container

	pending map[ha.SID]bool // guests to check
	pass    chan struct{}   // closed when all of pending have been checked
	slow    bool            // a check takes longer than checkWait

	containers   map[string]string // running ones
	containersAt time.Time         // when the list was read
}

// watched is the state of a guest.
type watched struct {
	armed   bool            // it runs, and its exit will be recorded
	arming  bool            // of an armed container: its control group is not watched yet
	absent  bool            // it did not run at the last check
	killed  bool            // see Killed
	vm      *process.Handle // of an armed VM
	trouble string          // the last logged reason why it cannot be watched
	run     runState        // see RunState
	noGroup time.Time       // since when a container runs without a control group
}

// alive reports whether the guest runs and its end will be noticed.
func (g *watched) alive() bool { return g.armed && !g.arming }

// NewWatcher returns a watcher for guests of an agent with this configuration. It watches
// none yet.
func NewWatcher(cfg Config) *Watcher {
	w := &Watcher{
		agent: New(cfg), changed: make(chan struct{}, 1),
		poke: make(chan struct{}, 1), closing: make(chan struct{}),
		guests: map[ha.SID]*watched{}, ended: map[ha.SID]bool{},
		pending: map[ha.SID]bool{}, pass: make(chan struct{}),
	}
	w.loops.Go(supervise.Guests, w.loop)
	if cfg.Remains != nil {
		supervise.Go(supervise.Guests, w.recordPeriodically) // Close does not wait, because reading the state of a process can hang
	}
	return w
}

// Alive reports whether a guest runs, and whether that is known. If it runs, its end will
// be noticed. If not, that was checked just now. The guest is watched from now on.
//
// If a check hangs, Alive waits for it once for [checkWait], and then not again until the
// check has ended. A QEMU that exists only for a backup is unknown, and so is any other VM
// with that lock until its monitor has been asked.
func (w *Watcher) Alive(sid ha.SID) (alive, known bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.want(sid)
	if g == nil {
		return false, false
	}
	if !g.alive() && !w.slow {
		w.await(w.pass)
	}
	// If the check hangs, an old result is not valid any more.
	return g.alive(), g.alive() || g.absent && !w.slow
}

// await waits until all pending guests have been checked, at most for checkWait. The caller
// holds w.mu, which await releases meanwhile.
func (w *Watcher) await(pass <-chan struct{}) {
	w.mu.Unlock()
	late := time.NewTimer(checkWait)
	defer late.Stop()
	slow := false
	select {
	case <-pass:
	case <-w.closing:
	case <-late.C:
		slow = true
	}
	w.mu.Lock()
	select {
	case <-pass: // it ended just now
	default:
		w.slow = w.slow || slow
	}
}

// Changed is readable when a guest has ended since the last call of TakeEnded.
func (w *Watcher) Changed() <-chan struct{} { return w.changed }

// TakeEnded returns the guests that ended since the last call, sorted.
func (w *Watcher) TakeEnded() []ha.SID {
	w.mu.Lock()
	defer w.mu.Unlock()
	ended := slices.Sorted(maps.Keys(w.ended))
	clear(w.ended)
	return ended
}

// Close stops watching, and waits until all goroutines have ended.
func (w *Watcher) Close() error {
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		return nil
	}
	w.closed = true
	for _, g := range w.guests {
		if g.vm != nil {
			_ = g.vm.Close() // nothing was written to it
		}
	}
	clear(w.guests)
	close(w.closing)
	w.mu.Unlock()
	w.loops.Wait()
	if w.groups != nil {
		return w.groups.Close()
	}
	return nil
}

// want schedules a check of a guest that is not armed, and returns its state, or nil if it
// is not a guest. The caller holds w.mu.
func (w *Watcher) want(sid ha.SID) *watched {
	if w.closed || !w.agent.Handles(sid.Type()) {
		return nil
	}
	g := w.guests[sid]
	if g == nil {
		g = &watched{}
		w.guests[sid] = g
	}
	if !g.alive() {
		w.pending[sid] = true
		notify(w.poke)
	}
	return g
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// loop checks pending guests. It has its own goroutine, as it reads their configurations,
// which may hang.
func (w *Watcher) loop() {
	for {
		select {
		case <-w.closing:
			return
		case <-w.poke:
		}
		w.mu.Lock()
		pending := slices.Sorted(maps.Keys(w.pending))
		clear(w.pending)
		pass := w.pass
		w.pass = make(chan struct{})
		w.mu.Unlock()
		for _, sid := range pending {
			absent, err := w.startWatching(sid)
			w.report(sid, absent && !w.mayStillWrite(sid), err)
		}
		w.mu.Lock()
		w.slow = false
		close(pass)
		w.mu.Unlock()
	}
}

// report records the result of a check. It logs once why a guest cannot be watched. Routine
// checks then notice its end.
func (w *Watcher) report(sid ha.SID, absent bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.guests[sid]
	if g == nil {
		return
	}
	g.absent = absent && !g.armed
	trouble := ""
	if !errors.Is(err, errNoGroup) {
		g.noGroup = time.Time{}
	} else if g.noGroup.IsZero() {
		g.noGroup = time.Now()
	}
	if err != nil && time.Since(g.noGroup) >= groupWait {
		trouble = err.Error()
	}
	if trouble != "" && trouble != g.trouble {
		w.agent.log(ha.LevelWarning, sid, "end of '%s' will not be noticed at once: %s", sid, trouble)
	}
	g.trouble = trouble
}

// startWatching starts watching a guest if it runs. absent means that it is known not to run.
func (w *Watcher) startWatching(sid ha.SID) (absent bool, err error) {
	if sid.Type() == "ct" {
		return w.startWatchingContainer(sid)
	}
	pid, err := w.agent.cfg.Paths.vmProcess(sid)
	if err != nil || pid == 0 {
		return err == nil, err
	}
	vm, err := process.Open(pid)
	if err != nil {
		return false, err
	}
	// The handle keeps its process even if the ID is reused. Check that it is the VM.
	again, err := w.agent.cfg.Paths.vmProcess(sid)
	if err != nil || again != pid || w.mayBeForBackup(sid) || vm.Ended() || !w.arm(sid, vm) {
		_ = vm.Close() // nothing was written to it
	}
	return false, err
}

// mayBeForBackup reports whether a QEMU may have been started only to read the disks of a stopped VM. It does not
// wait for the monitor. A VM counts as running if its monitor does not answer, or if its configuration cannot be
// read here, as on the target of a migration: the watchdog must not depend on either.
func (w *Watcher) mayBeForBackup(sid ha.SID) bool {
	lock, err := w.agent.Lock(sid)
	if err != nil || lock != "backup" {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.guests[sid]
	if g == nil { // the watcher is closed
		return true
	}
	state := w.lastRunState(sid, g)
	return state == "" || state == ha.RunStateUnstarted
}

// arm records that a guest runs, and waits for the end of a VM in the background. It
// returns false if the guest is armed already or the watcher is closed.
func (w *Watcher) arm(sid ha.SID, vm *process.Handle) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.guests[sid]
	if g == nil || g.armed {
		return false
	}
	g.armed, g.arming, g.absent, g.killed, g.vm = true, vm == nil, false, false, vm
	if vm != nil {
		w.recordInBackground(sid)
		w.loops.Go(supervise.Guests, func() {
			if vm.Wait() == nil {
				w.end(sid, vm)
			}
		})
	}
	return true
}

// end records that a guest has ended. vm is the process of a VM, and nil for a container.
func (w *Watcher) end(sid ha.SID, vm *process.Handle) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.guests[sid]
	if g == nil || !g.armed || g.vm != vm {
		return
	}
	if vm != nil {
		_ = vm.Close()                                          // nothing was written to it
		_, err := os.Stat(w.agent.cfg.Paths.vmFile(sid, "pid")) // still there after a crash, because `qm cleanup` takes a second to load
		g.killed = err == nil
	}
	g.armed, g.absent, g.vm, g.run = false, true, nil, runState{}
	w.ended[sid] = true
	w.containersAt = time.Time{}
	notify(w.changed)
}

// lose records that the end of a container would not be noticed any more.
func (w *Watcher) lose(sid ha.SID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if g := w.guests[sid]; g != nil {
		g.armed = false
	}
}

// startWatchingContainer arms a container if it runs.
func (w *Watcher) startWatchingContainer(sid ha.SID) (absent bool, err error) {
	runs, err := w.containerRuns(sid)
	if err != nil || !runs {
		return err == nil, err
	}
	groups, err := w.controlGroups()
	if err != nil {
		return false, err
	}
	// Arm it first, as the end of a guest that is not armed is ignored.
	if !w.arm(sid, nil) {
		return false, nil
	}
	if err := groups.Add(sid); err != nil {
		w.lose(sid)
		return false, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if g := w.guests[sid]; g != nil {
		g.arming = false
		w.recordInBackground(sid)
	}
	return false, nil
}

// containerRuns reports whether a container is in the list of running ones. It reads the
// list if it is too old.
func (w *Watcher) containerRuns(sid ha.SID) (bool, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.containersAt) > socketsFresh {
		running, err := w.agent.cfg.Paths.containers()
		if err != nil {
			return false, err
		}
		w.containers, w.containersAt = running, time.Now()
	}
	return w.containers[sid.Name()] != "", nil
}

// controlGroups returns the watcher of control groups, and makes it at the first call.
func (w *Watcher) controlGroups() (*groups, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return nil, errors.New("closed")
	}
	if w.groups == nil {
		g, err := watchGroups(w.agent.cfg.Paths, func(sid ha.SID) { w.end(sid, nil) }, w.lose)
		if err != nil {
			return nil, err
		}
		w.groups = g
	}
	return w.groups, nil
}
