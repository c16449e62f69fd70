package faults

import (
	"strconv"
	"time"

	"pveha/internal/ha"
)

// How a cluster is started after its shutdown.
const (
	byCommand = "by-command"
	AtBoot    = "at-boot"
)

// StartWait is how long such a start waits for nodes, in seconds.
const StartWait = 60

// shutDown simulates an administrator or a UPS script that runs "ha-manager cluster shutdown".
func (in *Injector) shutDown(limit time.Duration, how string) {
	if n := in.Master(); n != nil { // the deadline is by the master's clock
		command := ha.Command{Kind: ha.CommandClusterShutdown, Deadline: ha.Epoch(n.Clocks.Wall().Add(limit).Unix())}
		if how == AtBoot {
			command.AtBoot, command.Wait = true, StartWait
		}
		in.Administer([]string{command.String()}, QueueCommand)
	}
}

// startUp simulates an administrator who starts a cluster that was shut down. A Perl master keeps
// no record of the shutdown, so in that case HA is only armed.
func (in *Injector) startUp() {
	switch status := in.audit.Status(); {
	case status == nil || !in.HasPolicies:
	case status.Cluster().GoingDown():
		in.Administer([]string{string(ha.CommandClusterStart), strconv.Itoa(StartWait)}, QueueCommand)
	case status.Cluster() == nil && status.Disarm != nil:
		in.Administer([]string{string(ha.CommandArm)}, QueueCommand)
	}
}
