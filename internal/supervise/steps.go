package supervise

import (
	"slices"
	"time"
)

const (
	// staleTime is the age of a step from which the earlier results of its part are unknown.
	staleTime = 30 * time.Second
	// hangTime is the age from which a step is reported.
	hangTime = time.Minute
	// maxCheckGap limits how much of the time between two checks counts towards hangTime. The whole process may
	// have been paused.
	maxCheckGap = 15 * time.Second
	// maxAbandoned is how often an optional part may hold up its callers before it is switched off.
	maxAbandoned = 3
)

// step is a piece of work that is under way.
type step struct {
	began     time.Time
	observed  time.Duration // for how long the checks have seen it
	abandoned bool          // its caller has stopped waiting
}

// Step runs one piece of a part's work in the calling goroutine, which must belong to that part. If the work does not
// end, [Check] reports that the part hangs. Step returns false if f panicked or the part is switched off.
func Step(p Part, f func()) (completed bool) {
	s := current.Load()
	if s == nil || p.Class() == Essential {
		f()
		return true
	}
	work := s.begin(p)
	return work != nil && s.execute(p, work, f)
}

// Call is [Step] for a caller that must not hang with the part, such as a round. It waits a few seconds at most, and
// not at all while an earlier call hangs. f must not wait for I/O. After false, f may still be running, so the
// caller must not read what f writes.
func Call(p Part, f func()) (completed bool) {
	s := current.Load()
	if s == nil || p.Class() == Essential {
		f()
		return true
	}
	if s.hasStep(p, isAbandoned) {
		return false
	}
	work := s.begin(p)
	if work == nil {
		return false
	}
	succeeded := false
	done := make(chan struct{})
	go func() {
		succeeded = s.execute(p, work, f)
		close(done)
	}()
	if Await(done) {
		return succeeded
	}
	s.abandon(p, work)
	return false
}

// Ask is [Call] for a function with a result. It returns the zero value if the part gives no answer.
func Ask[T any](p Part, f func() T) T {
	var answer, unknown T
	if Call(p, func() { answer = f() }) {
		return answer
	}
	return unknown
}

// IsCurrent reports whether the last results of a part can be relied on, because it is neither off nor stuck.
func IsCurrent(p Part) bool {
	s := current.Load()
	if s == nil {
		return true
	}
	return !IsOff(p) && !s.hasStep(p, isStale)
}

func isAbandoned(work *step) bool { return work.abandoned }

func isStale(work *step) bool { return work.abandoned || time.Since(work.began) >= staleTime }

func (s *supervisor) hasStep(p Part, matches func(*step) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.parts[p].steps, matches)
}

// begin returns nil if the part is switched off.
func (s *supervisor) begin(p Part) *step {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := &s.parts[p]
	if state.off {
		return nil
	}
	work := &step{began: time.Now()}
	state.steps = append(state.steps, work)
	return work
}

func (s *supervisor) execute(p Part, work *step, f func()) (completed bool) {
	defer s.end(p, work)
	defer s.contain(p)
	injectFault(p.String())
	f()
	return true
}

func (s *supervisor) end(p Part, work *step) {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := &s.parts[p]
	state.steps = slices.DeleteFunc(state.steps, func(other *step) bool { return other == work })
}

func (s *supervisor) abandon(p Part, work *step) {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := &s.parts[p]
	if !slices.ContainsFunc(state.steps, isAbandoned) { // concurrent callers count once
		state.abandoned++
	}
	work.abandoned = true
	if p.Class() == Optional && state.abandoned >= maxAbandoned {
		s.fail(Failure{Part: p, Cause: "it has repeatedly held up the daemon"})
	}
}

// Check looks for parts that hang, or no longer do. The daemon calls it between two rounds, so it needs no timer.
func Check() {
	s := current.Load()
	if s == nil {
		return
	}
	injectFault("rounds")
	s.mu.Lock()
	defer s.mu.Unlock()
	gap := min(time.Since(s.checked), maxCheckGap)
	s.checked = time.Now()
	for p := range partCount {
		var longest time.Duration
		for _, work := range s.parts[p].steps {
			work.observed += min(gap, time.Since(work.began))
			longest = max(longest, work.observed)
		}
		s.setHanging(p, longest >= hangTime+table[p].slow)
	}
}
