package perlcrm

import (
	"cmp"
	"fmt"
	"slices"

	"pveha/crm/outage"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/order"
)

// This file takes the whole cluster down and up. resources.cfg is not changed: while it is not their turn,
// services count as wanted stopped. So the configuration is the list of what ran, and under a master that
// knows nothing of this, arm-ha starts the same guests.

// cluster returns the record of the shutdown, nil if there is none.
func (m *Manager) cluster() *ha.Cluster { return m.status.Cluster() }

// goingDown reports whether the cluster is on its way down. Then no guest is moved: that would take
// longer than there is, and put off the disarm.
func (m *Manager) goingDown() bool { return m.cluster().GoingDown() }

// clusterIsBusy reports whether the master has to look at the clock more often than its rounds do.
func (m *Manager) clusterIsBusy() bool {
	c := m.cluster()
	return c != nil && (c.Phase != ha.ClusterOff || !m.fullyDisarmed)
}

func (r *round) tellCluster(level ha.Level, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.log(level, "", "%s", text)
	r.Record.Remark("", history.Remark{Subject: history.SubjectCluster, Text: text})
}

func (r *round) enterPhase(phase ha.ClusterPhase) {
	c := r.cluster()
	c.Phase, c.Since, c.Next, c.Ready, c.Awaits = phase, r.now(), 0, 0, nil
}

// shutDownCluster carries out the command. If it is repeated, the earlier deadline holds.
func (r *round) shutDownCluster(cmd ha.Command, line string) {
	old, why := r.cluster(), ""
	switch {
	case !r.native():
		r.log(ha.LevelErr, "", "unable to parse crm command: %s", line)
		return
	case cmd.Deadline <= r.now(): // it may have waited in the queue while the nodes were off
		why = "its time is over"
	case old == nil && r.status.Disarm != nil:
		why = "the HA stack is disarmed"
	default:
		why = r.cannotDisarm()
	}
	if why != "" {
		r.refuse(ha.LevelErr, "", "crm command '%s' error - %s", line, why)
		return
	}
	c := &ha.Cluster{Deadline: cmd.Deadline, AtBoot: cmd.AtBoot, Wait: cmd.Wait}
	if old.GoingDown() && c.AtBoot {
		c.Boots = old.Boots // nodes may have booted since
	}
	for node, status := range r.statuses {
		if c.AtBoot && c.Boots[node] == "" && status.Boot != "" {
			note(&c.Boots, node, status.Boot)
		}
	}
	r.status.Proofs.Cluster = c
	switch {
	case r.status.Disarm != nil:
		r.enterPhase(ha.ClusterOff)
	case old.Stopping():
		c.Phase, c.Since, c.Deadline = old.Phase, old.Since, min(old.Deadline, c.Deadline)
	default:
		r.enterPhase(ha.ClusterStopping)
		r.tellCluster(ha.LevelWarning, "the cluster shuts down, within %d s", c.Deadline-c.Since)
	}
}

// startCluster carries out the command.
func (r *round) startCluster(cmd ha.Command, line string) {
	c := r.cluster()
	switch {
	case !r.native():
		r.log(ha.LevelErr, "", "unable to parse crm command: %s", line)
	case c == nil:
		r.refuse(ha.LevelNotice, "", "ignoring %s command - the cluster was not shut down", cmd.Kind)
	case c.Phase != ha.ClusterStarting:
		c.Wait, c.AtBoot, c.Boots = cmd.Wait, false, nil
		r.enterPhase(ha.ClusterWaiting)
		r.tellCluster(ha.LevelInfo, "the cluster is to start")
	}
}

// stepCluster runs after the commands, and before any service is stepped. It sets [round.held].
func (r *round) stepCluster() error {
	c := r.cluster()
	if c == nil {
		return nil
	}
	r.adjustCluster(c)
	if c.Phase == ha.ClusterStopping {
		if err := r.stopGuests(c); err != nil {
			return err
		}
	}
	if c.Phase == ha.ClusterWaiting {
		r.awaitCluster(c)
	}
	switch c.Phase {
	case ha.ClusterStopping:
	case ha.ClusterOff, ha.ClusterWaiting:
		r.hold(r.sids())
	case ha.ClusterStarting:
		r.startGuests(c)
	default: // of a newer release
		r.status.Proofs.Cluster = nil
	}
	return nil
}

// adjustCluster brings the record up to what has happened to the cluster meanwhile.
func (r *round) adjustCluster(c *ha.Cluster) {
	if back := c.Since - r.now(); back > 0 { // the clock was set back
		c.Since, c.Deadline, c.Ready = c.Since-back, c.Deadline-back, 0
	}
	if !r.replayed {
		r.inputs.Inherited = r.written.text == nil
	}
	switch {
	case c.AtBoot && r.goingDown() && r.hasRebooted(c):
		r.enterPhase(ha.ClusterWaiting)
		r.tellCluster(ha.LevelInfo, "the cluster has booted, and is to start")
	case r.inputs.Inherited && !c.GoingDown():
		c.Since = r.now() // the power may have failed again, so the wait begins anew
	case r.inputs.Inherited && c.Stopping() && r.now() >= c.GentleUntil():
		// The last master has not finished. Whatever runs now may have been started after a power cut.
		c.Since, c.Deadline = r.now(), r.now()+c.Deadline-c.Since
		r.tellCluster(ha.LevelWarning, "the shutdown of the cluster was interrupted, and begins again")
	}
}

// hasRebooted reports whether most nodes have booted since the shutdown was asked for. So one that comes back
// early starts nothing while the others go down. Nodes of the Perl stack do not tell, and do not count.
func (r *round) hasRebooted(c *ha.Cluster) bool {
	votes := 0
	for node := range c.Boots {
		switch {
		case !r.members[node].Online:
		case r.hasBooted(c, node):
			votes++
		default:
			votes--
		}
	}
	return votes > 0
}

func (r *round) hasBooted(c *ha.Cluster, node string) bool {
	status := r.statuses[node]
	return status != nil && status.Boot != "" && status.Boot != c.Boots[node]
}

// outagePlan returns the order of all services. It holds without a policy too.
func (r *round) outagePlan() *outage.Plan {
	if !r.replayed {
		planned, guests := &r.env.Policies().Plan, make(map[ha.SID]order.Guest, len(r.services))
		for _, sid := range r.sids() {
			g, _ := planned.Guest(sid)
			guests[sid] = order.Guest{Startup: r.env.Traits(sid).Startup, After: g.After}
			r.lock.Progress()
		}
		r.inputs.Outage = outage.NewPlan(guests)
	}
	return cmp.Or(r.inputs.Outage, &outage.Plan{})
}

// hold makes services count as wanted stopped in this round. One that may run does only on the way down.
func (r *round) hold(sids []ha.SID) {
	for _, sid := range sids {
		if s := r.services[sid]; s != nil && (r.goingDown() || isAtRest(s.State)) {
			note(&r.held, sid, true)
		}
	}
}

// isAtRest reports whether a service in this state has no order to run.
func isAtRest(state ha.ServiceState) bool {
	return slices.Contains([]ha.ServiceState{ha.Stopped, ha.RequestStop, ha.Fence, ha.Recovery, ha.Error}, state)
}

// succeeded reports whether the order of a service has been carried out.
func (r *round) succeeded(s *ha.ServiceStatus) bool {
	result, answered := r.results[s.UID]
	return answered && s.UID != "" && result.ExitCode == ha.ExitSuccess
}

// maxNamed is how many things a message or the record names.
const maxNamed = 5
