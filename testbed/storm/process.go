package storm

import (
	"math/rand/v2"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/internal/vtime"
)

// process is a process of a node. At every call to its environment time may pass, and
// the process may be suspended or killed.
type process struct {
	*vtime.Process
	advised bool // see advice
	node    *node
	name    string
	rand    *rand.Rand
	calls   int
	traps   []trap
	closers []func() // called when the process has ended, like the kernel closing its files

	informed bool   // it has read the manager status
	peer     *node  // the target of its migration
	guest    ha.SID // on which a worker acts
	moves    ha.SID // the guest of a migration that it is a part of
	backsUp  ha.SID // the guest that its backup has locked
	title    string // of a task, as ps shows it
}

// trap is an action that happens to a process at one of its next calls.
type trap struct {
	call int
	what func(*process)
}

// start starts a process on a node.
func (n *node) start(name string, main func(p *process)) *process {
	n.c.lives++
	p := &process{node: n, name: name, rand: n.c.dice(name, n.id, n.c.lives)}
	p.Process = n.c.loop.Start(n.name+"/"+name, func() {
		main(p)
		p.end()
	})
	n.processes = append(n.processes, p)
	return p
}

// end is called at the end of a process, whatever the reason.
func (p *process) end() {
	closers := p.closers
	p.closers = nil
	for _, closer := range closers {
		closer()
	}
	p.node.processes = slices.DeleteFunc(p.node.processes, func(o *process) bool { return o == p })
}

// kill ends a process, like SIGKILL.
func (p *process) kill() {
	if p.Dead() {
		return
	}
	defer p.Kill() // last, because it does not return if the process kills itself
	p.end()
}

// Duration of calls, in addition to the time that they wait for pmxcfs or corosync.
// Rarely, a process is not scheduled for a while.
const (
	callDelay    = 20 * time.Millisecond
	rareDelay    = 2 * time.Second
	oneIn        = 16
	rarelyOneIn  = 4096
	trapInterval = 40 // number of calls from which the one with a trap is chosen
)

// point is called at every point where a process may be interrupted.
func (p *process) point() {
	if p.Dead() || p.advised {
		return
	}
	p.calls++
	for len(p.traps) > 0 && p.traps[0].call <= p.calls {
		t := p.traps[0]
		p.traps = p.traps[1:]
		t.what(p)
	}
	switch draw := p.rand.Uint32(); {
	case draw%rarelyOneIn == 0:
		p.Pause(p.upTo(rareDelay))
	case draw%oneIn == 0:
		p.Pause(p.upTo(callDelay))
	}
}

// enter marks the start of a call, and counts it for the current cue. The process can be interrupted there.
func (p *process) enter() {
	if !p.Dead() && !p.advised {
		p.node.c.count(p)
	}
	p.point()
}

// upTo returns a random duration below d.
func (p *process) upTo(d time.Duration) time.Duration { return time.Duration(p.rand.Int64N(int64(d))) }

// between returns a random duration.
func (p *process) between(from, to time.Duration) time.Duration { return from + p.upTo(to-from) }

// trap schedules an action for one of the next calls.
func (p *process) trap(after int, what func(*process)) {
	p.traps = append(p.traps, trap{p.calls + after, what})
	slices.SortStableFunc(p.traps, func(a, b trap) int { return a.call - b.call })
}

func (p *process) log(format string, args ...any) { p.node.note(p.name, format, args...) }

// clock returns the clock of the node.
func (p *process) clock() vtime.Clock {
	return vtime.Clock{Process: p.Process, Wall: p.node.clocks.wall, Up: p.node.clocks.up, Rate: p.node.clocks.rate}
}
