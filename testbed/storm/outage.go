package storm

import (
	"strconv"
	"time"

	"pveha/internal/ha"
)

// How a cluster is started after its shutdown.
const (
	byCommand = "by-command"
	atBoot    = "at-boot"
)

// startWait is how long such a start waits for nodes, in seconds.
const startWait = 60

// shutDown simulates an administrator or a UPS script that runs "ha-manager cluster shutdown".
func (c *Cluster) shutDown(limit time.Duration, how string) {
	if n := c.master(); n != nil { // the deadline is by the master's clock
		command := ha.Command{Kind: ha.CommandClusterShutdown, Deadline: ha.Epoch(n.clocks.wall().Add(limit).Unix())}
		if how == atBoot {
			command.AtBoot, command.Wait = true, startWait
		}
		c.person([]string{command.String()}, queueCommand)
	}
}

// startUp simulates an administrator who starts a cluster that was shut down. A Perl master keeps
// no record of the shutdown, so in that case HA is only armed.
func (c *Cluster) startUp() {
	switch status := c.audit.status; {
	case status == nil || !c.audit.policies.hasPolicies():
	case status.Cluster().GoingDown():
		c.person([]string{string(ha.CommandClusterStart), strconv.Itoa(startWait)}, queueCommand)
	case status.Cluster() == nil && status.Disarm != nil:
		c.person([]string{string(ha.CommandArm)}, queueCommand)
	}
}

// safe checks, at the deadline of a cluster shutdown, that no watchdog is open and no managed guest
// runs. The cluster was settled before the shutdown.
func (w *policies) safe() {
	for _, n := range w.a.c.nodes {
		if n.mux != nil && (n.mux.armed(nameLRM) || n.mux.armed(nameCRM)) {
			w.a.violated(Parked, "the watchdog of %s is open", n.name)
		}
		for _, g := range w.a.c.history.Guests {
			if n.guests[g.SID] != nil && w.a.status.ServiceStatus[g.SID] != nil { // else HA is to ignore it
				w.a.violated(Parked, "%s runs on %s", g.SID, n.name)
			}
		}
	}
	w.parked = true
}

// back checks that the guests run again once the cluster has had time to start after a shutdown.
// The administrator has confirmed a missing node only in a two-node cluster.
func (w *policies) back() {
	if w.a.c.quorate() == nil {
		return // it needs the node that is missing
	}
	_, started := w.a.wanted()
	for _, sid := range started {
		if s := w.a.status.ServiceStatus[sid]; w.a.runsOn(sid) == nil && s.State != ha.Error {
			w.a.violated(Parked, "%s does not run after the start of the cluster, its state is %s", sid, s.State)
		}
	}
	w.done.Blackouts++
}
