package downtime

import (
	"cmp"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// cluster is what one check has read.
type cluster struct {
	online    map[string]bool
	services  map[ha.SID]ha.ServiceConfig
	status    *ha.ManagerStatus
	hasMaster bool
	lrms      map[string]report
}

// report is the last status of an LRM.
type report struct {
	*ha.LRMStatus
	current bool // its node is online, and it keeps writing
}

// listsRunning reports whether the status has a process that runs the guest.
func (r report) listsRunning(sid ha.SID) bool {
	p, listed := r.Guests[sid]
	if wait := r.Waits[sid].For; !listed || wait == ha.WaitMigration || wait == ha.WaitStop {
		return false
	}
	return p == ha.Presence{} || p.State == ha.RunStateRunning
}

// finding is what is known of a guest that is not seen running.
type finding struct {
	node    string
	unknown bool    // it may be running
	wait    ha.Wait // without its beginning; zero if no reason is known
}

// service is one service of the cluster.
type service struct {
	*cluster
	*ha.ServiceStatus
	sid ha.SID
	lrm report
}

// examine reports whether a guest is seen running on any node, and otherwise what is known of it.
func (c *cluster) examine(sid ha.SID) (f finding, runs bool) {
	for _, r := range c.lrms {
		if r.current && r.listsRunning(sid) {
			return finding{}, true
		}
	}
	entry := cmp.Or(c.status.ServiceStatus[sid], &ha.ServiceStatus{Node: c.services[sid].Node})
	s := service{c, entry, sid, cmp.Or(c.lrms[entry.Node], report{LRMStatus: &ha.LRMStatus{}})}
	if s.runsUnderPerlLRM() {
		return finding{}, true
	}
	wait := s.reason()
	wait.Since = 0
	return finding{node: s.Node, unknown: !s.isKnownDown(), wait: wait}, false
}

// runsUnderPerlLRM relies on the master for an LRM that lists no guests. Such an LRM does not look at them during a
// migration or a disarm.
func (s service) runsUnderPerlLRM() bool {
	if !s.lrm.current || s.lrm.ListsGuests() || s.State == ha.Stopped || s.State == ha.Error {
		return false
	}
	return s.Running || s.State == ha.Migrate || s.status.Disarm != nil
}

func (s service) isKnownDown() bool {
	_, listed := s.lrm.Guests[s.sid]
	switch {
	case s.State == ha.Recovery, s.State == ha.Stopped, s.status.Confirmed(s.Node):
		return true
	case s.status.WaitOf(s.sid).For == ha.WaitStalled:
		return true
	case s.State == "", !s.lrm.ListsGuests(): // an LRM lists only the guests that the master knows
		return false
	case s.State.Moves(), s.services[s.sid].Node != s.Node: // it may run on a node that lists nothing
		return false
	case s.online[s.Node]:
		return s.lrm.current
	}
	return !listed && s.lrm.WatchdogClosed && s.lrm.Mode != ha.ModeActive // it was stopped before its node left
}

// reason returns the wait that has to end first.
func (s service) reason() ha.Wait {
	switch {
	case s.status.Cluster().GoingDown():
		return ha.WaitClusterOff.UntilAdminActs()
	case s.status.Disarm != nil && s.status.Cluster() == nil:
		return ha.WaitDisarmed.UntilAdminActs()
	case s.lrm.current && s.lrm.Waits[s.sid].Holds():
		return s.lrm.Waits[s.sid]
	case !s.hasMaster:
		return s.masterWait()
	case s.status.WaitOf(s.sid).Holds():
		return s.status.WaitOf(s.sid)
	case s.State == ha.Error:
		return ha.WaitError.UntilAdminActs()
	case s.State == ha.Recovery:
		return ha.WaitRecoveryNode.UntilEvent()
	case s.online[s.Node] && !s.lrm.current:
		return ha.WaitLRM.UntilEvent(s.Node)
	case s.State == ha.Freeze:
		return ha.WaitFrozen.UntilEvent(s.Node)
	case s.State == ha.Fence:
		return ha.WaitFencing.UntilEvent(s.Node)
	}
	return ha.Wait{}
}

// masterWait returns why there is no master.
func (c *cluster) masterWait() ha.Wait {
	for _, node := range slices.Sorted(maps.Keys(c.lrms)) {
		r := c.lrms[node]
		if r.current && len(r.Answer.Awaits) > 0 && !r.Answer.Timed {
			return ha.WaitCurrent.UntilAdminActs(r.Answer.Awaits...)
		}
	}
	return ha.WaitMaster.UntilEvent()
}
