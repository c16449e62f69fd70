package lrm_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
)

// checkedWorld is a world whose LRM examines its node, under a master that moves blocked guests.
type checkedWorld struct {
	*world
	crmErr   error
	report   *ha.NodeReport
	renewals int
	stillAct bool
	panics   bool   // a round that executes commands
	settings string // of each guest
	noMaster bool   // the manager status is no longer written
}

func newCheckedWorld(t *testing.T) *checkedWorld {
	t.Helper()
	w := &checkedWorld{world: newWorld(t)}
	w.watched, w.workers = true, 4
	w.manager.Proofs = &ha.Proofs{MovesUnstarted: true}
	return w
}

func (w *checkedWorld) LocalHost() lrm.Host     { return w }
func (w *checkedWorld) CheckWatchdog() error    { return w.openErr }
func (w *checkedWorld) CheckCRM() error         { return w.crmErr }
func (w *checkedWorld) MayStillAct(ha.SID) bool { return w.stillAct }

func (w *checkedWorld) Report(renew bool) *ha.NodeReport {
	if renew {
		w.renewals++
	}
	return w.report
}

func (w *checkedWorld) GuestConfig(ha.SID) (string, error) { return "name: a\n" + w.settings, nil }

func (w *checkedWorld) MaxWorkers() (int, error) {
	if w.panics {
		panic("a defect")
	}
	return w.workers, nil
}

// ReadManagerStatus returns a status that the master has just written, if there is one.
func (w *checkedWorld) ReadManagerStatus() (*ha.ManagerStatus, error) {
	if !w.noMaster {
		w.manager.Timestamp = w.Now()
	}
	return w.world.ReadManagerStatus()
}

// ReadLRMStatus returns the last write for the local node.
func (w *checkedWorld) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	if node == here && w.written != nil {
		return w.written, nil
	}
	return w.world.ReadLRMStatus(node)
}

func (w *checkedWorld) start() *lrm.LRM { return lrm.New(w, &w.guests, lrm.Config{}) }

func (w *checkedWorld) rounds(l *lrm.LRM, n int) {
	w.t.Helper()
	for range n {
		w.round(l)
	}
}

func (w *checkedWorld) failStarts(text string) {
	w.worked(func(action.Command) action.Outcome {
		return action.Outcome{Code: ha.ExitError, Acted: true, TaskError: text}
	})
}

// reachLongPause starts an LRM whose starts fail, and returns it one minute into a long pause between two tries.
func (w *checkedWorld) reachLongPause() *lrm.LRM {
	w.t.Helper()
	w.failStarts("")
	l := w.start()
	w.tries(l, 1000)
	for len(w.tries(l, 1)) == 0 {
		continue
	}
	require.Empty(w.t, w.tries(l, 60))
	return l
}

var expectedObstacle = ha.Obstacle{For: ha.WaitObstacle, What: "storage 'nas' is not active there"}

func TestIdleNodeReportsItsFitness(t *testing.T) {
	w := newCheckedWorld(t)
	l := w.start()
	w.rounds(l, 5)
	require.Equal(t, ha.Fitness{CRM: &ha.Condition{}, Rounds: &ha.Condition{}, Watchdog: &ha.Condition{}}, w.written.Fitness)

	w.crmErr = errors.New("its CRM does not run")
	w.round(l)
	require.Equal(t, "its CRM does not run", w.written.Fitness.CannotLead().Fault)
	require.Empty(t, w.written.WhyUnfit())

	w.crmErr, w.openErr = nil, errors.New("watchdog-mux does not run")
	w.round(l)
	require.Equal(t, "it cannot open a watchdog: watchdog-mux does not run", w.written.WhyUnfit())
	require.Equal(t, w.written.WhyUnfit(), w.written.Fitness.CannotLead().Fault)

	w.openErr = nil
	w.round(l)
	require.Empty(t, w.written.WhyUnfit())
	require.Empty(t, w.only("watchdog"), "the check opens none")
}

func TestFitnessCostsNoWrite(t *testing.T) {
	plain, checked := newWorld(t), newCheckedWorld(t)
	withoutCheck, withCheck := plain.lrm(), checked.start()
	for range 30 {
		plain.round(withoutCheck)
		checked.round(withCheck)
	}
	require.Equal(t, plain.only("write"), checked.only("write"))
}

func TestCrashLoopMakesTheNodeUnfit(t *testing.T) {
	w := newCheckedWorld(t)
	for range 5 { // crashes that are far apart
		w.rounds(w.start(), 5)
		require.Empty(t, w.written.WhyUnfit())
	}
	for range 2 {
		w.round(w.start())
		require.Empty(t, w.written.WhyUnfit())
	}
	l := w.start()
	w.round(l)
	require.Equal(t, "its LRM keeps crashing", w.written.WhyUnfit())
	w.rounds(l, 2)
	require.Empty(t, w.written.WhyUnfit())
}

func TestRoundsThatPanicMakeTheNodeUnfit(t *testing.T) {
	w := newCheckedWorld(t)
	l := w.start()
	w.rounds(l, 3)
	w.assign("vm:101", ha.Started, "a")
	w.panics = true
	for range 4 {
		require.Panics(t, func() { w.round(l) })
		w.now += 10
	}
	require.Equal(t, "the rounds of its LRM keep failing", w.written.WhyUnfit())
	require.Len(t, w.only("watchdog update"), 3, "each round after the first keeps the node from being reset")

	w.panics = false
	w.rounds(l, 4)
	require.Empty(t, w.written.WhyUnfit())
}

func TestUnfitNodeLetsItsStoppedGuestsThaw(t *testing.T) {
	for running, mode := range map[bool]ha.LRMMode{false: ha.ModeActive, true: ha.ModeRestart} {
		w := newCheckedWorld(t)
		w.written = &ha.LRMStatus{Mode: ha.ModeRestart}
		w.assign("vm:101", ha.Freeze, "a")
		w.guests.running["vm:101"] = running
		w.openErr = errBroken
		w.rounds(w.start(), 2)
		require.Equal(t, mode, w.written.Mode)
	}
}

func TestYield(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*checkedWorld)
		yields bool
	}{
		"with its lock":              {change: func(*checkedWorld) {}, yields: true},
		"without a watchdog":         {change: func(w *checkedWorld) { w.openErr = errBroken }, yields: true},
		"guest runs":                 {change: func(w *checkedWorld) { w.guests.running["vm:101"] = true }},
		"state of the guest unknown": {change: func(w *checkedWorld) { w.watched = false }},
		"task or writes may be left": {change: func(w *checkedWorld) { w.stillAct = true }},
		"guest is locked":            {change: func(w *checkedWorld) { w.migrates = true }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCheckedWorld(t)
			s := w.assign("vm:101", ha.Relocate, "move")
			s.Target, s.Unstarted.Reassign = elsewhere, true
			c.change(w)
			w.rounds(w.start(), 3)
			require.Equal(t, c.yields, w.written.Yielded["vm:101"] == "move")
			require.Empty(t, w.only("worker"), "the command is never executed")
		})
	}

	t.Run("after the worker of the start has ended", func(t *testing.T) {
		w := newCheckedWorld(t)
		w.assign("vm:101", ha.Started, "start")
		l := w.start()
		w.round(l)
		s := w.assign("vm:101", ha.Relocate, "move")
		s.Target, s.Unstarted.Reassign = elsewhere, true
		w.rounds(l, 3)
		require.Empty(t, w.written.Yielded)
		w.end("vm:101", ha.ExitError)
		w.round(l)
		require.Equal(t, "move", w.written.Yielded["vm:101"])
	})

	t.Run("another master gets an ordinary relocation", func(t *testing.T) {
		w := newCheckedWorld(t)
		w.manager.Proofs = nil
		s := w.assign("vm:101", ha.Relocate, "move")
		s.Target, s.Unstarted.Reassign = elsewhere, true
		w.round(w.start())
		require.Empty(t, w.written.Yielded)
		require.Equal(t, []string{"worker vm:101 relocate move"}, w.only("worker"))
	})
}

func TestHinderedStart(t *testing.T) {
	const offline = "storage 'nas' is not online"
	for name, c := range map[string]struct {
		text        string
		obstacle    ha.Obstacle
		otherMaster bool
		isHindered  bool
	}{
		"error names the storage":         {text: offline, isHindered: true},
		"master expects the failure":      {obstacle: expectedObstacle, isHindered: true},
		"unknown cause":                   {},
		"master that would never move it": {text: offline, obstacle: expectedObstacle, otherMaster: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCheckedWorld(t)
			w.manager.Proofs.MovesUnstarted = !c.otherMaster
			w.assign("vm:101", ha.Started, "a").Unstarted.Obstacle = c.obstacle
			w.failStarts(c.text)
			tries := w.tries(w.start(), 1000)
			_, hasResult := w.written.Results["a"]
			require.Equal(t, c.isHindered, !hasResult)
			require.Equal(t, c.isHindered, w.written.IsHindered("vm:101"))
			if c.isHindered {
				require.Equal(t, ha.WaitObstacle, w.written.Waits["vm:101"].For)
				require.Greater(t, slices.Max(pauses(tries)), pauses(tries)[0], "it slows down")
				require.Greater(t, len(tries), 5, "it never ends")
			}
		})
	}

	t.Run("is repeated at once when the obstacle is gone", func(t *testing.T) {
		w := newCheckedWorld(t)
		s := w.assign("vm:101", ha.Started, "a")
		s.Unstarted.Obstacle = expectedObstacle
		l := w.reachLongPause()
		s.Unstarted.Obstacle = ha.Obstacle{}
		require.Len(t, w.tries(l, 1), 1)
	})

	t.Run("has short pauses while no master watches the obstacle", func(t *testing.T) {
		w := newCheckedWorld(t)
		w.assign("vm:101", ha.Started, "a").Unstarted.Obstacle = expectedObstacle
		l := w.reachLongPause()

		w.noMaster = true
		require.Empty(t, w.tries(l, 20), "the master may only be late")
		require.NotEmpty(t, w.tries(l, 30))
		require.LessOrEqual(t, slices.Max(pauses(w.tries(l, 300))), ha.Seconds(30))
		require.Empty(t, w.written.Results, "no attempt is used up")

		w.noMaster = false
		require.Greater(t, slices.Max(pauses(w.tries(l, 1000))), ha.Seconds(200))
	})

	t.Run("is repeated at once when the guest has been restored", func(t *testing.T) {
		w := newCheckedWorld(t)
		w.assign("vm:101", ha.Started, "a").Unstarted.Obstacle = expectedObstacle
		l := w.reachLongPause()
		w.settings = "vmgenid: new\n"
		require.NotEmpty(t, w.tries(l, 10))
	})
}

func TestUnpromisingStartsLeaveWorkersFree(t *testing.T) {
	w := newCheckedWorld(t)
	for _, sid := range []ha.SID{"vm:101", "vm:102", "vm:103", "vm:104", "vm:105"} {
		w.assign(sid, ha.Started, "a"+sid.Name()).Unstarted.Obstacle = expectedObstacle
	}
	l := w.start()
	w.rounds(l, 3)
	require.Len(t, w.only("worker"), w.workers/2)
	w.assign("vm:200", ha.Started, "healthy")
	w.round(l)
	require.Equal(t, []string{"worker vm:200 started healthy"}, w.only("worker"))
	w.end("vm:101", ha.ExitError)
	w.round(l)
	require.Equal(t, []string{"worker vm:103 started a103"}, w.only("worker"))
}

func TestRunningGuestIsNotMovedToAnUnfitNode(t *testing.T) {
	for _, state := range []ha.ServiceState{ha.Migrate, ha.Relocate} {
		w, l := heeding(t, state)
		w.manager.ServiceStatus["vm:101"].Target = elsewhere
		w.guests.running["vm:101"] = true
		w.target = &ha.LRMStatus{State: ha.LRMWaitForAgentLock, Timestamp: w.Now()}
		w.target.Fitness.Watchdog = &ha.Condition{Fault: "it cannot open a watchdog"}
		w.round(l)
		require.Equal(t, ha.ExitError, w.written.Results["b"].ExitCode)
		require.Empty(t, w.only("worker vm:101"))
	}
}

func TestTextsOfAMissingResource(t *testing.T) {
	for text, want := range map[string]bool{
		"storage 'nas' is not online": true,
		"unable to activate storage 'fuse' - directory is expected to be a mount point but is not mounted: '/mnt/pve/cephfs'": true,
		"could not activate storage 'tank', zfs error: cannot import 'tank': no such pool available":                          true,
		"mount error: mount.nfs: Connection timed out":                                                                        true,
		"bridge 'vmbr1' does not exist":         true,
		"storage 'nsa' does not exist":          false,
		"hugepage mount error: exit code 32":    false,
		"start failed: QEMU exited with code 1": false,
	} {
		require.Equal(t, want, action.NamesMissingResource(text), text)
	}
}

func TestReportIsWrittenWhenItsChecksChange(t *testing.T) {
	w := newCheckedWorld(t)
	l := w.start()
	writesIn := func(rounds int, before func(round int)) int {
		writes := 0
		for round := range rounds {
			last := w.written
			before(round)
			w.round(l)
			if w.written != last {
				writes++
			}
		}
		return writes
	}
	fullDisk := func(round int) {
		w.report = &ha.NodeReport{Findings: []ha.NodeFinding{{Check: "disk-full", Text: fmt.Sprint(round, " MiB free")}}}
	}
	w.rounds(l, 5)
	idle := writesIn(30, func(int) {})
	require.Less(t, idle, 30)

	require.Equal(t, 1, writesIn(1, fullDisk))
	require.Equal(t, w.report, w.written.Fitness.Report)
	require.LessOrEqual(t, writesIn(30, fullDisk), idle, "a new text waits for the next write")
	require.Zero(t, w.renewals)

	w.crmErr = errors.New("its CRM does not run")
	w.rounds(l, 3)
	require.Equal(t, 1, w.renewals)
}

func TestGuestIsNotOfferedIfOnlyAWorkerCouldReleaseIt(t *testing.T) {
	for _, hasCrashedHere := range []bool{false, true} {
		w := newCheckedWorld(t)
		w.assign("vm:101", ha.Started, "a")
		w.startErr = &action.NoWorkerError{Cause: action.ErrNoProcess}
		w.stillAct = hasCrashedHere
		l := w.start()
		for range 10 {
			w.round(l)
		}
		require.Equal(t, ha.WaitProcesses, w.written.Waits["vm:101"].For)
		require.Equal(t, !hasCrashedHere, w.written.IsHindered("vm:101"))
	}
}
