package lrm

import (
	"errors"
	"slices"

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
)

// workSlice is how long a round may wait for workers, in seconds.
const workSlice = 8

// runner queues the master's commands, hands them to workers and turns their outcomes into results.
type runner struct {
	env   Env
	agent action.Agent // executes commands within the round if no workers are allowed
	round *view.Round
	queue *queue.Queue

	lock       *selffence.Lock       // is kept refreshed while the runner works and waits
	startOrder *startorder.Sequencer // delays and sorts starts and stops
	shutdown   *shutdown.Shutdown    // owns the stops that the LRM issues itself
	inventory  *inventory.Inventory  // holds back commands that could run a guest twice
	health     *health.Checker       // owns the stops of dead guests, and counts crashes

	retries  *retries
	targets  targets
	recorder actionRecorder
}

// newRunner returns the runner for an LRM whose other components exist already.
func newRunner(l *LRM) *runner {
	retries := &retries{
		env: l.env, round: l.round, queue: l.queue, migrations: l.migrations,
		failedStarts: map[ha.SID]int{}, notBefore: map[attempt]ha.Instant{}, held: map[ha.SID]pausedCommand{},
		unfinished: map[attempt]*unfinishedCommand{}, delayed: map[string]delayedResult{},
		unverified: map[ha.SID]unverifiedStop{},
	}
	return &runner{
		env: l.env, agent: l.agent, round: l.round, queue: l.queue,
		lock: l.lock, startOrder: l.startOrder, shutdown: l.shutdown, inventory: l.inventory, health: l.health,
		retries:  retries,
		targets:  targets{env: l.env, round: l.round, queue: l.queue, retries: retries, moves: map[string]pendingMove{}},
		recorder: actionRecorder{round: l.round, sink: l.cfg.Record, failures: map[ha.SID]history.Action{}},
	}
}

// prune drops the retry state of commands that the master has replaced, and releases the delayed results that are
// due.
func (r *runner) prune() { r.retries.prune() }

// queueCommands queues the master's commands for the services of this node. During a disarm it queues only the
// commands that the disarm is waiting for.
func (r *runner) queueCommands(disarmed bool) {
	for _, sid := range r.commandedServices() {
		s := r.round.Services[sid]
		if disarmed && !s.State.DefersDisarm() {
			continue // the master is about to freeze it, or an administrator has to act
		}
		switch s.State {
		case ha.Recovery, ha.Freeze, ha.RequestStart, "":
			// A service in recovery may stay on this node, but the master has to decide
			// first. One in request_start has no node yet.
			continue
		case ha.Stopped, ha.RequestStop, ha.RequestStartBalance, ha.Started,
			ha.Fence, ha.Migrate, ha.Relocate, ha.Error:
		}
		if r.withholdReassigned(sid) {
			continue
		}
		cmd := r.retries.prepareCommand(sid, s)
		r.reopenForLostAddress(cmd)
		if r.startOrder.Held()[sid] != "" || !r.isDue(cmd, s.Running) {
			continue
		}
		if !r.targets.failIfRefused(cmd) && r.targets.admit(cmd) {
			r.queue.Add(cmd)
		}
	}
}

// reopenForLostAddress lets a successful start of an address run again if the address has disappeared since. Other
// services wait for the master to renew the command, which slows down a crash loop. An address does not crash, but is
// deleted whenever its interface is reconfigured.
func (r *runner) reopenForLostAddress(cmd action.Command) {
	if !cmd.Ended || cmd.SID.Type() != ha.AddressType {
		return
	}
	if result, done := r.queue.Result(cmd.UID); done && result.ExitCode == ha.ExitSuccess && r.round.IsStopped(cmd.SID) {
		r.queue.DropResult(cmd.UID)
	}
}

// queueMoves queues the migrations that the master requested before it learned that the LRM is restarting. The
// master does not freeze a moving service, but waits for the result.
func (r *runner) queueMoves() {
	for _, sid := range r.commandedServices() {
		s := r.round.Services[sid]
		if !s.State.Moves() || r.withholdReassigned(sid) {
			continue
		}
		// If the node goes down too, a service that could not be moved must be stopped.
		waiting, cmd := r.queue.Get(sid), r.retries.prepareCommand(sid, s)
		if r.targets.failIfRefused(cmd) || !r.targets.admit(cmd) {
			continue
		}
		r.queue.Add(cmd)
		if now := r.queue.Get(sid); waiting != nil && now != waiting {
			now.ThenStop = waiting.Stops()
		}
	}
}

// runStops executes the master's commands to stop guests that run here. A stop that finds no free worker is not left in
// the queue, because the LRM may not look at the queue again before the command is outdated.
func (r *runner) runStops() error {
	r.prune()
	var stops []ha.SID
	for _, sid := range r.commandedServices() {
		s := r.round.Services[sid]
		isToStop := s.State == ha.RequestStop || s.State == ha.Stopped
		if !isToStop || r.round.HasNoProcess(sid) || r.withholdReassigned(sid) {
			continue
		}
		if cmd := r.retries.prepareCommand(sid, s); r.isDue(cmd, s.Running) {
			r.queue.Add(cmd)
			stops = append(stops, sid)
		}
	}
	if r.queue.Len() == 0 {
		return nil
	}
	err := r.run()
	for _, sid := range stops {
		if j := r.queue.Get(sid); j != nil && !j.Running {
			r.queue.Remove(sid)
		}
	}
	return err
}

// failRefusedMoves fails the moves whose target refuses the guest, for an LRM that begins no more moves. The LRM of the
// target waits for that.
func (r *runner) failRefusedMoves() {
	for _, sid := range r.commandedServices() {
		if s := r.round.Services[sid]; s.State.Moves() {
			r.targets.failIfRefused(r.retries.prepareCommand(sid, s))
		}
	}
}

// commandedServices returns the services that have a command for this node. They are sorted to make rounds
// deterministic.
func (r *runner) commandedServices() (sids []ha.SID) {
	for sid, s := range r.round.LocalServices {
		if s.Node == r.round.Node && s.Node != "" && s.UID != "" {
			sids = append(sids, sid)
		}
	}
	slices.Sort(sids)
	return sids
}

// isDue reports whether a command should be executed in this round. running means that the master already knows
// that the service runs.
//
// A command for a service that is already in the requested state is a routine check, which the Perl stack makes in
// every round. Here only full rounds make it, and only if the environment does not watch the guest itself.
func (r *runner) isDue(cmd action.Command, running bool) bool {
	if r.env.Monotonic() < r.retries.notBefore[attempt{cmd.SID, cmd.State}] {
		return false
	}
	if cmd.State != ha.Started && cmd.State != ha.Stopped {
		return true
	}
	if r.retries.isUnverified(cmd.SID) {
		return true
	}
	routine := running // the command has been executed, and is only checked again
	if cmd.State == ha.Stopped {
		routine = r.queue.HasResult(cmd)
	}
	inTurn := r.round.Full || !routine
	alive, known := r.env.GuestAlive(cmd.SID)
	switch {
	case !known:
		return inTurn
	case cmd.State == ha.Stopped:
		return alive && inTurn
	default:
		return !alive || !routine
	}
}

// run starts commands and collects results until the time slice of the round is over.
func (r *runner) run() error {
	start := r.env.Monotonic()
	limit, err := r.env.MaxWorkers()
	if err != nil {
		return err
	}
	services, _, err := r.env.Services()
	if err != nil {
		return err
	}
	for woken := false; ; {
		r.collect(services)
		due, someWait := r.admit(services)
		if limit <= 0 {
			r.runAllInline(due, services)
			return nil
		}
		if r.startWorkers(due, limit, services) == 0 || woken {
			return nil // the next round handles the event
		}
		if someWait {
			return nil // only a round publishes the reason, and tries again
		}
		now := r.env.Monotonic()
		turn := r.nextTurn(now+2) < now+2 // before the sleep, because the result is relative to the current time
		woken = r.lock.SleepUntil(now+1) || turn
		if !woken && r.env.Monotonic().Sub(start) > workSlice {
			return nil
		}
	}
}

// nextWakeup returns the earliest of until, the next retry and the next check of the start order.
func (r *runner) nextWakeup(now, until ha.Instant) ha.Instant {
	for _, end := range r.retries.notBefore {
		if end > now {
			until = min(until, end)
		}
	}
	for _, j := range r.queue.All() {
		if j.NotBefore > now {
			until = min(until, j.NotBefore)
		}
	}
	return r.nextTurn(until)
}

func (r *runner) nextTurn(until ha.Instant) ha.Instant {
	if !r.lock.HoldsLock() {
		return until
	}
	return r.startOrder.NextWakeup(until)
}

// admit returns the commands that may begin now, the starts with their permits. No other command of the queue is executed.
// someWait means that a command was held back.
func (r *runner) admit(services map[ha.SID]ha.ServiceConfig) (admitted []action.Command, someWait bool) {
	due := r.prepareDue()
	for _, cmd := range due {
		delete(r.retries.held, cmd.SID)
	}
	admitted, holds := r.inventory.Admit(due, r.lock.Armed())
	stopFollows := false
	for _, hold := range holds {
		stopFollows = stopFollows || r.queue.Get(hold.Command.SID).ThenStop
		r.holdBack(hold, services)
	}
	if stopFollows {
		admitted, _ = r.admit(services) // that stop has to take its place in the order
	}
	return admitted, len(holds) > 0
}

// holdBack removes a command from the queue that may not begin yet. A later round queues it again. A held start
// whose configuration is on another node fails right here, so that the master corrects its location.
func (r *runner) holdBack(hold queue.Hold, services map[ha.SID]ha.ServiceConfig) {
	cmd := hold.Command
	j := r.queue.Get(cmd.SID)
	if owner := services[cmd.SID].Node; cmd.State == ha.Started && owner != "" && owner != r.round.Node {
		r.finish(j, action.Outcome{Code: ha.ExitWrongNode}, services)
		return
	}
	r.queue.Remove(cmd.SID)
	r.retries.pause(cmd, r.env.Monotonic()+1, hold.Wait)
	if j.ThenStop {
		r.queue.Stop(cmd.SID)
	}
}

// prepareDue returns the commands that can begin, in execution order and with their evidence. The timeout that the
// start order gives to a stop is saved in its job.
func (r *runner) prepareDue() []action.Command {
	due := r.shutdown.HoldBackStops(r.queue.Due(r.env.Monotonic()))
	r.startOrder.Arrange(due)
	for i, cmd := range due {
		r.queue.Get(cmd.SID).Command = cmd
		due[i].Evidence = r.inventory.Evidence(cmd.SID)
		if r.mayRepair(cmd) {
			due[i].Migration = r.retries.migrations.Of(cmd.SID)
		}
	}
	return due
}

// mayRepair reports whether a command is a stop for the shutdown of the node that may clean up after an interrupted
// migration, whose lock would otherwise delay it. The conditions are those of a command of the master: the
// migration is over, the LRM has its lock, and the files are current.
func (r *runner) mayRepair(cmd action.Command) bool {
	ownStop := cmd.UID == "" && r.shutdown.OfNode()
	if !ownStop || r.retries.migrations.Of(cmd.SID).From == "" {
		return false
	}
	s := r.round.LocalServices[cmd.SID]
	atRest := s != nil && s.Node == r.round.Node && s.Target == ""
	return atRest && r.lock.HoldsLock() && r.env.EnsureCurrent()
}

// startWorkers starts the admitted commands up to the limit, and returns how many run.
func (r *runner) startWorkers(due []action.Command, limit int, services map[ha.SID]ha.ServiceConfig) int {
	running := r.queue.Running()
	for _, cmd := range r.promisingFirst(due, limit) {
		j := r.queue.Get(cmd.SID)
		j.Tries++
		if running >= limit {
			continue
		}
		if err := r.startWorker(cmd); err != nil {
			if r.failsWithoutWorker(cmd, services[cmd.SID], err) {
				r.finish(j, outcomeWithoutWorker(cmd, err), services)
				continue
			}
			j.Tries = -1 // perhaps only this guest fails, so start the others first
			return 0
		}
		j.Running = true
		j.Began = r.env.Monotonic()
		running++
		r.lock.Progress()
	}
	return running
}

func (r *runner) startWorker(cmd action.Command) error {
	err := r.env.StartWorker(cmd)
	if err != nil {
		r.round.LogProblem(ha.LevelErr, cmd.SID, "forking worker failed - %v", err)
	}
	return err
}

// failsWithoutWorker reports whether a command should fail because no worker can be started. That applies to a
// migration, and to the start of a guest that is known to be stopped. A stop is retried until it succeeds: after a
// failure the master would set the state error, in which the guest runs without a watchdog.
func (r *runner) failsWithoutWorker(cmd action.Command, cfg ha.ServiceConfig, err error) bool {
	var none *action.NoWorkerError
	if !errors.As(err, &none) || cfg.Node != r.round.Node {
		return false
	}
	if cmd.State != ha.Started {
		return cmd.State.Moves()
	}
	return r.round.IsStopped(cmd.SID)
}

// outcomeWithoutWorker makes a start that lacks a process a hindered one.
func outcomeWithoutWorker(cmd action.Command, err error) action.Outcome {
	if cmd.State == ha.Started && errors.Is(err, action.ErrNoProcess) {
		return action.Hindered(ha.WaitProcesses)
	}
	return action.Outcome{Code: ha.ExitError}
}

// runAllInline executes the admitted commands within the round.
func (r *runner) runAllInline(due []action.Command, services map[ha.SID]ha.ServiceConfig) {
	for _, cmd := range due {
		cfg, ok := services[cmd.SID]
		out := action.Execute(r.env, r.agent, cmd, cfg, ok)
		if out.Err != nil {
			r.round.Logf(ha.LevelErr, cmd.SID, "%v", out.Err)
		}
		r.finish(r.queue.Get(cmd.SID), out, services)
		r.lock.Progress()
	}
	if len(due) > 0 {
		r.forgetOldResults()
	}
}

// FreeSlot implements [health.Workers].
func (r *runner) FreeSlot(sid ha.SID) (free, inline bool) {
	if r.queue.Has(sid) {
		return false, false
	}
	limit, err := r.env.MaxWorkers()
	return err == nil && (limit <= 0 || r.queue.Running() < limit), limit <= 0
}

// Begin implements [health.Workers].
func (r *runner) Begin(cmd action.Command, inline bool) bool {
	if !inline && r.startWorker(cmd) != nil {
		return false
	}
	r.queue.Put(&queue.Job{Command: cmd, Running: true})
	return true
}

// Fail implements [health.Workers].
func (r *runner) Fail(sid ha.SID) bool {
	s := r.round.Services[sid]
	_, answered := r.queue.Result(s.UID)
	open := !answered && !r.queue.Has(sid)
	if open {
		r.queue.Fail(sid, s)
	}
	return open
}

// RunInline implements [health.Workers].
func (r *runner) RunInline(sid ha.SID, services map[ha.SID]ha.ServiceConfig) {
	j := r.queue.Get(sid)
	r.finish(j, action.Execute(r.env, r.agent, j.Command, services[sid], true), services)
}
