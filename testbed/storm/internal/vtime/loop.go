package vtime

import (
	"container/heap"
	"iter"
	"slices"
	"time"
)

// Loop is a virtual clock with its events. Only one goroutine may use it.
type Loop struct {
	now     time.Duration
	events  queue
	seq     uint64
	running *task   // nil while an event runs
	waiting []*task // waiting for a condition, longest wait first
	idle    []*task // coroutines without work
	all     []*task
	defect  *Defect
}

// Defect is a panic of the code under test.
type Defect struct {
	Process string
	Value   any
	Stack   []byte
}

// Now returns the time since the start.
func (l *Loop) Now() time.Duration { return l.now }

// At schedules run for a time, or for now if that time has passed.
func (l *Loop) At(at time.Duration, run func()) { l.push(event{at: max(at, l.now), run: run}) }

// After schedules run for when d has passed.
func (l *Loop) After(d time.Duration, run func()) { l.At(l.now+d, run) }

// Run advances the time to until. It ends early if stop returns true after an event.
func (l *Loop) Run(until time.Duration, stop func() bool) {
	for len(l.events) > 0 && l.events[0].at <= until {
		e, _ := heap.Pop(&l.events).(event)
		l.now = max(l.now, e.at)
		switch {
		case e.run != nil:
			e.run()
		case e.task.parked && e.task.waits == e.wait:
			l.resume(e.task)
		default:
			continue // it has already continued for another reason
		}
		l.poll()
		if l.defect != nil || stop() {
			return
		}
	}
	if l.now < until {
		l.now = until
	}
}

// Defect returns the first panic of a process, or nil. Run ends at a panic.
func (l *Loop) Defect() *Defect { return l.defect }

// Close ends all processes.
func (l *Loop) Close() {
	for _, t := range slices.Clone(l.all) {
		if t.proc != nil {
			t.proc.dead = true
		}
	}
	for _, t := range l.all {
		l.running = t
		t.stop()
	}
	l.running = nil
	l.events, l.waiting, l.idle, l.all = nil, nil, nil, nil
}

// poll continues the coroutines whose condition is true.
func (l *Loop) poll() {
	for i := 0; i < len(l.waiting); i++ {
		t := l.waiting[i]
		if t.proc.frozenUntil > l.now || !t.ready() {
			continue
		}
		t.met = true
		l.resume(t)
		i = -1 // its actions may affect any other
	}
}

// resume runs a coroutine until it waits or has no more work.
func (l *Loop) resume(t *task) {
	if t.parked {
		t.parked = false
		if t.ready != nil {
			i := slices.Index(l.waiting, t)
			l.waiting = slices.Delete(l.waiting, i, i+1)
		}
	}
	caller := l.running
	l.running = t
	t.next()
	l.running = caller
}

// begin runs work in a coroutine of a process until it waits.
func (l *Loop) begin(p *Process, work func()) {
	var t *task
	if n := len(l.idle); n > 0 {
		t = l.idle[n-1]
		l.idle = l.idle[:n-1]
	} else {
		t = &task{loop: l}
		t.next, t.stop = iter.Pull(t.live)
		l.all = append(l.all, t)
	}
	t.proc, t.work = p, work
	p.tasks = append(p.tasks, t)
	l.resume(t)
}

// event happens at a time: a scheduled call, or the end of a wait.
type event struct {
	at   time.Duration
	seq  uint64
	run  func()
	task *task
	wait uint64
}

func (l *Loop) push(e event) {
	l.seq++
	e.seq = l.seq
	heap.Push(&l.events, e)
}

// queue is a heap of events, ordered by time and then by insertion.
type queue []event

func (q queue) Len() int { return len(q) }
func (q queue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].seq < q[j].seq
}
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }

// Push implements heap.Interface.
func (q *queue) Push(x any) {
	e, _ := x.(event)
	*q = append(*q, e)
}

// Pop implements heap.Interface.
func (q *queue) Pop() any {
	last := (*q)[len(*q)-1]
	(*q)[len(*q)-1] = event{}
	*q = (*q)[:len(*q)-1]
	return last
}

// Running returns the process that is running now, or nil during an event.
func (l *Loop) Running() *Process {
	if l.running == nil {
		return nil
	}
	return l.running.proc
}
