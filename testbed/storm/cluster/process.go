package cluster

import (
	"math/rand/v2"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/internal/vtime"
)

// Process is a process of a node. At every call to its environment time may pass, and
// the process may be suspended or killed.
type Process struct {
	*vtime.Process
	Host     *Node
	Name     string
	rand     *rand.Rand // for the durations and results of its actions
	delays   *rand.Rand // for the delays of its calls, so that their number does not affect rand
	calls    int
	traps    []trap
	doomedAt int      // the call at which a crash loop kills it; 0: none
	Closers  []func() // called when the process has ended, like the kernel closing its files

	HasNoDelays   bool   // its calls take no time unless they have to wait
	HasReadStatus bool   // it has read the manager status
	peer          *Node  // the target of its migration
	Guest         ha.SID // on which a worker acts
	moves         ha.SID // the guest of a migration that it is a part of
	backsUp       ha.SID // the guest that its backup has locked
	title         string // of a task, as ps shows it
}

// trap is an action that happens to a process at one of its next calls.
type trap struct {
	call int
	what func(*Process)
}

// Start starts a process on a node.
func (n *Node) Start(name string, main func(p *Process)) *Process {
	c := n.Cluster
	fullName := n.Name + "/" + name
	c.started[fullName]++
	p := &Process{
		Host:   n,
		Name:   name,
		rand:   c.random(fullName, c.started[fullName]),
		delays: c.random("delays of "+fullName, c.started[fullName]),
	}
	p.Process = c.Loop.Start(fullName, func() {
		main(p)
		p.end()
	})
	n.Processes = append(n.Processes, p)
	return p
}

// end is called at the end of a process, whatever the reason.
func (p *Process) end() {
	closers := p.Closers
	p.Closers = nil
	for _, closer := range closers {
		closer()
	}
	p.Host.Processes = slices.DeleteFunc(p.Host.Processes, func(o *Process) bool { return o == p })
}

// IsCurrent reports whether this is the process that runs at the moment.
func (p *Process) IsCurrent() bool { return p.Process == p.Host.Cluster.Loop.Running() }

// kill ends a process, like SIGKILL.
func (p *Process) kill() {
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
	TrapInterval = 40 // number of calls from which the one with a trap is chosen
)

// point is called at every point where a process may be interrupted.
func (p *Process) point() {
	if p.Dead() {
		return
	}
	p.calls++
	for len(p.traps) > 0 && p.traps[0].call <= p.calls {
		t := p.traps[0]
		p.traps = p.traps[1:]
		t.what(p)
	}
	p.dieIfDoomed()
	if p.Host.Cluster.logWatch.due {
		p.Pause(time.Nanosecond)
	}
	switch draw := p.delays.Uint32(); {
	case p.HasNoDelays:
	case draw%rarelyOneIn == 0:
		p.delay(rareDelay)
	case draw%oneIn == 0:
		p.delay(callDelay)
	}
}

// delay pauses the process at a call, for a random time below limit.
func (p *Process) delay(limit time.Duration) { p.Pause(time.Duration(p.delays.Int64N(int64(limit)))) }

// enter marks the start of a call, and counts it for the current cue. The process can be interrupted there.
func (p *Process) enter() {
	if !p.Dead() {
		p.Host.Cluster.count(p)
	}
	p.point()
}

// upTo returns a random duration below d.
func (p *Process) upTo(d time.Duration) time.Duration { return time.Duration(p.rand.Int64N(int64(d))) }

// between returns a random duration.
func (p *Process) between(from, to time.Duration) time.Duration { return from + p.upTo(to-from) }

// Trap schedules an action for one of the next calls.
func (p *Process) Trap(after int, what func(*Process)) {
	p.traps = append(p.traps, trap{p.calls + after, what})
	slices.SortStableFunc(p.traps, func(a, b trap) int { return a.call - b.call })
}

// Printf adds a line of the process to the journal.
func (p *Process) Printf(format string, args ...any) { p.Host.logf(p.Name, format, args...) }

// Clock returns the clock of the node.
func (p *Process) Clock() vtime.Clock {
	return vtime.Clock{Process: p.Process, Wall: p.Host.Clocks.Wall, Up: p.Host.Clocks.Up, Rate: p.Host.Clocks.rate}
}
