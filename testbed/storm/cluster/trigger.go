package cluster

// trigger triggers an action at a given call, counting the calls of one node's daemons and workers and
// those of the master. Its methods do nothing on nil.
type trigger struct {
	node  *Node
	calls int // since it was set
	at    int
	what  func()

	effective map[int]bool // the calls after which something changed before the next call
	last      int          // the first call after the last change of a status
}

// noteEffect is called when something has happened that a fault could have prevented or hidden: a file
// was replaced, a lock was refreshed, a value was published, or anything was logged.
func (q *trigger) noteEffect() {
	if q != nil {
		q.effective[q.calls] = true
	}
}

// noteNewStatus is called when a status has changed, apart from its time.
func (q *trigger) noteNewStatus() {
	if q != nil {
		q.last = q.calls + 1
	}
}

// DistinctCalls returns the calls at which a fault leaves the cluster in a different state than a fault at
// the next call, up to the end of the operation. The calls in between only read the node's own replica,
// update its watchdog or write a temporary file, so a trial for one of them would repeat another.
func (c *Cluster) DistinctCalls() (calls []int) {
	q := c.trigger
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
func (c *Cluster) count(p *Process) {
	q := c.trigger
	if q == nil || p.Name == NameAdmin {
		return
	}
	involvesNode := p.Host == q.node || p.peer == q.node
	isMaster := p.Name == NameCRM && p.Host == c.Master()
	if !involvesNode && !isMaster {
		return
	}
	q.calls++
	if q.calls == q.at {
		q.what()
	}
}

// SetTrigger arranges that what is called at a call of the node or of the master, counted from now.
func (c *Cluster) SetTrigger(n *Node, call int, what func()) {
	c.trigger = &trigger{node: n, at: call, what: what, effective: map[int]bool{}}
}
