package lrm

import (
	"bytes"
	"maps"

	"pveha/internal/ha"
	"pveha/lrm/internal/selffence"
	"pveha/lrm/internal/view"
)

// maxUnchangedAge is the maximum age of an unchanged status, in seconds. The status is rewritten in the last full
// round before it reaches that age. The Perl stack writes it in every round, which wears out disks.
//
// The status commands of both stacks show an LRM as dead if its status is more than 30 seconds old by their own
// clock, so this value allows for 8 seconds of clock skew. From 3 seconds on, the node that is behind logs
// "detected time drift!".
const maxUnchangedAge = 22

// lastingWait is the age in seconds from which a wait for guest lists is kept up to date in the status. Shorter ones
// are a normal part of every join.
const lastingWait = 10

// statusFile writes the status file of this node, and avoids writes that are not needed.
type statusFile struct {
	env   Env
	round *view.Round
	lock  *selffence.Lock

	fitness *fitness

	answer  ha.Answer          // the answer to the sync barrier
	wait    ha.Wait            // the node-wide wait, which is written with the answer
	content *significantStatus // the significant part of the last write; nil if unknown
	failing bool               // the last write has failed
	at      ha.Instant         // the time of that write on the monotonic clock
	ahead   ha.Seconds         // wall clock minus monotonic clock at that time

	showsEnd bool // the last write has succeeded, and [ha.LRMStatus.HasEnded] holds for it
}

// newStatusFile returns a file whose content is unknown.
func newStatusFile(env Env, round *view.Round, lock *selffence.Lock, fitness *fitness) *statusFile {
	return &statusFile{env: env, round: round, lock: lock, fitness: fitness}
}

// updateAnswer computes this LRM's answer to the sync barrier, and reports whether it could. For a new request it
// calls onRequest.
func (f *statusFile) updateAnswer(onRequest func()) bool {
	answer, known := f.env.PrepareAnswer()
	if !known {
		return false
	}
	if answer.Echo != f.answer.Echo {
		onRequest()
	}
	answer.Report = f.answer.Report
	answer.Exited = f.answer.Exited
	f.answer = answer
	return true
}

// setReport sets [ha.Answer.Report].
func (f *statusFile) setReport(version int64) { f.answer.Report = version }

// setExited sets [ha.Answer.Exited].
func (f *statusFile) setExited() { f.answer.Exited = true }

// setFence sets [ha.Answer.Fence].
func (f *statusFile) setFence(ack ha.FenceAck) { f.answer.Fence = ack }

// inherit returns the status of the previous process, or nil if it cannot be read. It must be called before the
// first write. It keeps the barrier's last-survivor record until there is a new answer.
func (f *statusFile) inherit() *ha.LRMStatus {
	last, err := f.env.ReadLRMStatus(f.round.Node)
	if err != nil {
		return nil
	}
	old := last.Answer
	f.answer = ha.Answer{
		Boot: old.Boot, Left: old.Left, Fingerprint: old.Fingerprint,
		Contested: old.Contested, StartAlone: old.StartAlone, Holds: old.Holds, Released: old.Released,
	}
	return last
}

// setNodeWait sets [ha.LRMStatus.NodeWait] for the writes that leave the rest of the status as it is.
func (f *statusFile) setNodeWait(wait ha.Wait) { f.wait = wait }

// outdated reports whether the current status differs from the file, or the file would be too old in the next
// full round, which is due after roundTime.
func (f *statusFile) outdated(current func() *ha.LRMStatus, roundTime ha.Seconds) bool {
	now := f.env.Monotonic()
	step := ha.ClockOffset(f.env.Now(), now) - f.ahead
	changed := f.content == nil || !f.content.equal(f.significant(current())) ||
		max(step, -step) > view.ClockSlack // with the old timestamp the LRM would seem dead
	// A node that is waiting for a newer replica skips the periodic write. In a join the replica with the most
	// writes wins, so each write would favour its stale one.
	awaitsReplica := f.answer.Awaits != nil && !f.lock.HoldsLock()
	periodicWriteDue := f.round.Full && now.Add(roundTime).Sub(f.at) > maxUnchangedAge && !awaitsReplica
	return changed || periodicWriteDue
}

// significant returns those parts of a status whose change is a reason to write it.
//
// Deadlines, and the waits that may affect a whole node, go out with the next write that is due anyway. They
// are most common around a join, when each further write would help a stale copy of the files to win. The exception
// is a lasting wait for guest lists, which must not go on naming nodes that have answered. It begins only once the
// local replica is known to be current.
func (f *statusFile) significant(s *ha.LRMStatus) *significantStatus {
	reduced := *s
	reduced.Bridges = f.env.Bridges()
	reduced.NodeWait = ha.Wait{}
	reduced.Waits = map[ha.SID]ha.Wait{}
	for sid, wait := range s.Waits {
		lasting := wait.For == ha.WaitLists && f.env.Now().Sub(wait.Since) >= lastingWait
		if entry := f.round.Services[sid]; (wait.For.Urgent() || lasting) && entry != nil && entry.State == ha.Started {
			reduced.Waits[sid] = ha.Wait{For: wait.For, What: wait.What}
		}
	}
	reduced.Conditions.Replicas = nil        // they change with every run of a job
	if reduced.Fitness.Unfit().Fault == "" { // that a new process works can wait for the next write
		reduced.Fitness.Rounds, reduced.Fitness.Starts = nil, 0
	}
	reduced.Fitness.Report = s.Fitness.Report.Outline()
	if s.Answer.Awaits != nil { // the first report comes soon after a boot, when the local replica may be stale
		reduced.Fitness.Report = nil
	}
	reduced.Results = nil
	reduced.Guests = nil
	return &significantStatus{results: s.Results, guests: s.Guests, rest: reduced.Encode()}
}

// significantStatus is a status in a form that is cheap to compare. The two large maps are not encoded. They need
// no copy, because the queue and the inventory never modify a map that they have returned.
type significantStatus struct {
	results map[string]ha.Result
	guests  map[ha.SID]ha.Presence // nil means that there is no list, which differs from an empty one
	rest    []byte
}

func (s *significantStatus) equal(other *significantStatus) bool {
	sameResult := func(a, b ha.Result) bool {
		return a.SID == b.SID && a.State == b.State && a.ExitCode == b.ExitCode
	}
	return bytes.Equal(s.rest, other.rest) && maps.EqualFunc(s.results, other.results, sameResult) &&
		(s.guests == nil) == (other.guests == nil) && maps.Equal(s.guests, other.guests)
}

// write writes a status, and reports whether it could.
func (f *statusFile) write(s *ha.LRMStatus) bool {
	if !f.env.Quorate() {
		return false
	}
	f.content = nil
	now, content := f.env.Monotonic(), f.significant(s)
	s.Timestamp = f.env.Now()
	ahead := ha.ClockOffset(s.Timestamp, now)
	if err := f.lock.Publish(s.Guards, func() error { return f.put(s) }); err != nil {
		f.logWriteError(err)
		return false
	}
	f.content, f.at, f.ahead = content, now, ahead
	return true
}

// amend updates the status of the previous process, for an LRM that must not publish its own yet. It answers the
// sync barrier, and withdraws the old self-fencing timeouts, acknowledgements and clean-shutdown marker.
//
// The node may have longer timeouts now, so the LRM must not take its lock while a master can still read the old
// ones. amend returns false if they may still be there.
func (f *statusFile) amend(guests map[ha.SID]ha.Presence) bool {
	old, err := f.env.ReadLRMStatus(f.round.Node)
	if err == nil && f.needsAmendment(old, guests) {
		s := old.Clone()
		s.Promise, s.Watchdog, s.Answer, s.Guests, s.Farewell = 0, ha.Timeouts{}, f.answer, guests, ""
		s.NodeWait = f.wait
		s.Guards = s.Guards[:0]
		s.Fitness = f.fitness.current
		err = f.put(s)
	}
	if err != nil && !ha.OfOneFile(err) { // the master cannot read timeouts from a corrupt file either
		f.logWriteError(err)
		return false
	}
	return true
}

// writeAnswer answers the sync barrier for an LRM that has lost its lock. It leaves the timestamp and the timeouts
// unchanged, because the master times the fencing of this node by them.
func (f *statusFile) writeAnswer(guests map[ha.SID]ha.Presence) bool {
	old, err := f.env.ReadLRMStatus(f.round.Node)
	if err != nil {
		return false
	}
	if f.answeredIn(old, guests) {
		return true
	}
	s := old.Clone()
	s.Answer = f.answer
	s.Guests = guests
	s.NodeWait = f.wait
	s.Farewell = "" // a join may have brought back the status of an earlier boot
	f.content = nil
	if err := f.put(s); err != nil {
		f.logWriteError(err)
		return false
	}
	return true
}

// answeredIn reports whether a status has the current answer, and no outdated list.
func (f *statusFile) answeredIn(s *ha.LRMStatus, guests map[ha.SID]ha.Presence) bool {
	listIsOutdated := s.ListsGuests() && !maps.Equal(s.Guests, guests)
	return s.Answer.Equal(f.answer) && !listIsOutdated
}

// needsAmendment reports whether the status of the previous process says something that no longer holds.
func (f *statusFile) needsAmendment(old *ha.LRMStatus, guests map[ha.SID]ha.Presence) bool {
	return old.Promise != 0 || old.Farewell != "" || old.Fitness.Starts < f.fitness.current.Starts || !f.answeredIn(old, guests)
}

func (f *statusFile) put(s *ha.LRMStatus) error {
	err := f.env.WriteLRMStatus(s)
	f.failing = err != nil
	f.showsEnd = err == nil && s.HasEnded()
	return err
}

func (f *statusFile) logWriteError(err error) {
	f.round.LogProblem(ha.LevelErr, "", "unable to write lrm status file - %v", err)
}
