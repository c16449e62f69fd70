package simulator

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

// locker takes the locks of the cluster for a process.
type locker struct {
	table  map[string]*lock // by name
	by     *process
	quorum membership
}

// take takes or refreshes a lock. It fails without quorum.
func (l locker) take(name string) bool {
	if !l.quorum.Quorate() {
		return false
	}
	held := l.table[name]
	switch {
	case held == nil || l.by.now.Sub(held.since) > ha.LockLifetime:
		l.by.info("got lock '" + name + "'")
	case held.holder != l.by.node.name:
		return false
	}
	l.table[name] = &lock{holder: l.by.node.name, since: l.by.now}
	return true
}

// release releases a lock. It does nothing if the lock has expired or another node
// holds it.
func (l locker) release(name string) bool {
	if !l.quorum.Quorate() {
		return false
	}
	held := l.table[name]
	switch {
	case held == nil:
		return false
	case l.by.now.Sub(held.since) > ha.LockLifetime:
		return true
	case held.holder != l.by.node.name:
		return false
	}
	delete(l.table, name)
	if name == managerLock {
		l.by.hw.wake(daemonCRM)
	}
	return true
}

// ManagerLock takes or refreshes the lock of the master. A try takes a second.
func (l locker) ManagerLock() bool {
	return l.try(managerLock)
}

// try takes a lock. Where events wake the daemons, only a try that fails takes time.
func (l locker) try(name string) bool {
	got := l.take(name)
	if !got || !l.by.hw.byEvents {
		l.by.Sleep(1)
	}
	return got
}

// ReleaseManagerLock releases the lock of the master.
func (l locker) ReleaseManagerLock() bool { return l.release(managerLock) }

// ManagerLockKept always returns false: the simulated cluster file system reports no
// changes, so a daemon has to try.
func (l locker) ManagerLockKept() bool { return false }

// AgentLock takes the lock of a node's LRM.
func (l locker) AgentLock(node string) bool {
	return l.try(agentLock(node))
}

// ReturnAgentLock releases the lock of another node's LRM.
func (l locker) ReturnAgentLock(node string) bool {
	held := l.table[agentLock(node)]
	return held == nil || held.holder != l.by.node.name || l.release(agentLock(node))
}

// TakeAgentLock takes or refreshes the lock of the local LRM.
func (l locker) TakeAgentLock() bool { return l.AgentLock(l.by.node.name) }

// TakeOverAgentLock takes the lock of the local LRM from another node.
func (l locker) TakeOverAgentLock() bool {
	if !l.quorum.Quorate() {
		return false
	}
	delete(l.table, agentLock(l.by.node.name))
	return l.take(agentLock(l.by.node.name))
}

// ReleaseAgentLock releases the lock of the local LRM.
func (l locker) ReleaseAgentLock() bool { return l.release(agentLock(l.by.node.name)) }

// PerlNodeMayBeAbsent is false, as a simulated cluster has only one stack.
func (locker) PerlNodeMayBeAbsent() (bool, error) { return false, nil }

// stamp returns the time of a lock's last refresh. It counts from 1, as 0 means free.
func (l locker) stamp(name string) ha.Epoch {
	if held := l.table[name]; held != nil {
		return held.since + 1
	}
	return 0
}

// breakLock takes a lock that still has a stamp, whoever holds it.
func (l locker) breakLock(name string, stamp ha.Epoch) bool {
	if !l.quorum.Quorate() || l.stamp(name) != stamp {
		return false
	}
	delete(l.table, name)
	return l.take(name)
}

// AgentLockStamp returns the stamp of the lock of a node's LRM.
func (l locker) AgentLockStamp(node string) (ha.Epoch, error) { return l.stamp(agentLock(node)), nil }

// ManagerLockStamp returns the stamp of the lock of the master.
func (l locker) ManagerLockStamp() (ha.Epoch, error) { return l.stamp(managerLock), nil }

// BreakAgentLock takes the lock of a node's LRM before it expires.
func (l locker) BreakAgentLock(node string, stamp ha.Epoch) bool {
	return l.breakLock(agentLock(node), stamp)
}

// BreakManagerLock takes the lock of the master before it expires.
func (l locker) BreakManagerLock(stamp ha.Epoch) bool { return l.breakLock(managerLock, stamp) }

// TakeoverLock takes or refreshes the lock for replacing a lost master.
func (l locker) TakeoverLock() bool { return l.take(takeoverLock) }

// ReleaseTakeoverLock releases that lock.
func (l locker) ReleaseTakeoverLock() { l.release(takeoverLock) }
