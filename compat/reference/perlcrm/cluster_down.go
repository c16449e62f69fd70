package perlcrm

import (
	"fmt"
	"slices"
	"strconv"

	"pveha/crm/fence"
	"pveha/crm/outage"
	"pveha/internal/ha"
	"pveha/internal/history"
)

func (r *round) stopGuests(c *ha.Cluster) error {
	for _, sid := range r.sids() { // first, so that the next wave need not wait for another round
		if s := r.services[sid]; s.State == ha.RequestStop && r.succeeded(s) {
			if err := r.service(sid).move(ha.Stopped); err != nil {
				return err
			}
		}
	}
	plan := r.outagePlan()
	state := func(sid ha.SID) outage.State {
		switch s := r.services[sid]; {
		case s == nil || s.Raw != nil || s.State == ha.Error || !r.members[s.Node].Online:
			return outage.Aside
		case s.State != ha.Stopped:
			return outage.Between
		case r.configured[sid].State == ha.RequestStarted:
			return outage.Down
		}
		return outage.Aside
	}
	spared, done := plan.Stop(c, r.now(), state)
	if done && !r.awaitsDeath(c) || r.now() >= c.DisarmAt() {
		r.endStopping()
		return nil
	}
	r.hold(r.sids())
	for _, sid := range spared {
		if !isAtRest(r.services[sid].State) {
			delete(r.held, sid)
		}
	}
	for _, sid := range r.sids() {
		s := r.service(sid)
		next := ha.ServiceStatus{State: ha.RequestStop, Timeout: strconv.FormatInt(int64(plan.Timeout(c, r.now(), sid)), 10)}
		if r.held[sid] && s.State == ha.Started && r.members[s.Node].Online && s.roomToOrder(next) {
			if err := s.move(ha.RequestStop, withTimeout(next.Timeout)); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitsDeath reports whether a guarded service is on a lost node whose death can be proven in time. It
// is then parked, and starts with the cluster.
func (r *round) awaitsDeath(c *ha.Cluster) bool {
	return slices.ContainsFunc(r.sids(), func(sid ha.SID) bool {
		s := r.services[sid]
		if r.members[s.Node].Online || s.State == ha.Stopped || s.State == ha.Error || !r.lockProves(s) {
			return false
		}
		need := ha.Epoch(ha.LockLifetime)
		if promise := r.lrm(s.Node).promise; promise != (ha.Timeouts{}) {
			need = promise.Promise() + fence.Margin
		}
		return r.nodes.Away(s.Node)+c.DisarmAt()-r.now() > need
	})
}

// stopsHarder replaces the order to stop a guest by one for a hard stop, if the cluster shuts down and the
// stop has failed or its time is over. It reports whether it did.
func (s *service) stopsHarder() bool {
	c := s.cluster()
	if !c.Stopping() || s.Timeout == "0" {
		return false
	}
	failed, overdue := s.result != nil && s.result.ExitCode != ha.ExitSuccess, s.result == nil && s.now() >= c.GentleUntil()
	if !failed && !overdue || s.Timeout == "" && !s.roomToOrder(ha.ServiceStatus{State: ha.RequestStop, Timeout: "0"}) {
		return false
	}
	text := fmt.Sprintf("%s has not shut down in time, and is stopped by force", s.sid)
	s.log(ha.LevelWarning, "%s", text)
	s.Record.Remark(s.sid, history.Remark{Subject: history.SubjectCluster, Text: text})
	s.Timeout, s.UID = "0", s.NewUID(s.State)
	return true
}

func (r *round) endStopping() {
	left := slices.DeleteFunc(slices.Clone(r.sids()), func(sid ha.SID) bool { return r.services[sid].State == ha.Stopped })
	if len(left) == 0 {
		r.tellCluster(ha.LevelInfo, "all guests are stopped, and the HA stack is disarmed")
	} else {
		r.tellCluster(ha.LevelWarning, "the HA stack is disarmed, although these guests may still run: %s", ha.Some(left, maxNamed))
	}
	r.enterPhase(ha.ClusterOff)
	r.status.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarming}
}
