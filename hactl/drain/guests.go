package drain

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// member is a guest of the turn.
type member struct {
	*record.Guest
	*attempt
}

// attempt is what the present driver has tried with a guest.
type attempt struct {
	since   time.Time // when it has got its state, or its last order
	arrived time.Time // when a move or a start has last ended
	// failure is why it cannot go on, if it has a text.
	failure Objection
	damage  damage
	cause   string // the error of its latest task, if that has failed

	lastMove     record.Task // of a guest outside HA
	tries        string      // the updated node to which it is sent first
	avoid        []string    // the targets of its failed moves
	moveErrors   []string
	collisions   int       // the tasks that another task has kept from beginning
	blockedSince time.Time // when its way was first found blocked

	// The rest is for a guest in HA.
	command     ha.Command // the last one, until the master has followed or refused it
	refusals    int
	move        ha.ServiceStatus // its entry during the move that was seen last
	failedMoves int              // as the master had counted them at the last step
	lastBusy    time.Time        // when another task was last seen at work on it
	clearsError bool             // this driver has disabled it, in order to start it again
	wantsIgnore bool             // this driver has asked HA to ignore it, and has yet to begin its shutdown
}

// damage is what a failure has done to its guest.
type damage int

const (
	unharmed damage = iota
	harmed          // it has gone down or restarted, and is left as it is until the run is resumed
	// harmedByMove means the same, but the next move might do it again. No further one begins, and that cannot be overruled.
	harmedByMove
)

// guests returns the guests of the turn. They are valid until one is added.
func (s *step) guests() (all []member) {
	for i := range s.turn.Guests {
		g := &s.turn.Guests[i]
		if s.run.turn.attempts[g.SID] == nil {
			failedMoves := countFailedMoves(s.Service(g.SID).Status)
			lazymap.Set(&s.run.turn.attempts, g.SID, &attempt{since: s.Time, failedMoves: failedMoves})
		}
		if g.State != record.Released {
			all = append(all, member{g, s.run.turn.attempts[g.SID]})
		}
	}
	return all
}

// member returns a guest if it belongs to the turn.
func (s *step) member(sid ha.SID) (g member, belongs bool) {
	g = member{s.turn.Guest(sid), s.run.turn.attempts[sid]}
	return g, g.Guest != nil && g.attempt != nil && g.State != record.Released
}

// become is the only place that changes the state of a guest.
func (s *step) become(g member, state record.GuestState) {
	if !g.State.Precedes(state) {
		s.object(objectf(failed, "%s cannot go from the state '%s' to '%s', which is a defect of pve-ha-go", g.SID, g.State, state))
		return
	}
	g.State, g.since = state, s.Time
	if state.Is(record.Arrived, record.Booting) {
		g.arrived = s.Time
	}
}

func (g member) hasFailed() bool { return g.failure.Text != "" }

// fail notes why a guest cannot go on. Of equally grave causes, the first is kept.
func (g member) fail(damage damage, failure Objection) {
	if !g.hasFailed() || g.damage == unharmed && damage != unharmed {
		g.failure, g.damage = failure, damage
	}
}

// failDown notes that a guest does not run, although it should.
func (g member) failDown(damage damage, format string, args ...any) {
	failure := objectf(failed, format, args...).named(nameOf(guestDown, g.SID))
	failure.Text += g.because()
	g.fail(damage, failure)
}

// because returns the cause of the latest failure as the end of a sentence, or "".
func (g member) because() string {
	if g.cause == "" {
		return ""
	}
	return " (" + g.cause + ")"
}

// forgetObstacles forgets what has kept guests from leaving, when the turn changes its direction.
func (s *step) forgetObstacles() {
	for _, g := range s.guests() {
		g.avoid, g.moveErrors, g.refusals = nil, nil, 0
		g.blockedSince, g.wantsIgnore = time.Time{}, false
		if g.damage == unharmed {
			g.failure = Objection{}
		}
	}
}

const (
	// maxMoveFailures is after how many failed moves a guest halts the drain, even if further targets are left.
	maxMoveFailures = 3
	// maxCollisions limits the tries after a refusal because of another task that the driver cannot see.
	maxCollisions = 10
)

// collides reports whether a task was only refused because another one had locked its guest, and may be tried again.
func (g member) collides() bool {
	if !isCollision(g.cause) {
		return false
	}
	g.collisions++
	return g.collisions <= maxCollisions
}

func isCollision(taskError string) bool {
	return strings.Contains(taskError, "is locked (") || strings.Contains(taskError, "can't lock file")
}

// noteFailedMove notes a move that has left its guest on its source. Another target is tried, unless the move was the way
// back, or the update may be the cause.
func (s *step) noteFailedMove(g member, target, text string) {
	g.avoid, g.moveErrors = append(slices.Clip(g.avoid), target), append(slices.Clip(g.moveErrors), text)
	switch refusal := nameOf(nodeRefuses, target); {
	case target == s.node && !s.isLeaving():
		g.fail(unharmed, objectf(failed, "%s", text).named(nameOf(guestAway, g.SID)))
	case s.isWatched(target) && !s.accepts(refusal):
		g.fail(unharmed, objectf(failed, "%s, which this run has updated, has not taken %s: %s", target, g.SID, text).named(refusal))
	case len(g.avoid) >= maxMoveFailures && s.isLeaving():
		s.giveUpMoving(g)
	default:
		s.say("%s", text)
	}
}

func (s *step) giveUpMoving(g member) {
	waysOut := "shut down (--stop)"
	if s.movesLive(g.SID) {
		waysOut = "moved with a restart (--restart) or " + waysOut
	}
	causes := strings.Join(slices.Compact(slices.Clone(g.moveErrors)), "; ")
	g.fail(unharmed, objectf(failed, "%s; it can also be %s", causes, waysOut))
}

func (g member) failShutdown() {
	const text = "the shutdown of %s has failed: it still runs, and is not stopped by force%s; if you stop it yourself, you also have to start it later"
	g.fail(unharmed, objectf(failed, text, g.SID, g.because()))
}

// startedState returns the state that the HA entry had before the run stopped the guest.
func (g member) startedState() ha.RequestState {
	if g.DefaultState {
		return ""
	}
	return ha.RequestStarted
}

func (s *step) isStopped(sid ha.SID) bool   { return slices.Contains(s.run.Options.Stop, sid) }
func (s *step) isRestarted(sid ha.SID) bool { return slices.Contains(s.run.Options.Restart, sid) }

// movesLive reports whether a guest is to keep running through the turn.
func (s *step) movesLive(sid ha.SID) bool {
	return sid.Type() == "vm" && !s.isStopped(sid) && !s.isRestarted(sid)
}

// hasOrder reports whether a task or the master is working on a guest, or is about to.
func (s *step) hasOrder(g member) bool {
	isInMotion := g.State.Is(record.Moving, record.Stopping, record.Ignored, record.Starting)
	return isInMotion || s.turn.Task(g.SID) != nil || g.command.Kind != "" || g.move.UID != ""
}

// freeWorkers returns how many more guests may be set in motion. A guest counts until it is ready, so that a harmful move is
// noticed before many others follow.
func (s *step) freeWorkers() int {
	free := cmp.Or(s.Datacenter.MaxWorkers, hacfg.DefaultMaxWorkers)
	for _, g := range s.guests() {
		isAwaited := g.State == record.Arrived || g.State == record.Booting && !s.isStopped(g.SID)
		if !g.hasFailed() && (s.hasOrder(g) || isAwaited) {
			free--
		}
	}
	return free
}

// isFree reports whether a guest may get an order. If somebody else's work keeps it from that, the run waits.
func (s *step) isFree(g member) bool {
	now, isKnown := s.guest(g.SID)
	_, hasTraits := s.Traits[g.SID]
	isInError := g.Managed && s.Service(g.SID).Status.State == ha.Error
	if !isKnown || !hasTraits || isInError || s.hasOrder(g) {
		return false
	}
	return !s.object(s.host(now.Node).activityOf(now.Node, g.SID)...)
}

// inStartOrder returns some guests of the turn in the order in which a boot starts them: by their order, and then by ID.
func (s *step) inStartOrder(selects func(member) bool) []member {
	guests := slices.DeleteFunc(s.guests(), func(g member) bool { return !selects(g) })
	slices.SortFunc(guests, func(a, b member) int {
		idA, idB := a.SID.Name(), b.SID.Name()
		return cmp.Or(cmp.Compare(s.rank(a), s.rank(b)), cmp.Compare(len(idA), len(idB)), cmp.Compare(idA, idB))
	})
	return guests
}

func (s *step) rank(g member) int64 { return int64(s.Traits[g.SID].Startup.Rank()) }

// defaultShutdownTimeout is what the shutdown of a node gives a guest whose setting startup has no value for it.
const defaultShutdownTimeout ha.Seconds = 180

func (s *step) shutdownTimeout(sid ha.SID) ha.Seconds {
	if down := s.Traits[sid].Startup.Down; down != nil && *down > 0 {
		return *down
	}
	return defaultShutdownTimeout
}
