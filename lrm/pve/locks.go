package pve

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// TakeAgentLock takes or refreshes the lock of the local node.
//
// After a reset it takes over the node's old lock, whereas the Perl LRM waits for it to expire. If that refresh
// reached no other node, a Perl master would obtain the lock too early. In a cluster that may have Perl daemons,
// the first refresh is therefore repeated. The second one can only succeed if the first was sent, because a node
// that cannot send does not get the corosync token again.
func (l *LRM) TakeAgentLock() bool {
	got := l.agent.Take()
	if got && !l.hadLock && l.mayHavePerlDaemons() {
		l.Sleep(1)
		got = l.agent.Take()
	}
	l.hadLock = l.hadLock || got
	return got
}

// mayHavePerlDaemons is like HasPerlDaemons, but returns true after an error.
func (l *LRM) mayHavePerlDaemons() bool {
	perl, err := l.HasPerlDaemons()
	return perl || err != nil
}

// HasPerlDaemons reports whether the last master or an LRM was of the Perl stack.
func (l *LRM) HasPerlDaemons() (bool, error) {
	status, err := l.ReadManagerStatus()
	if err != nil {
		return false, err
	}
	if status.MasterNode != "" && !status.TracksProtection() {
		return true, nil
	}
	for _, node := range slices.Sorted(maps.Keys(status.NodeStatus)) {
		other, err := l.ReadLRMStatus(node)
		if err != nil {
			return false, err
		}
		if other.Timestamp != 0 && other.Release == "" {
			return true, nil
		}
	}
	return false, nil
}

// PerlNodeMayBeAbsent reports whether a node is offline in a cluster with Perl daemons. Any node counts, because only the
// master shows which CRM it runs. A corrupt status file may be that of a Perl daemon.
func (l *LRM) PerlNodeMayBeAbsent() (bool, error) {
	online, err := l.Online()
	if err != nil {
		return false, err
	}
	if !slices.Contains(slices.Collect(maps.Values(online)), false) {
		return false, nil
	}
	perl, err := l.HasPerlDaemons()
	if ha.OfOneFile(err) {
		return true, nil
	}
	return perl, err
}

// TakeOverAgentLock takes the lock of the local node from another node that holds it.
func (l *LRM) TakeOverAgentLock() bool {
	if !l.agent.TakeOver() {
		return false
	}
	l.Logf(ha.LevelInfo, "took lock '%s' back from the node that had fenced this one", store.AgentLock(l.NodeName()))
	return true
}

// ReleaseAgentLock gives the lock back if this process holds it.
func (l *LRM) ReleaseAgentLock() bool { return l.agent.Release() }
