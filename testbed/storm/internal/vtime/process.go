package vtime

import (
	"math"
	"runtime/debug"
	"slices"
	"time"
)

// Never is a time that is never reached.
const Never = time.Duration(math.MaxInt64)

// Process is a set of coroutines that are suspended and killed together.
type Process struct {
	loop        *Loop
	name        string
	tasks       []*task
	dead        bool
	frozenUntil time.Duration
}

// Start starts a process after the current event. Its other coroutines continue after
// main has returned, unless the process is killed.
func (l *Loop) Start(name string, main func()) *Process {
	p := &Process{loop: l, name: name}
	l.After(0, func() {
		if !p.dead {
			l.begin(p, main)
		}
	})
	return p
}

// Dead reports whether the process was killed. Deferred calls of a killed process still
// run here, unlike in a real one. So code with effects outside the process must check
// Dead first.
func (p *Process) Dead() bool { return p.dead }

// Freeze suspends the process for d, like SIGSTOP. Events that it waits for may happen
// in the meantime.
func (p *Process) Freeze(d time.Duration) {
	p.frozenUntil = max(p.frozenUntil, p.loop.now+d)
}

// Frozen reports whether the process is suspended.
func (p *Process) Frozen() bool { return p.frozenUntil > p.loop.now }

// Kill ends the process immediately. If the process calls it itself, it does not
// return.
func (p *Process) Kill() {
	if p.dead {
		return
	}
	p.dead = true
	for _, t := range slices.Clone(p.tasks) {
		if t.parked {
			p.loop.resume(t)
		}
	}
	p.check()
}

// check ends the calling coroutine if its process was killed.
func (p *Process) check() {
	if p.dead && p.loop.running != nil && p.loop.running.proc == p {
		panic(killed{})
	}
}

// killed is the panic that ends the coroutines of a killed process.
type killed struct{}

// Go runs work in a new coroutine. The caller continues when work waits for the first
// time.
func (p *Process) Go(work func()) {
	p.check()
	p.loop.begin(p, work)
	p.check()
}

// Wait blocks the calling coroutine until a time, or until ready returns true, and
// returns whether it did. If ready is nil, only the time counts. ready is called after
// every event, but not again once it has returned true.
func (p *Process) Wait(until time.Duration, ready func() bool) bool {
	p.check()
	l := p.loop
	t := l.running
	t.met = ready != nil && ready()
	if !t.met && until > l.now {
		t.park(until, ready)
	}
	for p.frozenUntil > l.now {
		t.park(p.frozenUntil, nil)
	}
	return t.met
}

// Pause waits for d.
func (p *Process) Pause(d time.Duration) { p.Wait(p.loop.now+d, nil) }

// task is a coroutine. It is reused for one process after another.
type task struct {
	loop  *Loop
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool

	proc   *Process
	work   func()
	parked bool
	waits  uint64 // number of the wait, to recognize outdated events
	ready  func() bool
	met    bool // ready has returned true
}

// park passes control back to the loop.
func (t *task) park(until time.Duration, ready func() bool) {
	t.parked, t.ready = true, ready
	t.waits++
	if until != Never {
		t.loop.push(event{at: until, task: t, wait: t.waits})
	}
	if ready != nil {
		t.loop.waiting = append(t.loop.waiting, t)
	}
	if !t.yield(struct{}{}) {
		panic(killed{})
	}
	t.proc.check()
}

func (t *task) live(yield func(struct{}) bool) {
	t.yield = yield
	for {
		t.run()
		t.proc.tasks = slices.DeleteFunc(t.proc.tasks, func(o *task) bool { return o == t })
		t.proc, t.work = nil, nil
		t.loop.idle = append(t.loop.idle, t)
		if !yield(struct{}{}) {
			return
		}
	}
}

func (t *task) run() {
	defer func() {
		value := recover()
		if _, expected := value.(killed); value == nil || expected || t.loop.defect != nil {
			return
		}
		t.loop.defect = &Defect{Process: t.proc.name, Value: value, Stack: debug.Stack()}
	}()
	t.work()
}
