package storm

import (
	"strconv"
	"time"

	"pveha/internal/ha"
)

// cue triggers an action at a given call, counting the calls of one node's daemons and workers and
// those of the master. Its methods do nothing on nil.
type cue struct {
	node  *node
	calls int // since it was set
	at    int
	what  func()
	done  bool // the action and what follows it have happened

	effective map[int]bool // the calls after which something changed before the next call
	last      int          // the first call after the last change of a status
}

// noteEffect is called when something has happened that a fault could have prevented or hidden: a file
// was replaced, a lock was refreshed, a value was published, or anything was logged.
func (q *cue) noteEffect() {
	if q != nil {
		q.effective[q.calls] = true
	}
}

// noteNewStatus is called when a status has changed, apart from its time.
func (q *cue) noteNewStatus() {
	if q != nil {
		q.last = q.calls + 1
	}
}

// distinctCalls returns the calls at which a fault leaves the cluster in a different state than a fault at
// the next call, up to the end of the operation. The calls in between only read the node's own replica,
// update its watchdog or write a temporary file, so a trial for one of them would repeat another.
func (q *cue) distinctCalls() (calls []int) {
	if q == nil {
		return nil
	}
	for call := 1; call <= q.last; call++ {
		if q.effective[call] || call == q.last {
			calls = append(calls, call)
		}
	}
	return calls
}

// count is called before every call of a process to pmxcfs or to the watchdog.
func (c *Cluster) count(p *process) {
	q := c.cue
	if q == nil || p.name == namePerson {
		return
	}
	involvesNode := p.node == q.node || p.peer == q.node
	isMaster := p.name == nameCRM && p.node == c.master()
	if !involvesNode && !isMaster {
		return
	}
	q.calls++
	if q.calls == q.at {
		q.what()
	}
}

// What may follow a fault at a call.
const (
	thenNothing = "nothing"
	thenLRM     = nameLRM // a node that is cut off restarts its LRM; one that is off boots
	thenCRM     = nameCRM // the master restarts its CRM
)

// The delays of these restarts. The LRM restarts after it has lost its lock, and the CRM after the
// fence delay.
const (
	lrmRestartDelay = 30 * time.Second
	crmRestartDelay = 75 * time.Second
)

// leaveAt makes a node leave at a call, and restarts a daemon afterwards.
func (n *node) leaveAt(call int, how, then string) {
	c := n.c
	q := &cue{node: n, at: call, effective: map[int]bool{}}
	followWith := func(delay time.Duration, do func()) {
		c.loop.After(delay, func() {
			q.done = true
			do()
		})
	}
	q.what = func() {
		c.note(n.name, "leaves at call %s: %s", strconv.Itoa(call), how)
		switch {
		case then == thenCRM:
			followWith(crmRestartDelay, func() { args{node: c.master(), daemon: nameCRM}.on((*daemon).terminate) })
		case then == thenLRM && how != powerLoss:
			followWith(lrmRestartDelay, func() { args{node: n, daemon: nameLRM}.on((*daemon).terminate) })
		case then == thenLRM:
			followWith(time.Second, n.revive)
		default:
			q.done = true
		}
		n.leave(how) // last, as it may end the calling process
	}
	c.cue = q
}

// quietTime is how long a cluster must be in its final state before a trial ends. It covers several rounds
// of each daemon.
const quietTime = 30 * time.Second

// endWhenSettled ends the run once the cluster has been in its final state for quietTime. quiet is how long
// it has been in that state.
func (c *Cluster) endWhenSettled(quiet time.Duration) {
	switch {
	case !c.isInFinalState():
		c.loop.After(time.Second, func() { c.endWhenSettled(0) })
	case quiet < quietTime:
		c.loop.After(time.Second, func() { c.endWhenSettled(quiet + time.Second) })
	default:
		c.note("===", "settled")
		c.audit.recovery.settled()
		c.ended = true
	}
}

// isInFinalState reports whether the faults of the cue are over and no daemon has anything left to do: HA is
// armed, the absent nodes have neither a service nor a guest, and every service is in its requested state.
func (c *Cluster) isInFinalState() bool {
	status, master := c.audit.status, c.master()
	if c.cue == nil || !c.cue.done || master == nil || !master.emu.Member() || status.Disarm != nil {
		return false
	}
	for _, n := range c.nodes {
		busy := n.mux != nil && n.orders.running() != nil
		if busy || len(n.husks) > 0 || !n.emu.Member() && len(n.guests) > 0 {
			return false
		}
	}
	for _, g := range c.history.Guests {
		if !c.isInRequestedState(g.SID, status.ServiceStatus[g.SID]) {
			return false
		}
	}
	return true
}

func (c *Cluster) isInRequestedState(sid ha.SID, s *ha.ServiceStatus) bool {
	requested := c.audit.requestedState(c.master(), sid)
	if s == nil {
		return requested == ha.RequestIgnored
	}
	host := c.byName[s.Node]
	if host == nil || !host.emu.Member() {
		return false
	}
	if requested == ha.RequestStarted {
		return s.State == ha.Started && host.guests[sid] != nil
	}
	return s.State == ha.Stopped
}
