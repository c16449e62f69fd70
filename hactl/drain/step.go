package drain

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// Run is a record together with what its present driver has tried and seen. That part is not stored, so a resumed run tries
// everything again.
type Run struct {
	*record.Record
	turn turnMemory

	progressed time.Time            // when the run last made progress, which includes waiting for a task
	stepped    time.Time            // when it last added a line to its progress
	changed    time.Time            // when what it waits for has last changed
	since      map[string]time.Time // when each regression, by its name, and each missing node was first seen
	// harms are the failures that are about a node, or about a guest outside the turn.
	harms    []Objection
	notified string // the subject of the last notification about a run that is not halted
}

// turnMemory is forgotten when a turn ends.
type turnMemory struct {
	attempts map[ha.SID]*attempt
	trials   int // the VMs that have been sent to an updated node in order to try it

	maintenance      ha.Command // the last request to begin or end it
	maintenanceSent  time.Time  // when that was last seen in the queue
	maintenanceTaken time.Time  // when it was first seen to have had its effect

	flagging bool // the OSDs are getting the flag noout
	cleared  bool // the last step has found that the node may go down
	ordered  bool // this driver has ordered the reboot

	hasStorages, hasCeph bool // they have been seen to work after the boot
}

// NewRun prepares a record for the first step of a driver.
func NewRun(r *record.Record, now time.Time) Run {
	return Run{Record: r, progressed: now, stepped: now, changed: now}
}

func (r Run) clone() Run {
	attempts := map[ha.SID]*attempt{}
	for sid, a := range r.turn.attempts {
		attempts[sid] = new(*a)
	}
	r.Record, r.turn.attempts, r.since, r.harms = r.Clone(), attempts, maps.Clone(r.since), slices.Clone(r.harms)
	return r
}

// Step makes all decisions of the driver. It does no I/O, has no clock, and changes neither of its arguments. The caller
// stores the next record, and only then executes the actions.
func Step(run Run, survey *Survey) (Run, []Action) {
	s := newStep(run, survey)
	if survey.Err != nil {
		s.object(objectf(waiting, "%v", survey.Err))
	} else {
		s.advance()
	}
	s.conclude()
	return s.run, s.actions
}

// step is a call of [Step] in progress.
type step struct {
	*Survey
	run  Run
	turn *record.Turn
	node string

	actions    []Action
	objections []Objection
	// heldUp means that no further guest may be set in motion. urgent means that a halt does not wait for moves.
	heldUp, urgent bool
	// patient means that a halt waits, because there is still something else to do.
	patient bool
	// hasLastingRegression means that something has been worse than before for too long.
	hasLastingRegression bool
}

func newStep(run Run, survey *Survey) *step {
	s := &step{Survey: survey, run: run.clone(), node: run.Turn.Node}
	s.turn = &s.run.Turn
	return s
}

// advance does what the current phase allows. A phase ends when nothing objects.
func (s *step) advance() {
	if s.Requests.Cancel && !s.run.Canceling {
		s.run.Canceling = true
		s.say("%s is to end with the return of %s", s.run.Name(), s.node)
	}
	if s.run.Canceling && s.isLeaving() {
		s.enter(record.Returning)
		s.forgetObstacles()
		return
	}
	s.checkInterruptions()
	switch s.turn.Phase {
	case record.Checking:
		s.check()
	case record.Draining:
		s.drain()
	case record.Verifying:
		s.verify()
	case record.Upgrading:
		s.upgrade()
	case record.Rebooting:
		s.reboot()
	case record.Returning:
		s.returnNode()
	}
	s.turn.Guests = slices.DeleteFunc(s.turn.Guests, func(g record.Guest) bool { return g.State == record.Released })
	s.steer()
}

// isLeaving reports whether the turn is in a phase that leads to the node going down, and can still be undone.
func (s *step) isLeaving() bool {
	return slices.Contains([]record.Phase{record.Checking, record.Draining, record.Verifying}, s.turn.Phase)
}

func (s *step) enter(phase record.Phase) {
	s.turn.Phase = phase
	s.run.progressed = s.Time
}

// endTurn goes on to the next node, or ends the run.
func (s *step) endTurn() {
	r := s.run.Record
	s.run.turn = turnMemory{}
	r.Turn = record.Turn{Node: s.node, Phase: record.Returning}
	switch {
	case r.Kind == record.Drain:
		r.State = record.Done
	case r.Canceling:
		r.State = record.Canceled
		s.say("%s is canceled", r.Name())
	case len(r.Left) == 0:
		r.State, r.Done = record.Done, append(r.Done, s.node)
		s.say("%s is done", r.Name())
	default:
		r.Done = append(r.Done, s.node)
		r.Turn, r.Left = record.Turn{Node: r.Left[0], Phase: record.Checking}, r.Left[1:]
	}
}

// object adds the objections that are new, and that the administrator has not overruled. It reports whether any stands.
func (s *step) object(objections ...Objection) (stands bool) {
	for _, o := range standing(objections, s.run.Options) {
		stands = true
		s.insist(o)
	}
	return stands
}

// insist adds an objection even if it has been overruled.
func (s *step) insist(o Objection) {
	if !slices.Contains(s.objections, o) {
		s.objections = append(s.objections, o)
	}
	s.heldUp = s.heldUp || slices.Contains([]weight{lacking, worse, failed, paused}, o.weight)
}

func (s *step) wait(format string, args ...any) { s.object(objectf(waiting, format, args...)) }

// await makes an error a reason to wait, and reports whether there is one.
func (s *step) await(err error) bool {
	return err != nil && s.object(objectf(waiting, "%v", err))
}

func (s *step) has(weights ...weight) bool { return len(weighing(s.objections, weights...)) > 0 }

func (s *step) isBlocked() bool { return len(s.objections) > 0 }

// say adds a line to the progress.
func (s *step) say(format string, args ...any) {
	s.run.AddStep(s.epoch(), fmt.Sprintf(format, args...))
	s.run.progressed, s.run.stepped = s.Time, s.Time
}

func (s *step) act(action Action) { s.actions = append(s.actions, action) }

func (s *step) accepts(name string) bool { return s.run.Options.Accepts(name) }

func (s *step) epoch() ha.Epoch { return ha.Epoch(s.Time.Unix()) }

func (s *step) elapsed(since time.Time) time.Duration { return s.Time.Sub(since) }

func (r Run) timeout() time.Duration { return time.Duration(r.Options.Timeout) * time.Second }
