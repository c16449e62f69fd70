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
func (c *injector) shutDown(limit time.Duration, how string) {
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
func (c *injector) startUp() {
	switch status := c.audit.Status(); {
	case status == nil || !c.hasPolicies:
	case status.Cluster().GoingDown():
		c.person([]string{string(ha.CommandClusterStart), strconv.Itoa(startWait)}, queueCommand)
	case status.Cluster() == nil && status.Disarm != nil:
		c.person([]string{string(ha.CommandArm)}, queueCommand)
	}
}
