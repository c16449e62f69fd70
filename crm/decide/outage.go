package decide

import (
	"fmt"
	"maps"
	"slices"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
)

// clusterOutage shuts down and restarts the whole cluster. It does not edit resources.cfg, but
// treats services as if their requested state were stopped. The configuration therefore still
// records what was running, and arm-ha starts the same guests even under a master without this
// feature.
//
// No guest is moved during a shutdown, because that would take too long and delay the disarm.
type clusterOutage struct {
	*round
}

func (o *clusterOutage) report(level ha.Level, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	o.log(level, "", "%s", text)
	o.remark("", history.Remark{Subject: history.SubjectCluster, Text: text})
}

func (o *clusterOutage) enter(phase ha.ClusterPhase) {
	c := o.status.Cluster()
	c.Phase, c.Since, c.Next, c.Ready, c.Awaits = phase, o.in.Now, 0, 0, nil
}

// shutDown carries out the command. If it is repeated, the earlier deadline holds.
func (o *clusterOutage) shutDown(cmd ha.Command, line string) {
	old, why := o.status.Cluster(), ""
	switch {
	case cmd.Deadline <= o.in.Now: // it may have waited in the queue while the nodes were off
		why = "its time is over"
	case old == nil && o.status.Disarm != nil:
		why = "the HA stack is disarmed"
	default:
		why = o.cannotDisarm()
	}
	if why != "" {
		o.refuse(ha.LevelErr, "", "crm command '%s' error - %s", line, why)
		return
	}
	c := &ha.Cluster{Deadline: cmd.Deadline, AtBoot: cmd.AtBoot, Wait: cmd.Wait}
	c.Absent = o.offlineOf(slices.Sorted(maps.Keys(o.in.Nodes.Members)))
	if old != nil {
		c.Absent = old.Absent // the other offline nodes were switched off for the earlier shutdown
	}
	if old.GoingDown() && c.AtBoot {
		c.Boots = old.Boots // nodes may have booted since
	}
	for node, status := range o.in.Nodes.LRMs {
		if c.AtBoot && c.Boots[node] == "" && status.Boot != "" {
			lazymap.Set(&c.Boots, node, status.Boot)
		}
	}
	o.status.Proofs.Cluster = c
	switch {
	case o.status.Disarm != nil:
		o.enter(ha.ClusterOff)
	case old.Stopping():
		c.Phase, c.Since, c.Deadline = old.Phase, old.Since, min(old.Deadline, c.Deadline)
	default:
		o.enter(ha.ClusterStopping)
		o.report(ha.LevelWarning, "the cluster shuts down, within %d s", c.Deadline.Sub(c.Since))
	}
}

// start carries out the command.
func (o *clusterOutage) start(cmd ha.Command) {
	c := o.status.Cluster()
	switch {
	case c == nil:
		o.refuse(ha.LevelNotice, "", "ignoring %s command - the cluster was not shut down", cmd.Kind)
	case c.Phase != ha.ClusterStarting:
		c.Wait, c.AtBoot, c.Boots = cmd.Wait, false, nil
		o.enter(ha.ClusterWaiting)
		o.report(ha.LevelInfo, "the cluster is to start")
	}
}

// step runs after the commands, and before any service is stepped.
func (o *clusterOutage) step() error {
	c := o.status.Cluster()
	if c == nil {
		return nil
	}
	o.adjust(c)
	if c.Phase == ha.ClusterStopping {
		if err := o.stopGuests(c); err != nil {
			return err
		}
	}
	if c.Phase == ha.ClusterWaiting {
		o.await(c)
	}
	switch c.Phase {
	case ha.ClusterStopping:
	case ha.ClusterOff, ha.ClusterWaiting:
		o.hold(o.sids())
	case ha.ClusterStarting:
		o.startGuests(c)
	default: // of a newer release
		o.status.Proofs.Cluster = nil
	}
	return nil
}

// adjust updates the record after a clock step, a reboot, the return of a node or a change of master.
func (o *clusterOutage) adjust(c *ha.Cluster) {
	c.Absent = o.offlineOf(c.Absent)
	if back := c.Since.Sub(o.in.Now); back > 0 { // the clock was set back
		c.Since, c.Deadline, c.Ready = c.Since.Add(-back), c.Deadline.Add(-back), 0
	}
	switch inherited := !o.memory.Established; {
	case c.AtBoot && o.status.Cluster().GoingDown() && o.hasRebooted(c):
		o.enter(ha.ClusterWaiting)
		o.report(ha.LevelInfo, "the cluster has booted, and is to start")
	case inherited && !c.GoingDown():
		c.Since = o.in.Now // the power may have failed again, so the wait begins anew
	case inherited && c.Stopping() && o.in.Now >= c.GracefulUntil():
		// The last master has not finished. Whatever runs now may have been started after a power cut.
		c.Since, c.Deadline = o.in.Now, o.in.Now.Add(c.Deadline.Sub(c.Since))
		o.report(ha.LevelWarning, "the shutdown of the cluster was interrupted, and begins again")
	}
}

func (o *clusterOutage) offlineOf(nodes []string) (offline []string) {
	for _, node := range nodes {
		if !o.isMember(node) {
			offline = append(offline, node)
		}
	}
	return offline
}

// hasRebooted reports whether most nodes have booted since the shutdown was requested. This keeps a
// node that comes back early from starting guests while the others are still going down. Nodes with
// the Perl stack publish no boot ID and are not counted.
func (o *clusterOutage) hasRebooted(c *ha.Cluster) bool {
	votes := 0
	for node := range c.Boots {
		switch {
		case !o.isMember(node):
		case hasBooted(c, node, o.in.Nodes):
			votes++
		default:
			votes--
		}
	}
	return votes > 0
}

func hasBooted(c *ha.Cluster, node string, v *nodestate.View) bool {
	status := v.LRMs[node]
	return status != nil && status.Boot != "" && status.Boot != c.Boots[node]
}

// takesCommands reports whether a service has an entry that the master understands, and is not in state error.
func takesCommands(s *ha.ServiceStatus) bool { return s != nil && s.Raw == nil && s.State != ha.Error }

// hold treats services as if their requested state were stopped in this round. A service that may
// already be running is held only during a shutdown.
func (o *clusterOutage) hold(sids []ha.SID) {
	for _, sid := range sids {
		s := o.services[sid]
		if s == nil {
			continue
		}
		if o.status.Cluster().GoingDown() || isAtRest(s.State) {
			lazymap.Set(&o.progress.held, sid, true)
		}
	}
}

// isAtRest reports whether a service in this state has no command to run.
func isAtRest(state ha.ServiceState) bool {
	return slices.Contains([]ha.ServiceState{ha.Stopped, ha.RequestStop, ha.Fence, ha.Recovery, ha.Error}, state)
}

// succeeded reports whether the command of a service has been carried out.
func (o *clusterOutage) succeeded(s *ha.ServiceStatus) bool {
	result, answered := o.in.Nodes.Results[s.UID]
	return answered && result.ExitCode == ha.ExitSuccess
}

// maxNamed is how many things a message or the record names.
const maxNamed = 5
