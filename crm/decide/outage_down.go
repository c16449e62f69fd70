package decide

import (
	"fmt"
	"slices"
	"strconv"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/internal/safety"
)

func (o *clusterOutage) stopGuests(c *ha.Cluster) error {
	for _, sid := range o.sids() { // first, so that the next wave need not wait for another round
		if s := o.services[sid]; s.State == ha.RequestStop && o.succeeded(s) {
			if err := o.service(sid).move(ha.Stopped); err != nil {
				return err
			}
		}
	}
	plan := o.reader.OutagePlan(o.status)
	state := func(sid ha.SID) WaveState {
		switch s := o.services[sid]; {
		case !takesCommands(s) || !o.isMember(s.Node):
			return WaveSkipped
		case s.State != ha.Stopped:
			return WaveChanging
		case o.wantedStarted(sid):
			return WaveDown
		}
		return WaveSkipped
	}
	spared, done := plan.Stop(c, o.in.Now, state)
	allStopped := done && !o.awaitsFencing(c)
	if allStopped || o.in.Now >= c.DisarmAt() {
		o.endStopping()
		return nil
	}
	o.hold(o.sids())
	for _, sid := range spared {
		if !isAtRest(o.services[sid].State) {
			delete(o.progress.held, sid)
		}
	}
	for _, sid := range o.sids() {
		s := o.service(sid)
		next := ha.ServiceStatus{State: ha.RequestStop, Timeout: strconv.FormatInt(int64(plan.Timeout(c, o.in.Now, sid)), 10)}
		runsOnMember := s.State == ha.Started && o.isMember(s.Node)
		if o.progress.held[sid] && runsOnMember && s.reserveSpace(next) {
			if err := s.move(ha.RequestStop, withTimeout(next.Timeout)); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitsFencing reports whether a protected service is on a lost node that can be fenced before the
// deadline. The service is then recorded as stopped, and starts with the cluster.
func (o *clusterOutage) awaitsFencing(c *ha.Cluster) bool {
	return slices.ContainsFunc(o.sids(), func(sid ha.SID) bool {
		s := o.services[sid]
		needsNoStop := s.State == ha.Stopped || s.State == ha.Error
		if o.isMember(s.Node) || needsNoStop || !safety.LockSuffices(s, o.in.SplitBrainRisk) {
			return false
		}
		if lrm := o.in.Nodes.LRMs[s.Node]; lrm != nil && lrm.Farewell != "" { // a node that was shut down is fenced at once
			return true
		}
		need := ha.Seconds(ha.LockLifetime)
		if timeouts := o.in.Nodes.SelfFencingTimeouts(s.Node); timeouts != (ha.Timeouts{}) {
			need = timeouts.SelfFenceTimeout() + fence.Margin
		}
		return o.in.Nodes.Away[s.Node]+c.DisarmAt().Sub(o.in.Now) > need
	})
}

// escalateStop replaces the command to stop a guest by one for a hard stop, if the cluster shuts down and the
// stop has failed or its time is over. It reports whether it did.
func (o *clusterOutage) escalateStop(s *service) bool {
	c := o.status.Cluster()
	if !c.Stopping() || s.Timeout == "0" {
		return false
	}
	failed := s.result != nil && s.result.ExitCode != ha.ExitSuccess
	overdue := s.result == nil && s.in.Now >= c.GracefulUntil()
	if !failed && !overdue {
		return false
	}
	if s.Timeout == "" && !s.reserveSpace(ha.ServiceStatus{State: ha.RequestStop, Timeout: "0"}) {
		return false
	}
	text := fmt.Sprintf("%s has not shut down in time, and is stopped by force", s.sid)
	s.log(ha.LevelWarning, "%s", text)
	s.remark(s.sid, history.Remark{Subject: history.SubjectCluster, Text: text})
	s.Timeout = "0"
	o.renewCommand(s.ServiceStatus)
	return true
}

func (o *clusterOutage) endStopping() {
	left := slices.DeleteFunc(slices.Clone(o.sids()), func(sid ha.SID) bool { return o.services[sid].State == ha.Stopped })
	if len(left) == 0 {
		o.report(ha.LevelInfo, "%s", platform.Text("all {guests} are stopped, and the HA stack is disarmed"))
	} else {
		o.report(ha.LevelWarning, platform.Text("the HA stack is disarmed, although these {guests} may still run: %s"), ha.Some(left, maxNamed))
	}
	o.enter(ha.ClusterOff)
	o.status.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarming}
}
