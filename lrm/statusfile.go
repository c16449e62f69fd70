package lrm

import (
	"bytes"
	"maps"

	"pveha/internal/ha"
	"pveha/lrm/internal/selffence"
	"pveha/lrm/internal/view"
)

// maxUnchangedAge is the greatest age of an unchanged status, in seconds. It is written again
// in the last full round before. The status commands of both stacks show an LRM as dead if
// its status is older than 30 seconds by their own clock. So the clocks of two nodes may
// differ by 8. (From 3 on the node that is behind logs "detected time drift!".) The Perl
// stack writes the status in every round, which wears out disks.
const maxUnchangedAge = 22

// statusFile is the status file of this node.
type statusFile struct {
	env   Env
	round *view.Round
	lock  *selffence.Lock

	answer  ha.Answer // in the roll call
	wait    ha.Wait   // of the node, which goes with the answer
	content []byte    // the essence of what was written last; nil: unknown
	at      ha.Epoch  // when, on the monotonic clock
	ahead   ha.Epoch  // wall clock minus monotonic clock then
}

// newStatusFile returns a file whose content is unknown.
func newStatusFile(env Env, round *view.Round, lock *selffence.Lock) *statusFile {
	return &statusFile{env: env, round: round, lock: lock}
}

// updateAnswer finds the answer of this LRM in the roll call, and reports whether it could. For a new
// question it calls reread: the manager status decides which guests are listed, so it must not be older.
func (f *statusFile) updateAnswer(reread func() bool) bool {
	answer, known := f.env.PrepareAnswer()
	if !known {
		return false
	}
	if answer.Echo != f.answer.Echo {
		reread() // without a readable status there are no new services either
	}
	answer.Report = f.answer.Report
	f.answer = answer
	return true
}

// setReport sets [ha.Answer.Report].
func (f *statusFile) setReport(version int64) { f.answer.Report = version }

// setFence sets [ha.Answer.Fence].
func (f *statusFile) setFence(ack ha.FenceAck) { f.answer.Fence = ack }

// inherit reads the status of the last process, before this one writes its first. It returns nil if that
// cannot be read. The record of a survivor is kept until the roll call has an answer.
func (f *statusFile) inherit() *ha.LRMStatus {
	last, err := f.env.ReadLRMStatus(f.round.Node)
	if err != nil {
		return nil
	}
	f.answer = ha.Answer{Boot: last.Answer.Boot, Left: last.Answer.Left, Fingerprint: last.Answer.Fingerprint}
	return last
}

// setNodeWait sets [ha.LRMStatus.NodeWait] for the writes that leave the rest of the status as it is.
func (f *statusFile) setNodeWait(wait ha.Wait) { f.wait = wait }

// outdated reports whether the current status differs from the file, or the file would be too old in the next
// full round, which is due after roundTime.
func (f *statusFile) outdated(current func() *ha.LRMStatus, roundTime ha.Epoch) bool {
	now := f.env.Monotonic()
	step := f.env.Now() - now - f.ahead
	changed := f.content == nil || !bytes.Equal(f.content, f.significant(current())) ||
		max(step, -step) > view.ClockSlack // with the old timestamp the LRM would seem dead
	// Each write of a node that waits for newer files brings its own closer to winning over them.
	return changed || f.round.Full && now+roundTime-f.at > maxUnchangedAge && (f.answer.Awaits == nil || f.lock.HoldsLock())
}

// significant encodes those parts of a status whose change is a reason to write it.
//
// Deadlines, and the waits that may affect a whole node, go out with the next write that is due anyway. They
// are most common around a join, when each further write would help a stale copy of the files to win.
func (f *statusFile) significant(s *ha.LRMStatus) []byte {
	reduced := *s
	reduced.NodeWait = ha.Wait{}
	reduced.Waits = map[ha.SID]ha.Wait{}
	for sid, wait := range s.Waits {
		if entry := f.round.Services[sid]; wait.For.PerGuest() && entry != nil && entry.State == ha.Started {
			reduced.Waits[sid] = ha.Wait{For: wait.For, What: wait.What}
		}
	}
	return reduced.Encode()
}

// write writes a status, and reports whether it could.
func (f *statusFile) write(s *ha.LRMStatus) bool {
	if !f.env.Quorate() {
		return false
	}
	f.content = nil
	now, content := f.env.Monotonic(), f.significant(s)
	s.Timestamp = f.env.Now()
	ahead := s.Timestamp - now
	if err := f.lock.Publish(s.Guards, func() error { return f.env.WriteLRMStatus(s) }); err != nil {
		f.logWriteError(err)
		return false
	}
	f.content, f.at, f.ahead = content, now, ahead
	return true
}

// amend is for an LRM that must not write its own status yet. It takes part in the roll call, and
// leaves the rest as an earlier process wrote it, but for the promise: the node may have longer timeouts
// now, so the LRM must not take its lock before that is gone. It returns false if it may still be there.
func (f *statusFile) amend(guests map[ha.SID]ha.Presence) bool {
	old, err := f.env.ReadLRMStatus(f.round.Node)
	if err == nil && (old.Promise != 0 || old.Farewell != "" || !f.answeredIn(old, guests)) {
		s := old.Clone()
		s.Promise, s.Watchdog, s.Answer, s.Guests, s.Farewell = 0, ha.Timeouts{}, f.answer, guests, ""
		s.NodeWait = f.wait
		err = f.env.WriteLRMStatus(s)
	}
	if err != nil && !ha.OfOneFile(err) { // then the master cannot read a promise either
		f.logWriteError(err)
		return false
	}
	return true
}

// writeAnswer is for an LRM that has lost its lock. It answers a new question, and leaves the rest of the
// status as it is: the master times the fencing of this node by the timestamp and the timeouts there.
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
	if err := f.env.WriteLRMStatus(s); err != nil {
		f.logWriteError(err)
		return false
	}
	return true
}

// answeredIn reports whether a status has the current answer, and no outdated list.
func (f *statusFile) answeredIn(s *ha.LRMStatus, guests map[ha.SID]ha.Presence) bool {
	return s.Answer.Equal(f.answer) && (s.Guests == nil || maps.Equal(s.Guests, guests))
}

func (f *statusFile) logWriteError(err error) {
	f.round.LogProblem(ha.LevelErr, "", "unable to write lrm status file - %v", err)
}
