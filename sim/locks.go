package sim

import "pveha/internal/ha"

const (
	managerLock  = "ha_manager_lock"
	takeoverLock = "ha_takeover_lock"
)

func agentLock(node string) string { return "ha_agent_" + node + "_lock" }

type lock struct {
	holder string
	since  ha.Epoch // last refresh
}

// take takes or refreshes a lock. It fails without quorum.
func (e *env) take(name string) bool {
	if !e.Quorate() {
		return false
	}
	locks := e.cluster.cfs.locks
	held := locks[name]
	switch {
	case held == nil || e.now-held.since > ha.LockLifetime:
		e.info("got lock '" + name + "'")
	case held.holder != e.node.name:
		return false
	}
	locks[name] = &lock{holder: e.node.name, since: e.now}
	return true
}

// release releases a lock. It does nothing if the lock has expired or another node
// holds it.
func (e *env) release(name string) bool {
	if !e.Quorate() {
		return false
	}
	locks := e.cluster.cfs.locks
	held := locks[name]
	switch {
	case held == nil:
		return false
	case e.now-held.since > ha.LockLifetime:
		return true
	case held.holder != e.node.name:
		return false
	}
	delete(locks, name)
	if name == managerLock {
		e.cluster.wake(daemonCRM)
	}
	return true
}

// ManagerLock takes or refreshes the lock of the master. A try takes a second.
func (e *env) ManagerLock() bool {
	return e.try(managerLock)
}

// try takes a lock. Where events wake the daemons, only a try that fails takes time.
func (e *env) try(name string) bool {
	got := e.take(name)
	if !got || !e.cluster.scenario.byEvents {
		e.Sleep(1)
	}
	return got
}

// ReleaseManagerLock releases the lock of the master.
func (e *env) ReleaseManagerLock() bool { return e.release(managerLock) }

// ManagerLockKept always returns false: the simulated cluster file system reports no
// changes, so a daemon has to try.
func (e *env) ManagerLockKept() bool { return false }

// AgentLock takes the lock of a node's LRM.
func (e *env) AgentLock(node string) bool {
	return e.try(agentLock(node))
}

// ReturnAgentLock releases the lock of another node's LRM.
func (e *env) ReturnAgentLock(node string) bool {
	held := e.cluster.cfs.locks[agentLock(node)]
	return held == nil || held.holder != e.node.name || e.release(agentLock(node))
}

// TakeAgentLock takes or refreshes the lock of the local LRM.
func (e *env) TakeAgentLock() bool { return e.AgentLock(e.node.name) }

// TakeOverAgentLock takes the lock of the local LRM from another node.
func (e *env) TakeOverAgentLock() bool {
	if !e.Quorate() {
		return false
	}
	delete(e.cluster.cfs.locks, agentLock(e.node.name))
	return e.take(agentLock(e.node.name))
}

// ReleaseAgentLock releases the lock of the local LRM.
func (e *env) ReleaseAgentLock() bool { return e.release(agentLock(e.node.name)) }

// stamp returns the time of a lock's last refresh. It counts from 1, as 0 means free.
func (e *env) stamp(name string) ha.Epoch {
	if held := e.cluster.cfs.locks[name]; held != nil {
		return held.since + 1
	}
	return 0
}

// breakLock takes a lock that still has a stamp, whoever holds it.
func (e *env) breakLock(name string, stamp ha.Epoch) bool {
	if !e.Quorate() || e.stamp(name) != stamp {
		return false
	}
	delete(e.cluster.cfs.locks, name)
	return e.take(name)
}

// AgentLockStamp returns the stamp of the lock of a node's LRM.
func (e *env) AgentLockStamp(node string) (ha.Epoch, error) { return e.stamp(agentLock(node)), nil }

// ManagerLockStamp returns the stamp of the lock of the master.
func (e *env) ManagerLockStamp() (ha.Epoch, error) { return e.stamp(managerLock), nil }

// BreakAgentLock takes the lock of a node's LRM before it expires.
func (e *env) BreakAgentLock(node string, stamp ha.Epoch) bool {
	return e.breakLock(agentLock(node), stamp)
}

// BreakManagerLock takes the lock of the master before it expires.
func (e *env) BreakManagerLock(stamp ha.Epoch) bool { return e.breakLock(managerLock, stamp) }

// TakeoverLock takes or refreshes the lock for replacing a lost master.
func (e *env) TakeoverLock() bool { return e.take(takeoverLock) }

// ReleaseTakeoverLock releases that lock.
func (e *env) ReleaseTakeoverLock() { e.release(takeoverLock) }
