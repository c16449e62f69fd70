package supervise

import (
	"fmt"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

// Failure describes a part that has panicked or hangs.
type Failure struct {
	Part  Part
	Hangs bool   // the part works again if the hang ends
	Cause string // empty for a hang
	Stack string // of a panic
}

// Config says who learns of failures. Each call is made through [Report].
type Config struct {
	// Failed is called for the first hang of a part, and for its first other failure.
	Failed func(Failure)
	// Changed is called when the result of [Failures] has changed.
	Changed func()
}

type supervisor struct {
	cfg Config

	mu      sync.Mutex // never held while code of another package runs
	parts   [partCount]partState
	checked time.Time
}

type partState struct {
	steps        []*step
	abandoned    int // calls
	off          bool
	failure      *Failure // the first one that was not a hang
	hangs        bool
	hangReported bool
}

// current is global because its subject is: a panic ends the whole process.
var current atomic.Pointer[supervisor]

// Start begins the supervision of this process. Only tests need to stop it.
func Start(cfg Config) (stop func()) {
	current.Store(&supervisor{cfg: cfg, checked: time.Now()})
	return func() { current.Store(nil) }
}

// SwitchOffOptional switches off the parts of the class [Optional]. It spares [Hangs], because the other nodes take
// the absence of its report for a working pmxcfs.
func SwitchOffOptional() {
	s := current.Load()
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range partCount {
		if p.Class() == Optional && p != Hangs {
			s.parts[p].off = true
		}
	}
}

// IsOff reports whether a part is switched off.
func IsOff(p Part) bool {
	s := current.Load()
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.parts[p].off
}

// Failures returns the parts that have failed, or hang now.
func Failures() (failures []Failure) {
	s := current.Load()
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range partCount {
		if state := &s.parts[p]; state.failure != nil {
			failures = append(failures, *state.failure)
		} else if state.hangs {
			failures = append(failures, Failure{Part: p, Hangs: true})
		}
	}
	return failures
}

// Report runs one way of reporting a failure in a goroutine of its own, because it may have the very defect that it
// reports. A panic goes to the standard error.
func Report(f func()) (done <-chan struct{}) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer func() {
			if defect := recover(); defect != nil {
				fmt.Fprintf(os.Stderr, "a defect ended the report of a failure: %v\n%s", defect, debug.Stack())
			}
		}()
		f()
	}()
	return ended
}

// contain recovers from a panic of a part. It has to be deferred.
func (s *supervisor) contain(p Part) {
	if defect := recover(); defect != nil {
		s.panicked(p, fmt.Sprint(defect))
	}
}

// Recovered reports a panic from which a part recovers by itself. The deferred function calls it.
func Recovered(p Part, defect string) {
	if s := current.Load(); s != nil {
		s.panicked(p, defect)
	}
}

func (s *supervisor) panicked(p Part, defect string) {
	failure := Failure{Part: p, Cause: fmt.Sprintf("panic: %.200s", defect), Stack: string(debug.Stack())}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fail(failure)
}

// fail is called with s.mu held.
func (s *supervisor) fail(failure Failure) {
	state := &s.parts[failure.Part]
	if state.failure != nil {
		return
	}
	state.failure = &failure
	state.off = failure.Part.Class() == Optional
	Report(func() { s.cfg.Failed(failure) })
	Report(s.cfg.Changed)
}

// setHanging is called with s.mu held.
func (s *supervisor) setHanging(p Part, hangs bool) {
	state := &s.parts[p]
	if state.hangs == hangs || state.failure != nil { // a panic can leave other steps waiting for a mutex
		return
	}
	state.hangs = hangs
	Report(s.cfg.Changed)
	if hangs && !state.hangReported {
		state.hangReported = true
		Report(func() { s.cfg.Failed(Failure{Part: p, Hangs: true}) })
	}
}
