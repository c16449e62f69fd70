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

// shutDown is the administrator, or a UPS, that runs "ha-manager cluster shutdown".
func (c *Cluster) shutDown(limit time.Duration, how string) {
	if n := c.master(); n != nil { // its clock counts
		command := ha.Command{Kind: ha.CommandClusterShutdown, Deadline: ha.Epoch(n.clocks.wall().Add(limit).Unix())}
		if how == atBoot {
			command.AtBoot, command.Wait = true, startWait
		}
		c.person([]string{command.String()}, queueCommand)
	}
}

// startUp is an administrator who finds the cluster shut down. A master of the Perl stack has no record of that.
func (c *Cluster) startUp() {
	switch status := c.audit.status; {
	case status == nil || !c.audit.policies.hasPolicies():
	case status.Cluster().GoingDown():
		c.person([]string{string(ha.CommandClusterStart), strconv.Itoa(startWait)}, queueCommand)
	case status.Cluster() == nil && status.Disarm != nil:
		c.person([]string{string(ha.CommandArm)}, queueCommand)
	}
}

// safe is called at the deadline of the shutdown of a settled cluster.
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

// back is called when such a cluster has had the time to start. Only a pair that lacks a node has had help.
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
